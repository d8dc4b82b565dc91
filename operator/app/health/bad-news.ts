// Finds the cases of those rows of `findings.ts` that report a loss of money, or a threat of one. Where a row has a rule
// of its own in docs/monitoring/alerts.yml, the finding must hold whenever that alert fires.

import { listProducerPools, type NetworkState, type Pool } from '#client/network-state.ts'
import { KEEP_RUNNING_ADVICE } from '#client/operator/answers.ts'
import { formatEth, formatGwei } from '#common/amounts.ts'
import type { ProducerId } from '#common/ids.ts'
import { formatIds, formatRoughDuration, formatTime } from '#common/text.ts'
import type { ChainView, GasStatus } from '#contracts/ports.ts'
import { getEpochStartTime, type SlotSchedule } from '#ethereum/spec/slots.ts'
import type { GasNeeds } from '#upkeep/tasks/gas-needs.ts'
import { BOND_LOSS_MS, type BondLosses } from '../account/bond-losses.ts'
import type { Incidents, Inclusion } from '../status/incidents.ts'
import type { NetworkCondition } from '../status/network-condition.ts'
import type { Case } from './pool-findings.ts'

export type NewsFacts = {
  /** Unix milliseconds. */
  readonly now: number
  /** How long the operator's services have been running. 0 while it starts or stands by. */
  readonly runningMs: number
  readonly ownProducerIds: readonly ProducerId[] | undefined
  readonly spec: SlotSchedule | undefined
  readonly view: ChainView | undefined
  readonly condition: NetworkCondition | undefined
  readonly bondLosses: ReadonlyMap<ProducerId, BondLosses | undefined> | undefined
  readonly incidents: Incidents | undefined
  readonly gasLimits: GasStatus | undefined
  /** The parameter `checkInValidity`. */
  readonly checkInValidityMs: number | undefined
}

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const DAY_MS = 24 * HOUR_MS
const MAX_LISTED = 3

/** A new operator gets this long for its first check-in, and for the proofs that were due before any operator ran. */
const CATCH_UP_MS = 30 * MINUTE_MS
/** On mainnet, a check-in is due after 7 days, old after 9, and valid for 28. */
const OLD_CHECK_IN_FRACTION = 9 / 28
/** The generic alert adds half an hour, which makes six. */
const HELD_BACK_MS = 5.5 * HOUR_MS
/** A late block can make nodes disagree for a single epoch, so a split takes two epochs within this time. */
const CHAIN_SPLIT_MS = 20 * MINUTE_MS
const MAX_MISSED_FRACTION = 0.1
/** One seat attests about nine times an hour, so a single miss already exceeds that fraction. */
const MIN_MISSED_DUTIES = 3

const namePools = (poolIds: readonly number[]): string => formatIds('pool', poolIds, MAX_LISTED)
const describeSlashed = (poolIds: readonly number[]): string =>
  `${namePools(poolIds)} ${poolIds.length === 1 ? 'was' : 'were'} slashed`

const listOwnPools = (head: NetworkState, ownProducerIds: readonly ProducerId[] = []): readonly Pool[] => [
  ...new Set(ownProducerIds.flatMap((id) => listProducerPools(head, id))),
]

export function findOwnSlashings({ view, ownProducerIds, condition }: NewsFacts): Case | undefined {
  const slashed = view ? listOwnPools(view.head, ownProducerIds).filter(({ isSlashed }) => isSlashed) : []
  if (slashed.length === 0) return undefined

  const indices = slashed.flatMap(({ validatorIndex }) => validatorIndex ?? [])
  const cost = condition?.isWoundDown
    ? 'After the wind-down, all holders of bETH share the loss'
    : 'The members pay a penalty, and all bonds share any further loss'
  return {
    title: describeSlashed(slashed.map(({ id }) => id)),
    cause: `${formatIds('validator', indices, MAX_LISTED)} signed conflicting messages. ${cost}`,
  }
}

export function findOtherSlashings({ view, ownProducerIds, condition, spec }: NewsFacts): Case | undefined {
  if (view === undefined || condition === undefined || spec === undefined) return undefined

  const own = new Set<number>(listOwnPools(view.head, ownProducerIds).map(({ id }) => id))
  const slashed = condition.slashedPools.filter(({ poolId }) => !own.has(poolId))
  if (slashed.length === 0) return undefined

  const penaltyAt = getEpochStartTime(spec, Math.min(...slashed.map(({ penaltyEpoch }) => penaltyEpoch)))
  return {
    title: `${describeSlashed(slashed.map(({ poolId }) => poolId))} elsewhere in the network`,
    cause: `Ethereum takes a second penalty on ${formatTime(penaltyAt)}. Your bond shares any loss that the reserve does not cover`,
  }
}

