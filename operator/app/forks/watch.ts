import type { ForkOutlook } from '#client/operator/status.ts'
import type { Log } from '#common/log.ts'
import { loadSchedule, type Schedule } from '#ethereum/beacon/api/spec.ts'
import { type ForkTimes, readForkTimes } from '#ethereum/execution/fork-times.ts'
import { BeaconError, type BeaconNode, type ChainSpec } from '#ethereum/ports/beacon.ts'
import {
  allowsDeposits,
  chooseSlotChanges,
  findUnknownFork,
  getForkTime,
  getKnownForks,
  listAllForks,
  listForks,
  listVersionedForks,
  type ScheduledFork,
  type UnknownFork,
} from '#ethereum/spec/forks.ts'
import { getEpochAt, getEpochStartTime } from '#ethereum/spec/slots.ts'
import { JsonRpc } from '#rpc/json-rpc.ts'
import { redactUrl } from '#rpc/url.ts'
import { pollEachMinute } from '../poll.ts'
import {
  findMissingBeaconFork,
  findMissingClientFork,
  type NamedSchedule,
  type OutdatedNode,
} from './outdated-nodes.ts'

const TIMEOUT_MS = 10_000

type Source = {
  /** The URLs of the beacon nodes. */
  readonly urls: readonly string[]
  readonly rpcUrls?: readonly string[]
  readonly spec: ChainSpec
  readonly log: Log
}

/**
 * Polls the fork schedules of all beacon nodes, and keeps `spec.slotChanges` up to date. Returns a getter for the next
 * fork that this release does not know. Warns once of each such fork. `listOutdated` compares each beacon node and
 * execution client with the schedules. `mayDeposit` applies `allowsDeposits` to all schedules, and is false until each
 * node has answered or failed once.
 */
export function watchForks({ urls, rpcUrls = [], spec, log }: Source, signal: AbortSignal) {
  const knownForks = getKnownForks(spec.depositChainId)
  let warnedFork = ''
  let mayDeposit = false
  // The last schedule of each node. It is kept while the node is down, so that an outage neither hides a fork nor
  // changes which slot durations most nodes agree on.
  const latest: (Schedule | undefined)[] = urls.map(() => undefined)

  const read = async (): Promise<UnknownFork | undefined> => {
    const requests = urls.map(async (url, index) => {
      const schedule = await loadSchedule({ url, timeoutMs: TIMEOUT_MS })
      // A node that is starting up may serve an empty spec, which must not erase a fork that it has named before.
      if (listForks(schedule.forks).length === 0)
        throw new BeaconError('MALFORMED', `the spec of the beacon node ${redactUrl(url)} names no fork`)
      latest[index] = schedule
    })
    // If all nodes have failed, rethrow the first one's error.
    if ((await Promise.allSettled(requests)).every(({ status }) => status === 'rejected')) await requests[0]

    mayDeposit = allowsDeposits(
      latest.map((schedule) => schedule?.forks ?? {}),
      knownForks,
    )
    applySlotChanges({ spec, log }, latest)

    // Warn if any node schedules an unknown fork, because the other nodes may not have been updated yet.
    const [fork] = urls
      .flatMap((url, index) => {
        const found = findUnknownFork({ ...spec, values: latest[index]?.forks ?? {} }, knownForks)
        return found === undefined ? [] : [{ ...found, node: redactUrl(url) }]
      })
      .toSorted((a, b) => a.at - b.at)

    if (fork !== undefined && fork.name !== warnedFork) {
      warnedFork = fork.name
      log.warn('install a newer release before this fork', {
        fork: fork.name,
        at: new Date(fork.at).toISOString(),
        node: fork.node,
      })
    }

    return fork
  }

  /** Returns a node's schedule, unless it is on another chain. Its health reports that, and its forks mean nothing here. */
  const getSchedule = (index: number): NamedSchedule | undefined => {
    const schedule = latest[index]
    const ownVersion = (spec.values.GENESIS_FORK_VERSION ?? spec.genesisForkVersion).toLowerCase()
    const isSameChain = (schedule?.forks.GENESIS_FORK_VERSION?.toLowerCase() ?? ownVersion) === ownVersion
    return schedule && isSameChain ? { ...schedule, name: redactUrl(urls[index] ?? '') } : undefined
  }

  const listSchedules = (): readonly NamedSchedule[] => urls.flatMap((_, index) => getSchedule(index) ?? [])
  const clientTimes: (ForkTimes | undefined)[] = []

  const readClient = async (url: string, index: number): Promise<void> => {
    clientTimes[index] = await readForkTimes(new JsonRpc(url), signal, clientTimes[index])
  }

  pollEachMinute(
    { what: 'the execution clients’ forks', read: () => Promise.all(rpcUrls.map(readClient)), log },
    signal,
  )

  const listOutdated = (): readonly OutdatedNode[] => {
    const schedules = listSchedules()
    const beacon = schedules.flatMap((own): OutdatedNode | [] => {
      const fork = findMissingBeaconFork(own, schedules, spec, Date.now())
      return fork ? { ...fork, kind: 'beacon node', node: own.name } : []
    })
    const execution = rpcUrls.flatMap((url, index): OutdatedNode | [] => {
      const fork = findMissingClientFork(clientTimes[index], schedules, spec)
      return fork ? { ...fork, kind: 'execution client', node: redactUrl(url) } : []
    })
    return [...beacon, ...execution]
  }

  return {
    unknownFork: pollEachMinute({ what: 'the fork schedule', read, log }, signal),
    listSchedules,
    getFirstSchedule: () => getSchedule(0),
    listOutdated,
    mayDeposit: () => mayDeposit,
  }
}

