// The events that the ledger reads. It takes their values as raw words, because the decoder of ethers would need
// seconds for a busy account.
import { getAddress, type Log, toBeHex, zeroPadValue } from 'ethers'
import { createContradictionError } from '#rpc/missing-logs.ts'
import { getEventTopic } from '../events.ts'

/** Returns the first topic of each event. The comments list its other topics, and then its words. */
export const listTopics = () => ({
  /** from, to; value. wBondETH's has shares, and a request's token has its id as a third topic. */
  transfer: getEventTopic('stakingPool', 'Transfer'),
  /** from, to; shares. It follows each `transfer` of bETH. */
  shares: getEventTopic('stakingPool', 'SharesTransferred'),
  /** profit, fee, total assets, reserve, total shares */
  booked: getEventTopic('stakingPool', 'ProfitBooked'),
  /** snapshot */
  snapshot: getEventTopic('accounting', 'SnapshotTaken'),
  /** snapshot; proven assets, total assets, total shares, whether a slashing pause is active */
  proof: getEventTopic('accounting', 'BalanceProofCompleted'),
  /** sender, owner; assets, shares */
  wrapped: getEventTopic('wrappedBondEther', 'Deposit'),
  /** sender, receiver, owner; assets, shares */
  unwrapped: getEventTopic('wrappedBondEther', 'Withdraw'),
  /** request, owner; shares, value */
  requested: getEventTopic('withdrawalQueue', 'WithdrawalRequested'),
  /** request; payment, whether it is the last */
  paid: getEventTopic('withdrawalQueue', 'WithdrawalPaid'),
  /** request, receiver; amount */
  claimed: getEventTopic('withdrawalQueue', 'WithdrawalClaimed'),
  /** request, owner; shares */
  returned: getEventTopic('withdrawalQueue', 'WithdrawalReturned'),
  declared: getEventTopic('windDown', 'Declared'),
  /** owner; amount */
  redeemed: getEventTopic('windDown', 'Redeemed'),
  /** keeper; shares */
  upkeep: getEventTopic('payroll', 'UpkeepClaimed'),
  /** producer, owner; shares, CDT */
  pay: getEventTopic('payroll', 'PayClaimed'),
  /** producer; shares */
  bondAdded: getEventTopic('producers', 'BondAdded'),
  /** producer; fault, shares, the reporter's part */
  penalized: getEventTopic('producers', 'BondPenalized'),
  /** shares, whether the bonds are wiped out */
  covered: getEventTopic('producers', 'LossCovered'),
  /** producer, owner; shares */
  bondWithdrawn: getEventTopic('producers', 'BondWithdrawn'),
  /** pool; the key's offset, the tweak, wei */
  poolDeposited: getEventTopic('pools', 'PoolDeposited'),
  /** pool */
  poolReported: getEventTopic('pools', 'PoolReported'),
})

export type Topics = ReturnType<typeof listTopics>

export const ZERO_TOPIC = toBeHex(0, 32)

export const toTopic = (address: string): string => zeroPadValue(address, 32)
export const toAddress = (topic: string): string => getAddress(`0x${topic.slice(-40)}`)

/** @throws ChainError HISTORY_PRUNED if the log has no such topic. */
export function readTopic(log: Log, position: number): string {
  const topic = log.topics[position]
  if (topic === undefined) throw createContradictionError('a log’s topics')
  return topic
}

/** @throws ChainError HISTORY_PRUNED if the log's data has no such word. */
export function readWord({ data }: Log, position: number): bigint {
  const digits = data.slice(2 + 64 * position, 66 + 64 * position)
  if (digits.length < 64) throw createContradictionError('a log’s data')
  return BigInt(`0x${digits}`)
}
