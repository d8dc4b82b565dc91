import type { Log } from '#common/log.ts'
import { type ForkTimes, readForkTimes } from '#ethereum/execution/fork-times.ts'
import type { ChainSpec } from '#ethereum/ports/beacon.ts'
import { allowsDeposits, getKnownForks, hasIzarBegun, type UnknownFork } from '#ethereum/spec/forks.ts'
import { getEpochAt } from '#ethereum/spec/slots.ts'
import { JsonRpc } from '#rpc/json-rpc.ts'
import { redactUrl } from '#rpc/url.ts'
import { pollEachMinute } from '../poll.ts'
import { type ClientForks, listOutdatedNodes, type OutdatedNode } from './outdated-nodes.ts'
import { type NamedSchedule, NodeSchedules } from './schedules.ts'
import { applySlotChanges } from './slot-changes.ts'
import { createUnknownForkWarner, findEarliestUnknownFork } from './unknown-fork.ts'

type WatchForksParameters = {
  /** The URLs of the beacon nodes. */
  readonly urls: readonly string[]
  readonly rpcUrls?: readonly string[]
  readonly spec: ChainSpec
  readonly log: Log
}

type WatchedForks = {
  /** Returns the next fork that this release does not know. */
  readonly unknownFork: () => UnknownFork | undefined
  /** Applies `allowsDeposits` to all schedules. False until the first poll has ended, or if none is of this chain. */
  readonly mayDeposit: () => boolean
  /** Goes by the first beacon node alone, so that no fallback can invent the network's end, or hide it. */
  readonly hasIzarBegun: () => boolean
  /** Returns the schedules of the beacon nodes that are on this chain. */
  readonly listSchedules: () => readonly NamedSchedule[]
  readonly getFirstSchedule: () => NamedSchedule | undefined
  /** Returns the beacon nodes and execution clients that lack a fork of those schedules. */
  readonly listOutdated: () => readonly OutdatedNode[]
}

/** Polls the fork schedules of all nodes until the signal aborts, and keeps `spec.slotChanges` up to date. */
export function watchForks({ urls, rpcUrls = [], spec, log }: WatchForksParameters, signal: AbortSignal): WatchedForks {
  const schedules = new NodeSchedules(urls, spec)
  const listSchedules = () => schedules.getOfOwnChain().filter((schedule) => schedule !== undefined)
  const getFirstSchedule = () => schedules.getOfOwnChain()[0]
  const knownForks = getKnownForks(spec.depositChainId)
  const warnOfUnknownFork = createUnknownForkWarner(log)
  let mayDeposit = false

  const read = async (): Promise<UnknownFork | undefined> => {
    await schedules.read()
    applySlotChanges(spec, schedules.getOfOwnChain(), log)

    // A node on another chain cannot allow deposits. But it can stop them, because a wrong deposit may burn the ETH.
    const all = schedules.getOfAnyChain().filter((schedule) => schedule !== undefined)
    const allForks = all.map(({ forks }) => forks)
    mayDeposit = listSchedules().length > 0 && allowsDeposits(allForks, knownForks)

    const fork = findEarliestUnknownFork(all, spec)
    if (fork !== undefined) warnOfUnknownFork(fork)
    return fork
  }

  const listClients = watchClientForks(rpcUrls, log, signal)
  return {
    unknownFork: pollEachMinute({ what: 'the fork schedule', read, log }, signal),
    mayDeposit: () => mayDeposit,
    hasIzarBegun: () => hasIzarBegun(getFirstSchedule()?.forks ?? {}, getEpochAt(spec, Date.now())),
    listSchedules,
    getFirstSchedule,
    listOutdated: () =>
      listOutdatedNodes({ schedules: listSchedules(), clients: listClients(), spec, now: Date.now() }),
  }
}

/** Polls the fork times of the execution clients. Returns a getter for the last answer of each. */
function watchClientForks(rpcUrls: readonly string[], log: Log, signal: AbortSignal): () => readonly ClientForks[] {
  const times: (ForkTimes | undefined)[] = []

  const readClient = async (url: string, index: number): Promise<void> => {
    times[index] = await readForkTimes(new JsonRpc(url), signal, times[index])
  }

  const read = () => Promise.all(rpcUrls.map(readClient))
  pollEachMinute({ what: 'the execution clients’ forks', read, log }, signal)
  return () => rpcUrls.map((url, index) => ({ name: redactUrl(url), times: times[index] }))
}
