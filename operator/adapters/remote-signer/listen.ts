import { once } from 'node:events'
import type { AddressInfo, Socket } from 'node:net'
import { createServer, type TLSSocket } from 'node:tls'
import { getErrorMessage } from '#common/errors.ts'
import type { Log } from '#common/log.ts'
import { describeListenFailure } from '../listen-failure.ts'
import { RemoteSignerError } from './calls.ts'
import { ENCRYPTION } from './channel.ts'

const HANDSHAKE_TIMEOUT_MS = 5_000
/** The limit for concurrent TLS handshakes. An honest one takes a few milliseconds. */
const MAX_HANDSHAKES = 64
/** The limit for connected operator processes. Each can make the signer buffer some calls. */
const MAX_PROCESSES = 16

const getRemoteEndpoint = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress} ${remotePort}`

type ListenOptions = {
  readonly host: string
  readonly port: number
  /** The 32-byte pre-shared key that operators must have. */
  readonly accessKey: Uint8Array
  readonly log: Log
}

/**
 * Listens until the process ends, and passes each authenticated connection to `serve`. Returns the port.
 * @throws RemoteSignerError CANNOT_LISTEN
 */
export async function listen(
  { host, port, accessKey, log }: ListenOptions,
  serve: (socket: TLSSocket) => void,
): Promise<number> {
  /** Connections that are still in their handshake, the oldest first. */
  const handshaking = new Map<string, Socket>()
  const admitted = new Set<TLSSocket>()
  const server = createServer(
    { ...ENCRYPTION, handshakeTimeout: HANDSHAKE_TIMEOUT_MS, pskCallback: () => accessKey },
    (socket) => {
      handshaking.delete(getRemoteEndpoint(socket))
      if (admitted.size >= MAX_PROCESSES) return void socket.destroy()
      admitted.add(socket)
      socket.once('close', () => admitted.delete(socket))
      log.info('operator connecting', { from: socket.remoteAddress })
      serve(socket.setNoDelay(true).setKeepAlive(true, HANDSHAKE_TIMEOUT_MS))
    },
  )
  // Evict the oldest handshake when all slots are taken, so that idle connections cannot lock the operator out.
  server.on('connection', (socket: Socket) => {
    const [oldest] = handshaking.size < MAX_HANDSHAKES ? [] : handshaking.values()
    oldest?.destroy()

    const endpoint = getRemoteEndpoint(socket)
    handshaking.set(endpoint, socket)
    socket.once('close', () => handshaking.delete(endpoint))
  })
  server.on('tlsClientError', (error) =>
    log.debug('connection refused: the TLS handshake failed', { reason: getErrorMessage(error) }),
  )
  server.listen(port, host)
  await once(server, 'listening').catch((cause: unknown) => {
    throw new RemoteSignerError(
      'CANNOT_LISTEN',
      `cannot listen on ${host}:${port}: ${describeListenFailure(cause)}`,
      { host, port },
      { cause },
    )
  })
  return (server.address() as AddressInfo).port
}
