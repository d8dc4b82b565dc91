import { type EventEmitter, once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { After } from './target.ts'

/** Returns a folder that is removed at the end. */
export function createTempDir(after: After): string {
  const folder = mkdtempSync(join(tmpdir(), 'open-pools-fuzz-'))
  after(() => rmSync(folder, { recursive: true, force: true }))
  return folder
}

/** Starts a TCP server. Returns its port. */
export async function listen(after: After, onSocket: (socket: Socket) => void): Promise<number> {
  const server = createServer((socket) => onSocket(socket.on('error', () => undefined))).listen(0, '127.0.0.1')
  after(() => server.close())
  await once(server, 'listening')
  return (server.address() as AddressInfo).port
}

/** Waits until a socket or a request has closed, also after an error. */
export const waitForClose = (socket: EventEmitter): Promise<unknown> =>
  new Promise((resolve) => socket.on('error', () => undefined).on('close', resolve))
