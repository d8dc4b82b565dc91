// The findings about clusters and peers.

import { getSlotAt } from '#ethereum/spec/slots.ts'
import { hasEndpoint, tryParsePeerAddress } from '#operator/adapters/p2p/identity.ts'
import { findMissedDuties } from '../bad-news.ts'
import { type Facts, listOthers } from '../facts.ts'
import {
  type Case,
  findAbsentSeats,
  findCutOff,
  findDisagreement,
  findLostBlocks,
  findMissingShares,
  findSilentMembers,
  findStoppedPools,
  LOST_BLOCK_EPOCHS,
} from '../pool-findings.ts'
import { findStalled } from './machine.ts'
import { CHECK_INS, MAX_LISTED, NOTHING, type Row } from './row.ts'

/** For this long it is normal to have no relay or peer, for example after a start or a change of address. */
const CONNECT_MS = 30_000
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
  SEEKING_RELAY: {
    title: 'no relay yet',
    blame: 'unknown',
    subject: 'peers',
    stops: CHECK_INS,
    isUnproven: true,
    meaning: 'The operator has no open port, and has been without a relay for less than 30 seconds.',
    advice: 'wait a moment',
    find: ({ isolation }) =>
      isolation?.needsRelay && isolation.ms < CONNECT_MS && 'the operator is looking for a relay',
  },
  SEEKING_PEERS: {
    title: 'no peers yet',
    blame: 'unknown',
    subject: 'peers',
    stops: ['check-ins'],
    isUnproven: true,
    meaning: 'The operator has an open port, and has been without a connection for less than 30 seconds.',
    advice: 'wait a moment',
    find: ({ isolation }) =>
      isolation?.needsRelay === false && isolation.ms < CONNECT_MS && 'the operator is looking for peers',
  },
  NO_RELAY: {
    title: 'this operator has no relay',
    blame: 'unknown',
    subject: 'peers',
    stops: CHECK_INS,
    meaning: 'This operator has no open port, and no other operator is relaying for it.',
    advice: 'if this machine has IPv4 internet access, contact those producers, or open a port and set --address',
    find: (facts) => facts.isolation?.needsRelay && describeIsolation(facts, 'no member can reach this operator'),
  },
  NO_PEERS: {
    title: 'this operator has no peers',
    blame: 'unknown',
    subject: 'peers',
    stops: CHECK_INS,
    meaning: 'The network has other operators, but none is connected.',
    advice: 'check the firewall, and that this machine has IPv4 internet access',
    find: (facts) =>
      facts.isolation?.needsRelay === false && describeIsolation(facts, 'no other operator is connected'),
  },
} as const satisfies Readonly<Record<string, Row>>

/** Finds the producers that attest nowhere while others of this operator do, unless their clusters explain that. */
function findLoneStalls(facts: Facts): readonly Case[] {
  if (facts.producers.every(({ state }) => state !== 'attesting')) return []

  const stopped = facts.pools.clusters.filter(({ recent }) => recent.at(-1)?.isSigned === false)
  return findStalled(facts).filter(
    ({ isLocal, producerId }) => !isLocal && !stopped.some(({ own }) => own.includes(producerId)),
  )
}

function describeIsolation(facts: Facts, problem: string): Case | undefined {
  const { isolation } = facts
  if (isolation === undefined || isolation.ms < CONNECT_MS) return undefined
  if (!isolation.hasIpv4)
    return {
      cause: `${problem}, and this machine has no IPv4 address`,
      advice: 'give this machine IPv4 access, which operators require',
    }

  const silent = listOthers(facts).flatMap((producer) =>
    tryParsePeerAddress(producer)
      .filter(hasEndpoint)
      .map(({ address }) => `producer ${producer.id} at ${String(address).split('/p2p/')[0]}`),
  )
  if (silent.length === 0) return `${problem}, and no other known producer has an open port`

  // A full relay hangs up, which looks the same from here.
  const relays = `${silent.slice(0, MAX_LISTED).join(', ')}${silent.length > MAX_LISTED ? ' and others' : ''}`
  return `${problem}, and all known relays are unreachable or full: ${relays}`
}