/** Finds the bonds that have recently suffered one kind of loss. */
export function findBondLosses({ bondLosses, now }: NewsFacts, kind: keyof BondLosses): Case | undefined {
  const recent = [...(bondLosses ?? [])].flatMap(([producerId, losses]) => {
    const loss = losses?.[kind]
    return loss !== undefined && now - loss.at <= BOND_LOSS_MS ? { producerId, ...loss } : []
  })
  if (recent.length === 0) return undefined

  const ids = recent.map(({ producerId }) => producerId)
  const producers = formatIds('producer', ids, MAX_LISTED)
  const amount = formatEth(recent.reduce((sum, { wei }) => sum + BigInt(wei), 0n))
  const noticed = `noticed on ${formatTime(Math.max(...recent.map(({ at }) => at)))}`
  return kind === 'penalty'
    ? `${producers} received a penalty of ${amount} (${noticed})`
    : `${producers} lost ${amount} in a loss that all bonds shared (${noticed})`
}

export function findWindDown({ condition, view, ownProducerIds = [] }: NewsFacts): Case | undefined {
  if (!condition?.isWoundDown) return undefined

  if (condition.areBondsBurned) {
    const advice = `there is no bond to withdraw. ${KEEP_RUNNING_ADVICE}`
    return { cause: 'the wind-down is final. It came during a slashing pause, so all bonds were burned', advice }
  }

  const cause = 'the wind-down is final. No new clusters are needed, and all bonds are unlocked'
  const hasTakenBonds = ownProducerIds.every((id) => view?.head.producers.get(id)?.isBondWithdrawn)
  if (!hasTakenBonds) return cause

  const advice = `redeem the owner’s bETH with "openpools rescue all". ${KEEP_RUNNING_ADVICE}`
  return { cause, advice }
}

export function findLateProof({ condition, runningMs, now }: NewsFacts): Case | undefined {
  if (condition?.lateProof === undefined || (!condition.hasLaunched && runningMs < CATCH_UP_MS)) return undefined

  const { lastProofAt, windDownFrom, gasNeeds } = condition.lateProof
  const when = windDownFrom <= now ? 'now' : `from ${formatTime(windDownFrom)}`
  const burn = condition.isSlashingPaused ? ', which would burn all bonds' : ''
  const cause = `the last proof is ${formatRoughDuration((now - lastProofAt) / 1_000)} old. Without a new one, anyone can wind the network down ${when}${burn}`
  return gasNeeds === undefined ? cause : { cause, advice: adviseOnGas(gasNeeds) }
}

function adviseOnGas({ balance, maxGasPrice, dailyGasBudget }: GasNeeds): string {
  const steps = [
    balance && `top up its gas account to at least ${formatEth(balance)}`,
    maxGasPrice && `raise --max-gas-price to at least ${formatGwei(maxGasPrice)}`,
    dailyGasBudget && `raise --daily-gas-budget to at least ${formatEth(dailyGasBudget)}`,
  ].filter(Boolean)
  return `send a proof yourself with "openpools prove-balances". This operator cannot afford one at the current gas price. To let it pay in its next turn, which can be days away, ${steps.join(', and ')}`
}

export function findOldCheckIns({ view, ownProducerIds = [], checkInValidityMs, runningMs, now }: NewsFacts) {
  if (checkInValidityMs === undefined) return []

  return ownProducerIds.flatMap((producerId): readonly Case[] => {
    const producer = view?.head.producers.get(producerId)
    if (producer === undefined || producer.left !== undefined) return []
    if (producer.checkedIn === undefined)
      return runningMs < CATCH_UP_MS ? [] : [`producer ${producerId} has never checked in, so it cannot be drawn`]

    const ageMs = now - producer.checkedIn * 1_000
    if (ageMs <= checkInValidityMs * OLD_CHECK_IN_FRACTION) return []

    const until = producer.eligible.until * 1_000
    const draws = until <= now ? 'can no longer be drawn' : `is not drawn after ${formatTime(until)}`
    return [`producer ${producerId} last checked in ${formatRoughDuration(ageMs / 1_000)} ago, and ${draws}`]
  })
}

export function findHeldBackGas({ gasLimits, now }: NewsFacts): Case | undefined {
  const since = gasLimits?.heldBackSince ?? now
  const [latest] = gasLimits?.heldBack.toSorted((a, b) => b.at - a.at) ?? []
  if (latest === undefined || now - since < HELD_BACK_MS) return undefined
  return `calls have been waiting since ${formatTime(since)}. The latest is ${latest.label}: ${latest.reason}`
}

export function findDoubleVote({ incidents, now }: NewsFacts): Case | undefined {
  const at = incidents?.doubleVoteAt
  if (at === undefined || now - at > DAY_MS) return undefined
  return `a cluster was split between two attestations on ${formatTime(at)}. Some members may hold evidence that can slash the pool`
}

export function findChainSplit({ incidents, now }: NewsFacts): Case | false {
  const { length: epochs } = incidents?.chainSplitsAt.filter((at) => now - at <= CHAIN_SPLIT_MS) ?? []
  return (
    epochs > 1 &&
    `in ${epochs} recent epochs, the beacon node was on a different chain from many members, or from your other beacon nodes`
  )
}

export function findMissedDuties({ incidents }: NewsFacts): Case | undefined {
  const isPoor = ({ included, missed }: Inclusion): boolean =>
    missed >= MIN_MISSED_DUTIES && missed > MAX_MISSED_FRACTION * (included + missed)
  if (!incidents?.inclusion.every(isPoor)) return undefined

  const [{ included, missed }] = incidents.inclusion
  return `${missed} of the last hour’s ${included + missed} duties are not on chain`
}
