import { ethText } from '../../client/amounts.ts'
import { span } from '../../client/text.ts'
import { timeOfEpoch } from '../../ethereum/core/slots.ts'
import { refusalSentence } from '../contracts/refusals.ts'
import { FIRST_DEPOSIT } from '../core/network.ts'
import type { TransactionOutcome } from '../core/ports/chain.ts'
import { read, validatorsOf, type Work } from '../task.ts'
import { livePools } from '../tasks/pools.ts'
import { canGive } from '../tasks/withdrawals.ts'

/** `PoolWithdrawals.asked`. The amount is in gwei. */
type Asked = { readonly amount: bigint; readonly until: bigint }

type Known = {
  /** Wei that are left when the requests in question are paid. Without it, all requests count. */
  readonly free?: bigint
  /** Why the contract last refused to ask pools. */
  readonly refusal?: Extract<TransactionOutcome, { status: 'refused' }> | undefined
}

/**
 * Says what open withdrawal requests wait for, and how long. Undefined if their ETH is there: the
 * next count pays them.
 */
export async function waitingReason(work: Work, { free, refusal }: Known = {}): Promise<string | undefined> {
  if (await isHeld(work)) return 'waiting: several pools were slashed, and their penalties have to be counted first'
  const lacking = -(free ?? (await read<bigint>(work, 'stakingPool', 'freeEther')))
  if (lacking <= 0n) return undefined
  const coming = await read<bigint>(work, 'poolWithdrawals', 'coming')
  return coming > 0n ? comingText(work, coming) : unaskedText(work, refusal)
}

/** Returns whether the last count has held all payments back, after a mass slashing. */
export async function isHeld(work: Work): Promise<boolean> {
  if ((await read<bigint>(work, 'counts', 'lastPayableRequest')) > 0n) return false
  if ((await read<bigint>(work, 'withdrawalQueue', 'nextRequestId')) > 1n) return true
  const counted = await read<bigint>(work, 'counts', 'lastCounted')
  return (await read<{ readonly lastRequestId: bigint }>(work, 'counts', 'snapshotOf', counted)).lastRequestId > 0n
}

async function comingText(work: Work, coming: bigint): Promise<string> {
  const filled = livePools(work).filter(({ isFilled }) => isFilled)
  const asked = await Promise.all(filled.map(({ id }) => read<Asked>(work, 'poolWithdrawals', 'asked', id)))
  const epochs = asked.filter(({ amount, until }) => amount > 0n && until > 0n).map(({ until }) => Number(until))
  const sum = ethText(coming)
  if (epochs.length === 0) return `waiting for the next epoch: it shows whether the beacon chain gives ${sum}`
  return `waiting for ${sum} from the beacon chain: ${until(work, Math.max(...epochs))}`
}

/** Says why no ETH is on its way. */
async function unaskedText(work: Work, refusal: Known['refusal']): Promise<string> {
  const filled = livePools(work).filter(({ isFilled }) => isFilled)
  const indices = filled.map(({ validatorIndex }) => validatorIndex)
  const validators = indices.length === 0 ? [] : await validatorsOf(work, indices)
  if (validators.some((one) => canGive(one, work))) {
    if (refusal?.error === 'FeeTooLow') return 'waiting: the beacon chain has many requests, and its fee for one more is too high'
    // A pool cannot be asked by a state of the epoch in which it last gave ETH.
    if (refusal === undefined || refusal.error === 'NoPoolToAsk') return 'waiting for the next epoch: then a pool can be asked for ETH'
    return `no pool could be asked for ETH, and the next try is in the next epoch: ${refusalSentence({ name: refusal.error, args: refusal.args })}`
  }
  const staying = validators.filter(({ exitEpoch }) => exitEpoch === Number.POSITIVE_INFINITY)
  const exiting = validators.filter((one) => !staying.includes(one) && one.balance >= FIRST_DEPOSIT)
  const ofAge = Math.min(...staying.map(({ activationEpoch }) => activationEpoch + work.contracts.chain.shardCommitteePeriod))
  const paid = Math.min(...exiting.map(({ withdrawableEpoch }) => withdrawableEpoch))
  if (paid < ofAge) return `waiting for the ETH of a validator that exits: ${until(work, paid)}`
  if (Number.isFinite(ofAge)) return `waiting until a pool is old enough to give ETH: ${until(work, ofAge)}`
  if (staying.length > 0) return 'waiting until the validators of the pools are active: they are in the deposit queue'
  return 'no pool has ETH left to give: the rest waits for new deposits, or for the end of the network'
}

function until({ epoch, beacon: { spec } }: Work, last: number): string {
  if (last <= epoch) return 'it may come with any block now; the beacon chain pays its validators in turn, which can take days'
  return `about ${span((timeOfEpoch(spec, last) - timeOfEpoch(spec, epoch)) / 1_000)}`
}
