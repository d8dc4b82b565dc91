import { anyBytes, bool, container, decode, encode, expect } from './ssz.ts'

/** A block as a cluster agrees on it: its fork's name, whether it is blinded, and its summary. */
export type BlockValue = { readonly fork: string; readonly blinded: boolean; readonly ssz: Uint8Array }

const blockValue = container({ fork: anyBytes, blinded: bool, ssz: anyBytes })
/** Bytes of a fork's name that are read. No known name is as long. */
const LONGEST_NAME = 32

export function encodeBlock({ fork, blinded, ssz }: BlockValue): Uint8Array {
  return encode(blockValue, { fork: new TextEncoder().encode(fork), blinded, ssz })
}

/**
 * Reverses `encodeBlock`. Throws `CodecError`, also for another spelling of a block: members would
 * blame its source for a copy that nobody publishes.
 */
export function decodeBlockValue(value: Uint8Array): BlockValue {
  const { fork, ...rest } = decode(blockValue, value)
  const block = { ...rest, fork: new TextDecoder().decode(fork.subarray(0, LONGEST_NAME)) }
  expect(Buffer.compare(encodeBlock(block), value) === 0, 'a block as members write it')
  return block
}
