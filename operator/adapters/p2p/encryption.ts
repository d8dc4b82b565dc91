import { noise } from '@libp2p/noise'
import { readLengths } from './noise-lengths.ts'
import { holdWindowUpdates } from './window-updates.ts'

type MakeNoise = ReturnType<typeof noise>
export type Encrypter = ReturnType<MakeNoise>
export type MessageStream = Parameters<Encrypter['secureOutbound']>[0]

/**
 * Returns libp2p's Noise with fewer packets. A message leaves in one write instead of two, and
 * updates of the window are sent when they matter.
 */
export function frugalNoise(): (components: Parameters<MakeNoise>[0]) => Encrypter {
  const make = noise()
  return (components) => {
    const inner = make(components)
    const frugal = async (secured: ReturnType<Encrypter['secureOutbound']>) => {
      const result = await secured
      holdWindowUpdates(result.connection)
      readLengths(result.connection)
      return result
    }
    return {
      protocol: inner.protocol,
      secureOutbound: (connection, options) => frugal(inner.secureOutbound(joinWrites(connection), options)),
      secureInbound: (connection, options) => frugal(inner.secureInbound(joinWrites(connection), options)),
    }
  }
}

/** Joins writes that happen at the same time. */
function joinWrites(stream: MessageStream): MessageStream {
  const send = stream.send.bind(stream)
  stream.send = (data) => send(data.subarray())
  return stream
}
