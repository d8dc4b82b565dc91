import { isEligible, type NetworkState, type Pool, type Producer } from '#client/rules/network-state.ts'
import type { Address, Epoch, Gwei, PoolId, ProducerId, PublicKey } from '#common/ids.ts'

/** Returns a pool that was just requested, with these changes. */
export const mockPool = (changes: Partial<Pool> = {}): Pool => ({
  id: 1 as PoolId,
  stage: 'requested',
  clusterStage: 'drawing',
  requested: 0 as Epoch,
  amount: 32_000_000_000n as Gwei,
  members: [],
  groupKey: undefined,
  tweak: undefined,
  publicKey: undefined,
  publicSharesHash: undefined,
  terms: [],
  termStart: undefined,
  ceremony: undefined,
  validatorIndex: undefined,
  isSlashed: false,
  ...changes,
})

/** Returns a producer that has just registered, with these changes. */
export const mockProducer = (changes: Partial<Producer> = {}): Producer => ({
  id: 1 as ProducerId,
  owner: `0x${'11'.repeat(20)}` as Address,
  operator: `0x${'22'.repeat(20)}` as Address,
  signingKey: `0x${'33'.repeat(48)}` as PublicKey,
  peerAddress: '',
  registered: 0,
  checkedIn: undefined,
  eligible: { from: 0, until: 0 },
  left: undefined,
  penalties: 0n,
  isBondWithdrawn: false,
  ...changes,
})

/** Answers as `Producers.turnout` does, for producers that are old enough and stay. */
export function mockTurnout(producers: NetworkState['producers'], args: readonly unknown[]) {
  const [from = 0, until = 0, first = 0, count = 0] = args as readonly number[]
  const page = [...producers.values()].filter(({ id }) => id >= first && id < first + count)
  const present = page.filter((candidate) => isEligible(candidate, from) && isEligible(candidate, until))
  return { expected: BigInt(page.length), present: BigInt(present.length), lastId: BigInt(producers.size) }
}
