// The findings about this operator's clusters and their duties. Each finder names all its pools in few cases, so that
// one outage is one finding, however many seats the operator has.

import { MISSED_DUTY_REASONS } from '#client/operator/missed-duties.ts'
import type { ClusterSummary } from '#client/operator/status.ts'
import { formatIds } from '#common/text.ts'
import { getSlotAt } from '#ethereum/spec/slots.ts'
import { listSilentOthers } from '../../status/clusters.ts'
import type { Inclusion } from '../../status/incidents.ts'
import type { Facts, PoolFacts } from '../facts.ts'
import { findStalled } from './machine.ts'
import { type Case, NOTHING, namePools, type Row } from './row.ts'

/** A lost block is a warning for at most this many epochs: about three and a half hours on mainnet. */
export const LOST_BLOCK_EPOCHS = 32
/** A seat is absent if it has missed this many of its pool's latest attestations. A restart costs up to two. */
const ABSENCE = { missed: 3, of: 8 }
/** A pool has stopped if it has signed none of this many attestations in a row. */
const STOPPED_ATTESTATIONS = 3
const MAX_MISSED_FRACTION = 0.1
/** One seat attests about nine times an hour, so a single miss already exceeds that fraction. */
const MIN_MISSED_DUTIES = 3
const TELL_MEMBERS = 'keep this operator running, and contact the missing producers if you know them'

export const CLUSTER_ROWS = {
  NO_QUORUM: {
    title: 'a pool has lost quorum',
    blame: 'cluster',
    subject: 'cluster',
    stops: NOTHING,
    isCritical: true,
    isAboutSilence: true,
    meaning: 'Too many of a pool’s other members are missing, so its validator cannot sign.',
    advice: TELL_MEMBERS,
    find: ({ pools }) =>
      findSilentMembers(pools, 'no quorum', (names, count) => `${names} ${count === 1 ? 'has' : 'have'} lost quorum`),
  },
  POOL_STOPPED: {
    title: 'a pool has stopped signing',
    blame: 'unknown',
    subject: 'cluster',
    stops: NOTHING,
    isCritical: true,
    isAboutSilence: true,
    meaning: 'A pool has missed its last three attestations, and missing members alone do not explain why.',
    advice: 'keep this operator running, and see the missed duties in "openpools status --verbose"',
    find: ({ pools }) => findStoppedPools(pools),
  },
  CUT_OFF: {
    title: 'this operator may be cut off',
    blame: 'unknown',
    subject: 'cluster',
    stops: NOTHING,
    isAboutSilence: true,
    meaning:
      'This operator has not heard from any other member of its pools, or a pool attested without this operator receiving its signatures.',
    advice:
      'check this machine’s connection and clock. A block explorer shows whether the validators are still attesting',
    find: ({ pools }) => findCutOff(pools),
  },
  NO_AGREEMENT: {
    title: 'a cluster is not reaching consensus',
    blame: 'unknown',
    subject: 'cluster',
    stops: NOTHING,
    meaning: 'A quorum of a pool’s members is online, but did not sign the latest attestation.',
    advice: 'if this persists, see the missed duties in "openpools status --verbose"',
    find: ({ pools }) => findDisagreement(pools),
  },
  NO_SPARE_MEMBER: {
    title: 'a pool has no member to spare',
    blame: 'cluster',
    subject: 'cluster',
    stops: NOTHING,
    isAboutSilence: true,
    meaning: 'A pool is signing, but would lose quorum if one more member went missing.',
    advice: TELL_MEMBERS,
    find: ({ pools }) => findSilentMembers(pools, 'no spare', (names) => `one more missing member would stop ${names}`),
  },
  SEAT_ABSENT: {
    title: 'this operator is missing attestations',
    blame: 'unknown',
    subject: 'duties',
    stops: NOTHING,
    meaning: 'One of this operator’s producers keeps missing attestations, although enough other members are online.',
    advice: 'see the missed duties in "openpools status --verbose". They reduce your pay',
    find: (facts) => findAbsentSeats(facts.pools) || findLoneStalls(facts),
  },
  NO_SHARE: {
    title: 'a key share is missing',
    blame: 'unknown',
    subject: 'duties',
    stops: NOTHING,
    meaning: 'A producer has a seat in a pool, but no share of its key.',
    advice:
      'if a backup has the share, stop the operator and run "openpools restore --from …". Otherwise keep the operator running for the next seat',
    find: ({ pools }) => findMissingShares(pools),
  },
  BLOCK_LOST: {
    title: 'a block was lost',
    blame: 'unknown',
    subject: 'cluster',
    stops: NOTHING,
    meaning: `A pool’s block or payload from the last ${LOST_BLOCK_EPOCHS} epochs is not on chain.`,
    advice: 'see the missed duties in "openpools status --verbose". This warning clears automatically',
    find: ({ pools, spec, now }) =>
      spec && findLostBlocks(pools, getSlotAt(spec, now) - LOST_BLOCK_EPOCHS * spec.slotsPerEpoch),
  },
  DUTIES_MISSED: {
    title: 'many duties were missed',
    blame: 'unknown',
    subject: 'cluster',
    stops: NOTHING,
    meaning: 'More than 10% of the last hour’s duties, and at least three, are not on chain.',
    advice: 'see the missed duties in "openpools status --verbose". This warning clears automatically',
    find: findMissedDuties,
  },
} as const satisfies Readonly<Record<string, Row>>

