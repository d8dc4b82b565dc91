import type { ProducerId } from '#common/ids.ts'
import type { Channel } from '#operator/ports/peers.ts'
import { FrameError } from './frames.ts'

/** A message with its sender and recipient. Both are producer ids, because one node can serve several producers. */
export type Envelope = { readonly from: ProducerId; readonly to: ProducerId; readonly bytes: Uint8Array }

/** The header has the producer ids of the sender and the recipient, each as a big-endian uint32. */
export const HEADER_BYTES = 8

/** Returns the libp2p protocol id of a channel. Each frame on its streams is one envelope. */
export const getChannelProtocol = (channel: Channel): string => `/open-pools/${channel}/2`

export function encodeEnvelopeHeader({ from, to }: Envelope): Uint8Array {
  const bytes = Buffer.alloc(HEADER_BYTES)
  bytes.writeUInt32BE(from)
  bytes.writeUInt32BE(to, 4)
  return bytes
}

/**
 * Decodes a frame. The message is a view into it.
 * @throws FrameError if there is no message after the header.
 */
export function decodeEnvelope(frame: Uint8Array): Envelope {
  if (frame.byteLength <= HEADER_BYTES)
    throw new FrameError('FRAME_EMPTY', 'expected a message in the envelope, got none')

  const view = new DataView(frame.buffer, frame.byteOffset)
  return {
    from: view.getUint32(0) as ProducerId,
    to: view.getUint32(4) as ProducerId,
    bytes: frame.subarray(HEADER_BYTES),
  }
}
