import type { ProducerId } from '../../../client/ids.ts'
import { CHANNELS, type Channel } from '../../core/ports/network.ts'
import { FrameError } from './frames.ts'

/** A message with the producers that it is from and for. One node can serve several. */
export type Envelope = { readonly from: ProducerId; readonly to: ProducerId; readonly bytes: Uint8Array }

/** Bytes before the message: the numbers of its sender and its receiver, 4 each, big-endian. */
export const HEADER_BYTES = 8

/**
 * Each lane has a stream. Large messages of duties have their own, so no vote waits for a block.
 */
export const LANES = [...CHANNELS, 'block'] as const
export type Lane = (typeof LANES)[number]
const BLOCK_BYTES = 16 << 10

export const laneOf = (channel: Channel, { bytes }: Envelope): Lane =>
  channel === 'duty' && bytes.byteLength > BLOCK_BYTES ? 'block' : channel
export const channelOf = (lane: Lane): Channel => (lane === 'block' ? 'duty' : lane)

/** Returns the protocol of the streams of a lane. Their frames are envelopes. */
export const protocolOf = (lane: Lane): string => `/open-pools/${lane}/2`

/** Returns the header of an envelope. */
export function headerOf({ from, to }: Envelope): Uint8Array {
  const bytes = Buffer.alloc(HEADER_BYTES)
  bytes.writeUInt32BE(from)
  bytes.writeUInt32BE(to, 4)
  return bytes
}

/** Reads a frame as an envelope. Throws `FrameError` if there is no message in it. */
export function readEnvelope(frame: Uint8Array): Envelope {
  if (frame.byteLength <= HEADER_BYTES) throw new FrameError('FRAME_EMPTY', 'expected a message in the envelope, got none')
  const view = new DataView(frame.buffer, frame.byteOffset)
  return { from: view.getUint32(0) as ProducerId, to: view.getUint32(4) as ProducerId, bytes: frame.subarray(HEADER_BYTES) }
}
