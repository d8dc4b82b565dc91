import { CodecError } from './bytes.ts'
import { anyBytes, assertWellFormed, bool, container, decode, encode, mapped, uint, uint256, union } from './ssz.ts'

/** A block as members exchange it: the name of its fork, whether it is blinded, and its SSZ summary. */
type BlockSummary = { readonly fork: string; readonly blinded: boolean; readonly ssz: Uint8Array }

/**
 * When a pool has to propose a block, its members take turns at offering the block that their own beacon node has
 * built. `round` numbers these turns from 1. `value` is what the member claims that its block pays, in wei. `pass`
 * means that the member has no block yet. `present` means that it is up and has begun to build.
 */
export type Offer =
  | ({ readonly kind: 'block'; readonly round: number; readonly value: bigint } & BlockSummary)
  | { readonly kind: 'pass'; readonly round: number }
  | { readonly kind: 'present' }

/** Bytes of the largest offer. A summary has some 1,000 (docs/decisions/0087-blocks-by-turn.md). */
export const MAX_OFFER_BYTES = 2048

const round = uint(2, () => 1)
const forkName = mapped(
  anyBytes,
  (name: string) => new TextEncoder().encode(name),
  (bytes) => {
    const name = Buffer.from(bytes).toString('latin1')
    assertWellFormed(/^[a-z0-9]{1,32}$/.test(name), 'the name of a fork')
    return name
  },
)
// SSZ has no empty containers.
const noFields = mapped(
  anyBytes,
  (_: object) => new Uint8Array(),
  (bytes) => {
    assertWellFormed(bytes.length === 0, 'a message without content')
    return {}
  },
)
const offer = union({
  block: container({ round, value: uint256, fork: forkName, blinded: bool, ssz: anyBytes }),
  pass: container({ round }),
  present: noFields,
})

export const encodeOffer = (message: Offer): Uint8Array => encode(offer, message)

/**
 * Reverses `encodeOffer`.
 * @throws CodecError
 */
export function decodeOffer(bytes: Uint8Array): Offer {
  if (bytes.length > MAX_OFFER_BYTES) {
    throw new CodecError('TOO_LONG', `expected an offer of at most ${MAX_OFFER_BYTES} bytes, got ${bytes.length}`)
  }

  return decode(offer, bytes)
}
