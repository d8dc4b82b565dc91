import { override } from './override.ts'

/** Each Noise message has a big-endian uint16 length prefix. */
const LENGTH_BYTES = 2

type Received = { readonly byteLength: number; getUint16(at: number): number }
type Decoding = { readonly decoder?: object }

/** This length makes the library's decoder wait for more bytes. */
const NEED_MORE_BYTES = 0

/**
 * Replaces the library's decoder of Noise length prefixes. The original throws an exception at the end of each packet,
 * which costs more than handling a small message.
 * `onMessage` is called before each message is decrypted. An empty message ends the connection: the library would skip
 * it without authentication, so a relay could inject many and get the peer banned.
 */
export function patchLengthDecoder(connection: object, onMessage?: () => void): void {
  override((connection as Decoding).decoder, 'lengthDecoder', () => (bytes: Received) => {
    if (bytes.byteLength < LENGTH_BYTES) return NEED_MORE_BYTES

    const length = bytes.getUint16(0)
    if (length === 0) throw new Error('expected a message of Noise, got an empty one')
    if (bytes.byteLength >= LENGTH_BYTES + length) onMessage?.()
    return length
  })
}
