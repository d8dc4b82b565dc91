import type { PublicKey } from '../../client/ids.ts'
import { toPublicKey } from '../../ethereum/core/parse.ts'

/** The public keys of relays, by chain id. Checked in December 2026 with lists for stakers. */
const RELAYS: Readonly<Record<string, readonly string[]>> = {
  // Ethereum
  1: [
    // Aestus
    '0xa15b52576bcbf1072f4a011c0f99f9fb6c66f3e1ff321f11f461d15e31b1cb359caa092c71bbded0bae5b5ea401aab7e',
    // Agnostic
    '0xa7ab7a996c8584251c8f925da3170bdfd6ebc75d50f5ddc4050a6fdc77f2a3b5fce2cc750d0865e05d7228af97d69561',
    // bloXroute, max profit and regulated
    '0x8b5d2e73e2a3a55c6c87b8b6eb92e0149a125c852751db1422fa951e42a09b82c142c3ea98d0d9930b056a3bc9896b8f',
    '0xb0b07cd0abef743db4260b0ed50619cf6ad4d82064cb4fbec9d3ec530f7c5e6793d9f286c4e082c0244ffb9f2658fe88',
    // Flashbots
    '0xac6e77dfe25ecd6110b8e780608cce0dab71fdd5ebea22a16c0205200f2f8e2e3ad3b71d3499c54ad14d6c21b41a37ae',
    // Titan
    '0x8c4ed5e24fe5c6ae21018437bde147693f68cda427cd1122cf20819c30eda7ed74f72dece09bb313f2a1855595ab677d',
    // Ultra Sound
    '0xa1559ace749633b997cb3fdacffb890aeebdb0f5a3b6aaa7eeeaf1a38af0a8fe88b9e4b1f61f236d2e64d95733327a62',
  ],
}

/**
 * Returns the relays whose promise counts on a chain. All members of a cluster need the same. On a
 * chain without a list it is the relay whose key stands in the URL.
 */
export function relaysOf(chainId: bigint, relayUrl: string | undefined): ReadonlySet<PublicKey> {
  const known = RELAYS[String(chainId)]
  const own = relayUrl === undefined ? '' : new URL(relayUrl).username
  return new Set((known ?? (own === '' ? [] : [own])).map(toPublicKey))
}
