import type { Epoch, PoolId, Root } from '#common/ids.ts'
import { keccak256 } from '#ethereum/spec/keccak.ts'
import { computeTypedDigest, createStructHasher } from './eip712.ts'

/** Identifies a term by its pool and the epoch in which it began. */
export type TermId = { readonly poolId: PoolId; readonly termStart: Epoch }

const FIELDS = '(uint32 poolId,uint32 termStart,uint16[] participation)'
// The hashers do not encode arrays, so they are given the array's hash.
const hashers = {
  Participation: createStructHasher(`Participation${FIELDS}`),
  SeenParticipation: createStructHasher(`SeenParticipation${FIELDS}`),
} as const

/**
 * A participation lists which part of a term's duties each member signed in time, and decides how the cluster's pay is
 * split. A member signs two kinds: `SeenParticipation` is its own observation, and `Participation` is the agreed list
 * that the contract pays by.
 */
export type ParticipationKind = keyof typeof hashers

/** Returns the digest of a statement (EIP-712). The domain is that of `Payroll`. */
export function computeParticipationDigest(
  kind: ParticipationKind,
  domainSeparator: Root,
  term: TermId & { readonly participation: readonly number[] },
): Root {
  return computeTypedDigest(
    domainSeparator,
    hashers[kind]([term.poolId, term.termStart, hashUintArray(term.participation)]),
  )
}

/** Returns the EIP-712 encoding of an array of numbers: keccak256 of their 32-byte words. */
function hashUintArray(values: readonly number[]): Root {
  const words = Buffer.alloc(values.length * 32)
  for (const [index, value] of values.entries()) words.writeUInt32BE(value, index * 32 + 28)
  return keccak256(words) as Root
}
