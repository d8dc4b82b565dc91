import { spawn } from 'node:child_process'
import type { Duplex, Readable } from 'node:stream'
import { connect } from 'node:tls'
import { getErrorMessage } from '#common/errors.ts'
import { ENCRYPTION, onLines, PARENT_CHANNEL } from './channel.ts'

/** Where a running signer listens, and the key to reach it. */
export type SignerEndpoint = { readonly host: string; readonly port: number; readonly accessKey: Uint8Array }
/** How to spawn a signer: Node's arguments, and additional environment variables. */
export type ChildSigner = {
  readonly args: readonly string[]
  readonly env: Readonly<Record<string, string>>
  /** A descriptor of this process that becomes the signer's standard input. */
  readonly input?: number | undefined
}

/** Why a connection has ended. `code` is that of the socket's error, if there was one. */
export type Ending = { readonly reason: string; readonly code?: string | undefined }

export type Transport = {
  readonly socket: Duplex
  /** Resolves when the connection has ended. A child signer has exited by then. */
  readonly ended: Promise<Ending>
  /** Ends the connection by force. */
  kill(): void
}

const KEEP_ALIVE_MS = 5_000

/** Connects to a signer over TLS. */
export function dialSigner({ host, port, accessKey }: SignerEndpoint): Transport {
  const pskCallback = () => ({ psk: accessKey, identity: 'work' })
  const socket = connect({ ...ENCRYPTION, host, port, checkServerIdentity: () => undefined, pskCallback })
  socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS)

  const ended = new Promise<Ending>((resolve) => {
    socket.on('error', (error: NodeJS.ErrnoException) => resolve({ reason: getErrorMessage(error), code: error.code }))
    socket.once('close', () =>
      resolve({ reason: 'the signer process closed the connection: it has exited, or another process has taken over' }),
    )
  })
  return { socket, ended, kill: () => socket.destroy() }
}

/** Spawns a signer that opens no port. It exits when the inherited socket closes, so it never outlives this process. */
export function spawnSigner(
  { args, env, input }: ChildSigner,
  onLogLine: (line: string) => void = () => {},
): Transport {
  // `detached` gives the child its own process group, so that Ctrl-C does not stop it before this process.
  const child = spawn(process.execPath, args, {
    env: { ...process.env, ...env },
    stdio: [input ?? 'ignore', 'pipe', 'inherit', 'pipe'],
    detached: true,
  })
  onLines(child.stdout as Readable, onLogLine)

  const ended = new Promise<Ending>((resolve) => {
    child.on('error', (error) => resolve({ reason: `cannot start the signer process: ${getErrorMessage(error)}` }))
    child.once('close', (status, signal) =>
      resolve({ reason: `the signer process exited with ${signal ?? `status ${status}`}` }),
    )
  })
  // Socket errors are ignored: the child's exit status is the more useful reason.
  const socket = (child.stdio[PARENT_CHANNEL] as Duplex).on('error', () => undefined)
  return { socket, ended, kill: () => child.kill('SIGKILL') }
}
