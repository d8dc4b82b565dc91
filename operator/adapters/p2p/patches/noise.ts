import { noise } from '@libp2p/noise'
import { SMALL_PACKET_BYTES } from '../limits.ts'
import { FloodError, PeerBudget } from '../peer-budget.ts'
import { patchLengthDecoder } from './noise-lengths.ts'
import { override } from './override.ts'
import { readInSlices, type Source } from './read-slices.ts'
import { holdWindowUpdates } from './window-updates.ts'

type MakeNoise = ReturnType<typeof noise>
export type Encrypter = ReturnType<MakeNoise>
export type MessageStream = Parameters<Encrypter['secureOutbound']>[0]

/** How many bytes a new connection may send to negotiate its encryption, and then for the Noise handshake. */
const NEGOTIATION_BYTES = 256
const HANDSHAKE_BYTES = 2_048

const budgets = new WeakMap<object, PeerBudget>()

/** Returns whether a connection comes through a relay. */
export const isRelayed = (socket: object): boolean =>
  'remoteAddr' in socket && String(socket.remoteAddr).includes('/p2p-circuit')

/** Returns the budget of the peer behind a decrypted connection. */
export const getBudget = (connection: object): PeerBudget => budgets.get(connection) ?? new PeerBudget()

/**
 * Returns libp2p's Noise, changed in two ways. All traffic is charged to the peer's budget, which `find` returns. And
 * it sends fewer packets: one write per message instead of two, and batched yamux window updates.
 */
export function createMeteredNoise(
  find?: (peerId: string) => PeerBudget | undefined,
): (components: Parameters<MakeNoise>[0]) => Encrypter {
  const createNoise = noise()

  return (components) => {
    const inner = createNoise(components)

    const wrap =
      (secure: Encrypter['secureInbound']): Encrypter['secureInbound'] =>
      async (socket, options) => {
        limitBytes(socket, HANDSHAKE_BYTES)

        const result = await secure(joinWrites(socket), options)
        // Without early muxer negotiation, a multistream-select exchange would follow, which no budget covers.
        if (result.streamMuxer === undefined) throw new Error('the peer named no stream multiplexer in its handshake')

        const budget = find?.(result.remotePeer.toString()) ?? new PeerBudget()
        budgets.set(result.connection, budget)

        const isCircuit = isRelayed(socket)
        meter(socket, budget, (bytes) => {
          budget.spend('bytes', bytes)
          // Packets of a circuit are not counted: its relay could split them up to get the peer banned.
          if (bytes < SMALL_PACKET_BYTES && !isCircuit) budget.spend('packets')
        })
        // One packet can hold thousands of Noise messages, and each of those as many yamux frames. So both layers are
        // sliced.
        readInSlices(socket, budget, isCircuit ? undefined : (socket as MessageStream & Source))
        readInSlices(result.connection, budget)
        holdWindowUpdates(result.connection)
        patchLengthDecoder(result.connection, () => {
          budget.guard(socket, () => budget.spend('records'))
          if (socket.status !== 'open') throw new Error('the connection has ended')
        })
        return result
      }

    return {
      protocol: inner.protocol,
      secureOutbound: wrap(inner.secureOutbound.bind(inner)),
      secureInbound: wrap(inner.secureInbound.bind(inner)),
    }
  }
}

/** Aborts an unauthenticated connection once it has sent more than `maxBytes`. The handshake replaces this limit. */
export function limitBytes(socket: MessageStream, maxBytes = NEGOTIATION_BYTES): void {
  let remaining = maxBytes
  meter(socket, new PeerBudget(), (bytes) => {
    remaining -= bytes
    if (remaining < 0)
      throw new FloodError('TOO_MANY_BYTES', `the peer sent more than ${maxBytes} bytes during the handshake`)
  })
}

type Receiving = { onData(data: Uint8Array): void }

/** Calls `charge` with the size of each packet before the library processes it. Replaces any earlier meter. */
function meter(socket: MessageStream, budget: PeerBudget, charge: (bytes: number) => void): void {
  const library = Object.getPrototypeOf(socket) as Receiving
  override(socket, 'onData', () => (data: Uint8Array) => {
    budget.guard(socket, () => {
      charge(data.byteLength)
      library.onData.call(socket, data)
    })
  })
}

/** Flattens each list of buffers into one, so that a message and its length prefix leave in one write. */
function joinWrites(stream: MessageStream): MessageStream {
  override<MessageStream['send']>(stream, 'send', (send) => (data) => send(data.subarray()))
  return stream
}