/** Returns one case for all pools in a state whose other members are silent. `toTitle` gets the pools' names and count. */
function findSilentMembers(
  { clusters }: PoolFacts,
  state: ClusterSummary['state'],
  toTitle: (names: string, count: number) => string,
): Case | undefined {
  const found = clusters.filter((cluster) => cluster.state === state && listSilentOthers(cluster).length > 0)
  if (found.length === 0) return undefined

  const silent = formatIds('producer', found.flatMap(listSilentOthers))
  return {
    title: toTitle(namePools(found), found.length),
    cause: `no message from ${silent} for the latest attestation`,
  }
}

function findCutOff({ clusters }: PoolFacts): Case | false {
  const found = clusters.filter(({ state }) => state === 'cut off')
  const attesting = found.filter(({ recent }) => recent.at(-1)?.isOnChain)
  if (attesting.length > 0)
    return `the latest attestation of ${namePools(attesting)} is on chain, but too few of its signatures reached this operator`
  return (
    found.length > 0 &&
    'it has not heard from any other member, so either they are all down or their messages are not arriving'
  )
}

/** Finds the pools that have stopped for any reason but a missing quorum, which is critical from the first loss on. */
function findStoppedPools({ clusters }: PoolFacts): Case | false {
  const found = clusters.filter(({ state, recent }) => {
    const lost = recent.slice(-STOPPED_ATTESTATIONS).filter(({ isSigned, isOnChain }) => !isSigned && !isOnChain)
    return lost.length === STOPPED_ATTESTATIONS && state !== 'no quorum' && state !== 'unknown'
  })
  return found.length > 0 && `the last ${STOPPED_ATTESTATIONS} attestations of ${namePools(found)} were not signed`
}

function findDisagreement({ clusters }: PoolFacts): Case | false {
  const found = clusters.filter(({ state }) => state === 'no agreement')
  return (
    found.length > 0 &&
    `enough members of ${namePools(found)} were online, but they did not sign the latest attestation`
  )
}

/** Finds the operator's own seats that hold a share, and do not sign although other members do. */
function findAbsentSeats({ clusters, seats }: PoolFacts): Case | false {
  const shareless = listShareless(seats)
  const absent = clusters.flatMap(({ poolId, own, recent, state, silent }) => {
    const countMisses = (id: number): number =>
      recent.slice(-ABSENCE.of).filter(({ isSigned, heard }) => isSigned && !heard.includes(id)).length
    return own
      .filter((id) => countMisses(id) >= ABSENCE.missed || (state === 'lacks own seat' && silent.includes(id)))
      .filter((id) => !shareless.some((seat) => seat.poolId === poolId && seat.producerId === id))
      .map((producerId) => ({ poolId, producerId }))
  })
  return (
    absent.length > 0 && `recent attestations of ${namePools(absent)} lack the signature of ${nameProducers(absent)}`
  )
}

/** Finds the producers that attest nowhere while others of this operator do, unless their clusters explain that. */
function findLoneStalls(facts: Facts): readonly Case[] {
  if (facts.producers.every(({ state }) => state !== 'attesting')) return []

  const stopped = facts.pools.clusters.filter(({ recent }) => recent.at(-1)?.isSigned === false)
  return findStalled(facts).filter(
    ({ isLocal, producerId }) => !isLocal && !stopped.some(({ own }) => own.includes(producerId)),
  )
}

const nameProducers = (seats: readonly { readonly producerId: number }[]): string =>
  formatIds(
    'producer',
    seats.map(({ producerId }) => producerId),
  )

/** A member of the next cluster has no share yet, and needs none. */
const listShareless = (seats: PoolFacts['seats']): PoolFacts['seats'] =>
  seats.filter(
    ({ phase, members, producerId, share }) => phase !== 'key generation' && members.includes(producerId) && !share,
  )

function findMissingShares({ seats }: PoolFacts): Case | false {
  const found = listShareless(seats)
  return (
    found.length > 0 &&
    `${nameProducers(found)} cannot sign for ${namePools(found)}, after a missed ceremony or a lost file`
  )
}

/** Finds the blocks from `oldestSlot` on that are not on the chain, or whose payloads are not. */
function findLostBlocks({ blocks }: PoolFacts, oldestSlot: number): Case | undefined {
  const lost = blocks.filter(({ slot, included }) => included === false && slot >= oldestSlot)
  const [last] = lost.toSorted((a, b) => b.slot - a.slot)
  if (last === undefined) return undefined

  // If one of the operator's own seats has failed, its other seats see only that a member has.
  const reasons = lost
    .filter(({ slot }) => slot === last.slot)
    .map(({ reason = 'NOT_INCLUDED' }) => MISSED_DUTY_REASONS[reason])
  const { short, blame } = reasons.reduce((chosen, reason) => (reason.blame === 'machine' ? reason : chosen))
  const count = new Set(lost.map(({ slot }) => slot)).size
  return {
    title: `${namePools(lost)} recently lost ${count === 1 ? 'a block' : `${count} blocks`}`,
    cause: `the last loss was in slot ${last.slot} (${short})`,
    blame,
  }
}

function findMissedDuties({ incidents }: Facts): Case | undefined {
  const isPoor = ({ included, missed }: Inclusion): boolean =>
    missed >= MIN_MISSED_DUTIES && missed > MAX_MISSED_FRACTION * (included + missed)
  if (!incidents?.inclusion.every(isPoor)) return undefined

  const [{ included, missed }] = incidents.inclusion
  return `${missed} of the last hour’s ${included + missed} duties are not on chain`
}
