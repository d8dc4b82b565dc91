import { once } from 'node:events'
import type { AddressInfo, Socket } from 'node:net'
import { createServer, type TLSSocket } from 'node:tls'
import { OpenPoolsError, reasonOf } from '../../../client/errors.ts'
import type { Log } from '../../../ethereum/core/ports/log.ts'
import { listenFailure } from '../../core/listen-failure.ts'
import type { ProducerKeys } from '../../core/ports/keys.ts'
import type { FolderOwner } from '../chain/network-store.ts'
import { type Answer, CALLS, type Greeting, OPEN_CALL, RECORD_CALLS, RemoteSignerError, type Request } from './calls.ts'
import { ENCRYPTION, onLines } from './channel.ts'
import { fromText, toText } from './codec.ts'

const HANDSHAKE_MS = 5_000
/** Handshakes at a time. One takes some milliseconds. */
const MOST_HANDSHAKES = 64

const placeOf = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress} ${remotePort}`

type Call = (...args: readonly unknown[]) => unknown
type Options = {
  readonly host: string
  readonly port: number
  /** The key that work processes must have, 32 bytes. */
  readonly accessKey: Uint8Array
  readonly seed: Uint8Array
  readonly producers: readonly ProducerKeys[]
  readonly log: Log
  /** Hears for which network a process wants to work. Throws if the keys belong to another one. */
  readonly bind: (network: FolderOwner) => void
  /** Hears of each error that a call throws. */
  readonly onError: (error: unknown) => void
}

/**
 * Serves the keys of all producers to work processes, until this process ends. Only the process
 * with the newest lease can sign. Returns the port. Throws `RemoteSignerError` CANNOT_LISTEN.
 */
export async function serveKeys({ host, port, accessKey, seed, producers, log, bind, onError }: Options) {
  const calls = producers.map(callsOf)
  const greeting: Greeting = {
    seed,
    producers: producers.map(({ operatorKey, signingKey, restoredIn }) => ({
      ...{ operator: operatorKey.address, signingKey: signingKey.publicKey, restoredIn },
    })),
  }
  /** Connections before the end of their handshake, the oldest first. */
  const arriving = new Map<string, Socket>()
  /** The process that works, by the number of its lease. */
  let holder: { readonly fence: number; readonly socket: TLSSocket } | undefined

  const claim = (socket: TLSSocket, [fence, network]: readonly unknown[]): void => {
    if (typeof fence !== 'number' || !Number.isSafeInteger(fence))
      throw new RemoteSignerError('BAD_REQUEST', 'expected a number of a lease')
    if (holder !== undefined && fence <= holder.fence)
      throw new RemoteSignerError('FENCED', 'expected a newer lease: another process works')
    bind(network as FolderOwner)
    if (holder !== undefined && holder.socket !== socket)
      log.warn('a process is ousted: if that happens often, check that all have the same --redis-url')
    // What the earlier process still asks for is not answered.
    holder?.socket.destroy()
    holder = { fence, socket }
    log.info('a process takes over', { from: socket.remoteAddress, fence })
  }
  const perform = (socket: TLSSocket, { producer, call, args }: Request): unknown => {
    if (producer === undefined && call === 'greet') return greeting
    if (producer === undefined && call === 'claim') return claim(socket, args)
    const run = producer === undefined ? undefined : calls[producer]?.get(call)
    if (run === undefined)
      throw new RemoteSignerError('BAD_REQUEST', `the signer process knows no call ${call}: run one release everywhere`)
    if (holder?.socket !== socket && call !== OPEN_CALL) throw new RemoteSignerError('FENCED', 'this process has no lease at the signer')
    return run(...args)
  }
  const answer = async (socket: TLSSocket, request: Request): Promise<Answer> => {
    try {
      return { id: request.id, result: await perform(socket, request) }
    } catch (error) {
      onError(error)
      const code = error instanceof OpenPoolsError ? (error as RemoteSignerError).code : 'BAD_REQUEST'
      return { id: request.id, failure: { code, message: reasonOf(error) } }
    }
  }

  const server = createServer({ ...ENCRYPTION, handshakeTimeout: HANDSHAKE_MS, pskCallback: () => accessKey }, (socket) => {
    arriving.delete(placeOf(socket))
    socket.setNoDelay(true)
    socket.setKeepAlive(true, HANDSHAKE_MS)
    socket.on('error', (error) => log.debug('a connection of a process failed', { reason: reasonOf(error) }))
    // The lease may have a number that is years ahead, from a wrong clock.
    socket.on('close', () => {
      if (holder?.socket === socket) holder = undefined
    })
    onLines(socket, (line) => {
      const request = readRequest(line)
      if (request === undefined) socket.destroy(new Error('expected a call'))
      else answer(socket, request).then((said) => socket.write(`${toText(said)}\n`), onError)
    })
  })
  // Strangers who open connections and say nothing keep no process out.
  server.on('connection', (socket: Socket) => {
    const [oldest] = arriving.size < MOST_HANDSHAKES ? [] : arriving.values()
    oldest?.destroy()
    arriving.set(placeOf(socket), socket)
    socket.once('close', () => arriving.delete(placeOf(socket)))
  })
  server.on('tlsClientError', (error) => log.debug('connection refused: the TLS handshake failed', { reason: reasonOf(error) }))
  server.listen(port, host)
  await once(server, 'listening').catch((cause: unknown) => {
    throw new RemoteSignerError('CANNOT_LISTEN', `cannot listen on ${host}:${port}: ${listenFailure(cause)}`, { host, port }, { cause })
  })
  return (server.address() as AddressInfo).port
}

function readRequest(line: string): Request | undefined {
  try {
    const read = fromText(line) as Request | null
    return typeof read?.id === 'number' && typeof read.call === 'string' && Array.isArray(read.args) ? read : undefined
  } catch {
    return undefined
  }
}

/** Returns the functions of a producer's keys, by their names. */
function callsOf(keys: ProducerKeys): ReadonlyMap<string, Call> {
  const parts = Object.entries(CALLS).flatMap(([part, { now, later }]) => {
    const target = keys[part as keyof typeof CALLS] as unknown as Readonly<Record<string, Call>>
    return [...now, ...later].map((name) => [`${part}.${name}`, (...args) => target[name]?.(...args)] as [string, Call])
  })
  const records = keys as unknown as Readonly<Record<string, Call>>
  return new Map([...parts, ...RECORD_CALLS.map((name): [string, Call] => [name, (...args) => records[name]?.(...args)])])
}