/**
 * Returns the current fork by the schedule that the operator signs with, and the next one in any schedule. Undefined
 * before a schedule has been read.
 * @param now Unix milliseconds
 */
export function getForkOutlook(
  schedules: readonly NamedSchedule[],
  beacon: Pick<BeaconNode, 'spec' | 'getForkAt'>,
  now: number,
): ForkOutlook | undefined {
  const epoch = getEpochAt(beacon.spec, Math.max(now, beacon.spec.genesisTimeMs))
  const active = schedules.flatMap(({ forks }) => listVersionedForks(forks).findLast((f) => f.epoch <= epoch) ?? [])
  const current = active.find(({ version }) => version === beacon.getForkAt(epoch).version) ?? active[0]
  const [next] = schedules
    .flatMap(listAllForks)
    .filter((fork) => fork.epoch > epoch)
    .toSorted((a, b) => a.epoch - b.epoch)

  const withTime = ({ name, epoch }: ScheduledFork) => ({ name, epoch, at: getForkTime(beacon.spec, epoch) })
  return current && { current: withTime(current), next: next ? withTime(next) : null }
}

function applySlotChanges(
  { spec, log }: Pick<Source, 'spec' | 'log'>,
  schedules: readonly (Schedule | undefined)[],
): void {
  const current = spec.slotChanges ?? []
  // A node that has not responded yet sides with the first node, which votes for no change until it responds. So a missed
  // poll neither lets a fallback move the clock, nor outvotes a healthy first node.
  const defaultVote = schedules[0]?.slotChanges ?? current
  const agreed = chooseSlotChanges(schedules.map((schedule) => schedule?.slotChanges ?? defaultVote))
  if (JSON.stringify(agreed) === JSON.stringify(current)) return
  spec.slotChanges = agreed

  const changes = agreed.map(
    ({ epoch, slotMs }) => `${slotMs} ms from epoch ${epoch}, ${new Date(getEpochStartTime(spec, epoch)).toJSON()}`,
  )
  log.info('the beacon nodes’ slot schedule has changed', { changes })
}
