// Finds the nodes that are not ready for a fork. One schedule is enough to warn, because the others may all be out of
// date. But a schedule can also be false, so a warning stops nothing, and names its source.

import type { Milliseconds } from '#common/ids.ts'
import { formatTime } from '#common/text.ts'
import { type ForkTimes, lacksForkAt } from '#ethereum/execution/fork-times.ts'
import {
  BLOB_FORK_NAME,
  getForkTime,
  KNOWN_FORKS,
  listAllForks,
  listVersionedForks,
  type NodeForks,
  type ScheduledFork,
} from '#ethereum/spec/forks.ts'
import { getEpochAt, type SlotSchedule } from '#ethereum/spec/slots.ts'
import { isDraftFork } from '#ethereum/spec/unreadable.ts'
import type { NamedSchedule } from './schedules.ts'

/** Execution clients have no time for these forks. One that has no blocks yet may name a later fork as its next. */
const UNTIMED_FORKS: readonly string[] = ['altair', 'bellatrix']

/** A fork that a node lacks. */
export type MissingFork = {
  /** Its name, or its version if only peers have announced it. */
  readonly name: string
  readonly at: Milliseconds
  /** When the node would fork instead, if that is earlier. It leaves the chain then. */
  readonly ownAt?: Milliseconds
  /** Who has the fork: a beacon node, or other members. */
  readonly source: { readonly node: string } | { readonly members: number; readonly poolId: number }
}

export type OutdatedNode = MissingFork & {
  readonly kind: 'beacon node' | 'execution client'
  /** Its URL without secrets. */
  readonly node: string
}

/** An execution client's forks, with its URL without secrets. `times` is undefined if the client has not given them. */
export type ClientForks = { readonly name: string; readonly times: ForkTimes | undefined }

type ListOutdatedNodesParameters = {
  readonly schedules: readonly NamedSchedule[]
  readonly clients: readonly ClientForks[]
  readonly spec: SlotSchedule
  /** Unix milliseconds. */
  readonly now: number
}

/** Compares each beacon node and execution client with the schedules of all beacon nodes. */
export function listOutdatedNodes({
  schedules,
  clients,
  spec,
  now,
}: ListOutdatedNodesParameters): readonly OutdatedNode[] {
  const outdated: OutdatedNode[] = []

  for (const schedule of schedules) {
    const fork = findMissingBeaconFork(schedule, schedules, spec, now)
    if (fork !== undefined) outdated.push({ ...fork, kind: 'beacon node', node: schedule.name })
  }

  for (const client of clients) {
    const fork = findMissingClientFork(client.times, schedules, spec)
    if (fork !== undefined) outdated.push({ ...fork, kind: 'execution client', node: client.name })
  }

  return outdated
}

/** Returns the earliest fork of any schedule that `isMissing`. */
function findEarliest(
  schedules: readonly NamedSchedule[],
  spec: SlotSchedule,
  isMissing: (fork: ScheduledFork) => boolean,
): MissingFork | undefined {
  return schedules
    .flatMap((schedule) =>
      listAllForks(schedule)
        .filter(isMissing)
        .map(({ name, epoch }) => ({ name, at: getForkTime(spec, epoch), source: { node: schedule.name } })),
    )
    .toSorted((a, b) => a.at - b.at)[0]
}

/**
 * Returns the first fork of the schedules that a beacon node lacks, or has in another epoch.
 * @param now Unix milliseconds
 */
export function findMissingBeaconFork(
  own: NodeForks,
  schedules: readonly NamedSchedule[],
  spec: SlotSchedule,
  now: number,
): MissingFork | undefined {
  const forks = listVersionedForks(own.forks)
  // A spec may leave out the forks before the current one.
  const since = forks.findLast(({ epoch }) => epoch <= getEpochAt(spec, now))?.epoch ?? 0

  const has = ({ name, epoch }: ScheduledFork): boolean =>
    name === BLOB_FORK_NAME
      ? (own.blobEpochs?.includes(epoch) ?? true)
      : forks.some((fork) => fork.name === name && fork.epoch === epoch)
  return findEarliest(schedules, spec, (fork) => fork.epoch > since && !has(fork))
}

/** Returns the first fork of the schedules at whose time an execution client has none. */
export function findMissingClientFork(
  own: ForkTimes | undefined,
  schedules: readonly NamedSchedule[],
  spec: SlotSchedule,
): MissingFork | undefined {
  // An unknown fork may change only the beacon chain.
  const isTimed = (name: string): boolean =>
    !UNTIMED_FORKS.includes(name) && (name.toUpperCase() in KNOWN_FORKS || isDraftFork(name) || name === BLOB_FORK_NAME)
  // A client gives the time 0 for a fork at genesis.
  const isMissing = ({ name, epoch }: ScheduledFork): boolean =>
    own !== undefined && epoch > 0 && isTimed(name) && lacksForkAt(own, Math.floor(getForkTime(spec, epoch) / 1_000))
  return findEarliest(schedules, spec, isMissing)
}

/** Returns what is wrong with a node that lacks a fork, without the node's name, and the remedy. */
export function describeMissingFork({ name, at, ownAt, source }: MissingFork): { found: string; advice: string } {
  const lacks = `lacks the ${name} fork of ${formatTime(at)}`
  if ('node' in source)
    return {
      found: `${lacks}, which the beacon node ${source.node} has scheduled`,
      advice: `update this node to its latest release. If it has that already, update ${source.node} or check its configuration`,
    }

  const instead = ownAt === undefined ? '' : `. It still has the date ${formatTime(ownAt)}`
  return {
    found: `${lacks}, which ${source.members} other members of pool ${source.poolId} have announced${instead}`,
    advice: 'update your beacon nodes and execution clients to their latest releases',
  }
}

/** Returns the case of the finding NODE_OUTDATED for a node. */
export function describeOutdatedNode(outdated: OutdatedNode): { cause: string; advice: string } {
  const { found, advice } = describeMissingFork(outdated)
  return { cause: `the ${outdated.kind} ${outdated.node} ${found}`, advice }
}

/** Returns when the first of these nodes leaves the chain. Undefined if there is none. */
export const findUpdateDeadline = (nodes: readonly OutdatedNode[]): Milliseconds | undefined =>
  nodes.map(({ at, ownAt }) => ownAt ?? at).toSorted((a, b) => a - b)[0]
