import type { PartialSignature, PoolId, Slot } from '#common/ids.ts'
import { BUILDER_HOST, MAX_BUILDERS } from '#ethereum/spec/validator-messages.ts'
import { anyBytes, assertWellFormed, container, decode, encode, hex, list, mapped, uint, union } from './ssz.ts'

/** A block's first leader asks a member to sign a bid request for each host, and gets partial signatures in that order. */
export type BidsMessage = { readonly poolId: PoolId; readonly slot: Slot } & (
  | { readonly kind: 'request'; readonly hosts: readonly string[] }
  | { readonly kind: 'answer'; readonly partials: readonly PartialSignature[] }
)

const host = mapped(
  anyBytes,
  (name: string) => Buffer.from(name),
  (bytes) => {
    const name = Buffer.from(bytes).toString()
    assertWellFormed(BUILDER_HOST.test(name), 'a host name')
    return name
  },
)
const block = { poolId: uint<PoolId>(4, () => 1), slot: uint<Slot>(8) }
const [most, least] = [() => MAX_BUILDERS, () => 1]
const message = union({
  request: container({ ...block, hosts: list(host, most, least) }),
  answer: container({ ...block, partials: list(hex<PartialSignature>(192), most, least) }),
})

export const encodeBidsMessage = (value: BidsMessage): Uint8Array => encode(message, value)

/**
 * Reverses `encodeBidsMessage`.
 * @throws CodecError
 */
export const decodeBidsMessage = (bytes: Uint8Array): BidsMessage => decode(message, bytes)
