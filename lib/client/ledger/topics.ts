// The events that the ledger reads. It takes their values as raw words, because the decoder of ethers would need
// seconds for a busy account.
import { getAddress, type Log, toBeHex, zeroPadValue } from 'ethers'
import { createContradictionError } from '#rpc/missing-logs.ts'
import { getEventTopic } from '../logs/events.ts'

/** Returns the first topic of each event. */
export const listTopics = () => ({
  transfer: getEventTopic('stakingPool', 'Transfer'),
  shares: getEventTopic('stakingPool', 'SharesTransferred'),
  booked: getEventTopic('stakingPool', 'ProfitBooked'),
  snapshot: getEventTopic('accounting', 'SnapshotTaken'),
  proof: getEventTopic('accounting', 'BalanceProofCompleted'),
  wrapped: getEventTopic('wrappedBondEther', 'Deposit'),
  unwrapped: getEventTopic('wrappedBondEther', 'Withdraw'),
  requested: getEventTopic('withdrawalQueue', 'WithdrawalRequested'),
  paid: getEventTopic('withdrawalQueue', 'WithdrawalPaid'),
  claimed: getEventTopic('withdrawalQueue', 'WithdrawalClaimed'),
  returned: getEventTopic('withdrawalQueue', 'WithdrawalReturned'),
  declared: getEventTopic('windDown', 'Declared'),
  redeemed: getEventTopic('windDown', 'Redeemed'),
  upkeep: getEventTopic('payroll', 'UpkeepClaimed'),
  pay: getEventTopic('payroll', 'PayClaimed'),
  bondAdded: getEventTopic('producers', 'BondAdded'),
  penalized: getEventTopic('producers', 'BondPenalized'),
  covered: getEventTopic('producers', 'LossCovered'),
  bondWithdrawn: getEventTopic('producers', 'BondWithdrawn'),
  poolDeposited: getEventTopic('pools', 'PoolDeposited'),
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
function readWord({ data }: Log, position: number): bigint {
  const digits = data.slice(2 + 64 * position, 66 + 64 * position)
  if (digits.length < 64) throw createContradictionError('a log’s data')
  return BigInt(`0x${digits}`)
}

// The readers give accounts and ids as topics, and amounts in wei or in shares.

/** `Transfer` of bETH, whose `value` is in wei, or of wBondETH, whose `value` is in shares. */
export const readTransfer = (log: Log) => ({ from: readTopic(log, 1), to: readTopic(log, 2), value: readWord(log, 0) })

/** `Transfer` of a request's token. */
export const readMove = (log: Log) => ({ from: readTopic(log, 1), to: readTopic(log, 2), id: readTopic(log, 3) })

/** `SharesTransferred`, which follows each `Transfer` of bETH. */
export const readSharesTransfer = (log: Log) => ({ shares: readWord(log, 0) })

export const readBooked = (log: Log) => ({
  profit: BigInt.asIntN(256, readWord(log, 0)),
  fee: readWord(log, 1),
  totalAssets: readWord(log, 2),
  reserve: readWord(log, 3),
  totalShares: readWord(log, 4),
})

export const readProof = (log: Log) => ({
  snapshot: readTopic(log, 1),
  provenAssets: readWord(log, 0),
  totalAssets: readWord(log, 1),
  totalShares: readWord(log, 2),
  isSlashingPaused: readWord(log, 3) !== 0n,
})

export const readWrapped = (log: Log) => ({
  sender: readTopic(log, 1),
  owner: readTopic(log, 2),
  assets: readWord(log, 0),
})

export const readUnwrapped = (log: Log) => ({ owner: readTopic(log, 3) })

/** `value` is after the exit fee. */
export const readRequested = (log: Log) => ({
  id: readTopic(log, 1),
  owner: readTopic(log, 2),
  shares: readWord(log, 0),
  value: readWord(log, 1),
})

export const readPaid = (log: Log) => ({ amount: readWord(log, 0), isLast: readWord(log, 1) === 1n })

export const readClaimed = (log: Log) => ({ receiver: readTopic(log, 2), amount: readWord(log, 0) })

export const readRedeemed = (log: Log) => ({ amount: readWord(log, 0) })

export const readPay = (log: Log) => ({ cdt: readWord(log, 1) })

/** `BondAdded` or `BondWithdrawn`. */
export const readBondChange = (log: Log) => ({ producer: readTopic(log, 1), shares: readWord(log, 0) })

/** `fault` is a position in `IProducers.Fault`. */
export const readPenalized = (log: Log) => ({
  producer: readTopic(log, 1),
  fault: Number(readWord(log, 0)),
  shares: readWord(log, 1),
})

export const readCovered = (log: Log) => ({ shares: readWord(log, 0), isWipedOut: readWord(log, 1) === 1n })

export const readPoolDeposited = (log: Log) => ({ amount: readWord(log, 2) })
