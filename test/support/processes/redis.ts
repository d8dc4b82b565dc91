import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { accessSync, constants } from 'node:fs'
import { delimiter, join } from 'node:path'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'

/** The Redis server of this machine. Undefined if there is none. */
const REDIS = (process.env.PATH ?? '')
  .split(delimiter)
  .map((folder) => join(folder, 'redis-server'))
  .find((path) => {
    try {
      accessSync(path, constants.X_OK)
      return true
    } catch {
      return false
    }
  })

/** Why a test that needs Redis is skipped. False if there is one. */
export const WITHOUT_REDIS = REDIS === undefined && 'there is no Redis here: install redis-server'

/** Starts an empty Redis that keeps nothing on the disk. */
export async function startRedis(
  port?: number,
): Promise<{ readonly server: ChildProcess; readonly port: number; readonly url: string }> {
  const [at = 0] = port === undefined ? await reserveFreePorts({ host: '127.0.0.1', count: 1 }) : [port]
  const server = spawn(REDIS ?? '', ['--port', String(at), '--bind', '127.0.0.1', '--save', '', '--appendonly', 'no'])
  let output = ''
  server.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text
  })

  while (!output.includes('Ready to accept connections')) {
    await Promise.race([once(server.stdout, 'data'), once(server, 'close')])
    if (server.exitCode !== null) throw new Error(`Redis ended: ${output}`)
  }

  return { server, port: at, url: `redis://127.0.0.1:${at}` }
}
