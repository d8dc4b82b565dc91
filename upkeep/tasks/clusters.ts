import type { Epoch } from '../../client/ids.ts'
import { toEpoch } from '../../ethereum/core/parse.ts'
import type { NetworkState, Pool } from '../core/network.ts'
import type { Parameters } from '../core/ports/chain.ts'
import { callTask, type Moment, proven, read, sendBatch, sendProven, type Task, type Work } from '../task.ts'

type Rules = Pick<Parameters, 'rotationPeriod' | 'replaceWait' | 'ceremonyDeadline'>

/** `Clusters.oldestRequest` while no draw is open. */
const NONE_OPEN = 2n ** 256n - 1n
/** The most places of the producers' list that one call of `draw` looks at. The next goes on. */
const DRAWN_PLACES = 128

/**
 * Returns what may be due for clusters: requests, draws, and the end of ceremonies that came to
 * nothing.
 */
export function clusterTasks({ network, epoch }: Moment, rules: Rules): readonly Task[] {
  const ofPools = [...network.pools.values()].filter(({ isClosed, isEnding }) => !isClosed && !isEnding)
  return [
    callTask('clusters', 'requestPool'),
    callTask('producers', 'dropPlaces', 64n),
    { id: 'draw', isSlow: true, run: draw },
    ...ofPools.flatMap((pool) => [...leavers(pool, network), ...ceremonyTasks(pool, epoch, rules)]),
  ]
}

function leavers({ id, members, replacement }: Pool, { producers }: NetworkState): readonly Task[] {
  const isNamed = (place: number): boolean => replacement.out.some((each) => each === place)
  const left = members.filter((member, at) => producers.get(member)?.leaving !== undefined && !isNamed(at + 1))
  return [...new Set(left)].map((member) => callTask('clusters', 'nameLeaver', id, member))
}

function ceremonyTasks(pool: Pool, epoch: Epoch, { ceremonyDeadline, ...rules }: Rules): readonly Task[] {
  const { id, ceremony } = pool
  if (ceremony === undefined) return isDrawDue(pool, epoch, rules) ? [callTask('clusters', 'requestDraw', id)] : []
  if (ceremony.attempt === 0) return epoch > ceremony.since + 2 * ceremonyDeadline ? [callTask('keyGeneration', 'failDkg', id)] : []
  const { retryFrom } = pool.replacement
  return [
    ...(epoch > ceremony.since + 2 * ceremonyDeadline ? [callTask('rotations', 'failRotation', id)] : []),
    // The key could not rotate for a whole period: the pool gives its ETH back.
    ...(retryFrom > 0 && epoch >= retryFrom + rules.rotationPeriod ? exitingStuck(pool) : []),
  ]
}

function exitingStuck({ id, validatorIndex }: Pool): readonly Task[] {
  if (validatorIndex === undefined) return []
  const name = `exitStuck/${id}`
  const call = { kind: 'stuck', pool: { id, validator: validatorIndex } } as const
  return [{ id: name, isSlow: true, run: (work) => sendProven(work, name, call, work.maxExitFee) }]
}

function isDrawDue({ members, replacement, validatorIndex }: Pool, epoch: Epoch, rules: Omit<Rules, 'ceremonyDeadline'>): boolean {
  const { wholeSince, outSince, retryFrom, out } = replacement
  if (epoch < retryFrom) return false
  // Its key generation has failed. Before that, the pool waits for its first draw.
  if (members.length === 0) return retryFrom > 0
  // Only a proven pool can rotate.
  if (validatorIndex === undefined) return false
  return epoch >= wholeSince + rules.rotationPeriod || (out.length > 0 && epoch >= outSince + rules.replaceWait)
}

/** Proves the seed of the oldest open draw. The call carries out all draws of that seed. */
async function draw(work: Work): Promise<void> {
  if ((await read<bigint>(work, 'clusters', 'oldestRequest')) === NONE_OPEN) return
  const number = await read<bigint>(work, 'clusters', 'nextDraw')
  const seedEpoch = toEpoch(await read<bigint>(work, 'clusters', 'seedEpochOf', number))
  if (work.epoch <= seedEpoch) return
  const callOf = (places: number) => proven(work, { kind: 'draw', seedEpoch, places })
  await sendBatch(work, `draw/${number}/${work.epoch}`, { items: DRAWN_PLACES, callOf })
}
