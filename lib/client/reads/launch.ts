// What a new network waits for until its first validator exists. `openpools status` and the web page show the same text.

import { formatEth } from '#common/amounts.ts'
import { formatRoughDuration } from '#common/text.ts'
import type { BlockView } from '../network.ts'
import { splitIntoPages } from '../rules/network-state.ts'
import { CLUSTER_STAGES, decodeStage, type PoolStage } from '../rules/stages.ts'
import { IDS_PER_CALL, listAllIds, paginateIds, unpackPool } from './pool-lifecycle.ts'
import { stripPeerId } from './producers.ts'

/** The next step of the pool that is furthest on its way to a validator. `request` if there is no such pool. */
type LaunchStep = 'request' | 'draw' | 'keyGeneration' | 'deposit' | 'entryQueue'

/** A network without a validator. Amounts are in wei, times in seconds since 1970. */
export type Launch = {
  readonly step: LaunchStep
  /** The ETH that a new pool can take, bonds included, and how much it needs. */
  readonly freeEther: bigint
  readonly minPoolSize: bigint
  /**
   * The producers that have not left. Only the oldest ones, if those are enough for a launch. Empty in the step
   * `entryQueue`, which needs none of them.
   */
  readonly producers: readonly {
    /** When a draw can select the producer. `until` is in the past unless it has checked in recently. */
    readonly eligible: { readonly from: number; readonly until: number }
    readonly hasOpenPort: boolean
  }[]
}

/** The missing ETH is rounded up to 0.01 ETH, so that staking the amount that is shown is enough. */
const ROUNDING_STEP = 10n ** 16n

const STEP_TEXTS: Readonly<Record<LaunchStep, string>> = {
  request: 'an operator has to request the first pool',
  draw: 'the first cluster is being drawn',
  keyGeneration: 'the first cluster is generating its key',
  deposit: 'the first cluster is sending its deposit',
  entryQueue: 'the first deposit is in Ethereum’s entry queue',
}

/**
 * Says what a network waits for, such as "5 of 7 producers have checked in; 12 ETH more are needed".
 * @param minProducers The eligible producers that the draw for a new pool must find.
 * @param time Seconds since 1970.
 */
export function describeLaunch(launch: Launch, minProducers: number, time: number): string {
  const { step, producers } = launch
  if (step === 'entryQueue') return STEP_TEXTS[step]

  const missing = step === 'request' ? listMissingForRequest(launch, minProducers, time) : []
  return [
    ...(missing.length > 0 ? missing : [STEP_TEXTS[step]]),
    // Operators without an open port reach each other only through one that has.
    ...(producers.some(({ hasOpenPort }) => hasOpenPort) ? [] : ['no one has an open port']),
  ].join('; ')
}

function listMissingForRequest(
  { producers, freeEther, minPoolSize }: Launch,
  minProducers: number,
  time: number,
): readonly string[] {
  const missing: string[] = []
  const checkedIn = producers.filter(({ eligible }) => time < eligible.until)
  const drawableAt = checkedIn.map(({ eligible }) => eligible.from).sort((a, b) => a - b)[minProducers - 1]

  if (drawableAt === undefined) {
    const registered = producers.length > checkedIn.length ? ` (${producers.length} registered)` : ''
    missing.push(`${checkedIn.length} of ${minProducers} producers have checked in${registered}`)
  } else if (drawableAt > time) {
    missing.push(`the first draw is possible in ${formatRoughDuration(drawableAt - time)}`)
  }

  if (freeEther < minPoolSize) {
    const rounded = ((minPoolSize - freeEther + ROUNDING_STEP - 1n) / ROUNDING_STEP) * ROUNDING_STEP
    missing.push(`${formatEth(rounded)} more is needed`)
  }

  return missing
}

/** The operator's reader returns several values as a plain object, so results must be accessed by name. */
type Reader = Pick<BlockView, 'read'>

/** The stages of a pool whose validator the contracts have not seen. */
const STAGES_WITHOUT_VALIDATOR: readonly PoolStage[] = ['requested', 'expired', 'deposited']

/**
 * Reads how far a network is on its way to a first validator. Returns undefined once it has had one, or is wound down,
 * and neither is ever undone. The contracts learn of a validator when it leaves the entry queue, some epochs before its
 * first duty.
 * @param minProducers As for `describeLaunch`, and so is `time`.
 * @throws ClientError NO_ANSWER if the node returns counts that no deployment can have.
 * @throws Like `read`.
 */
export async function getLaunch({ read }: Reader, minProducers: number, time: number): Promise<Launch | undefined> {
  const { producerId: lastProducerId, poolId: lastPoolId } = await read('views', 'lastIds')
  const step = await getStep({ read }, lastPoolId)
  if (step === undefined || (await read('stakingPool', 'isWoundDown'))) return undefined

  const [freeEther, minPoolSize, producers] = await Promise.all([
    read('stakingPool', 'freeEther'),
    read('stakingPool', 'minPoolSize'),
    step === 'entryQueue' ? [] : readEnoughProducers({ read }, { lastProducerId, minProducers, time }),
  ])
  return { step, freeEther, minPoolSize, producers }
}

/**
 * Reads the oldest producers, and all others only if the oldest ones are not enough for a launch. Operators repeat this
 * every minute, and thousands of producers may have registered before the first deposit.
 */
async function readEnoughProducers(
  { read }: Reader,
  { lastProducerId, minProducers, time }: { lastProducerId: bigint; minProducers: number; time: number },
): Promise<Launch['producers']> {
  const readProducers = async (ids: readonly number[]): Promise<Launch['producers']> =>
    (await Promise.all(splitIntoPages(ids, IDS_PER_CALL).map((page) => read('views', 'producers', page))))
      .flat()
      .filter(({ bondUnlocksAt }) => bondUnlocksAt === 0n)
      .map(({ eligibleFrom, eligibleUntil, peerAddress }) => ({
        eligible: { from: Number(eligibleFrom), until: Number(eligibleUntil) },
        hasOpenPort: stripPeerId(peerAddress) !== '',
      }))
  const ids = listAllIds(lastProducerId)
  const oldest = await readProducers(ids.slice(0, 2 * minProducers))
  const drawable = oldest.filter(({ eligible }) => eligible.from <= time && time < eligible.until)
  if (drawable.length >= minProducers && oldest.some(({ hasOpenPort }) => hasOpenPort)) return oldest
  return [...oldest, ...(await readProducers(ids.slice(2 * minProducers)))]
}

/** Returns undefined at the first pool that has had a validator, so that a large network costs one call. */
async function getStep({ read }: Reader, lastPoolId: bigint): Promise<LaunchStep | undefined> {
  const pools = []

  for (const [firstId = 1, ...otherIds] of paginateIds(lastPoolId, IDS_PER_CALL)) {
    const words = await read('pools', 'pools', firstId, otherIds.length + 1)
    const page = [...words].map((word, index) => unpackPool(word, firstId + index))
    if (page.some(({ stage }) => !STAGES_WITHOUT_VALIDATOR.includes(stage))) return undefined
    pools.push(...page)
  }

  if (pools.some(({ stage }) => stage === 'deposited')) return 'entryQueue'

  const requested = pools.find(({ stage }) => stage === 'requested')
  if (requested === undefined) return 'request'

  const clusterStage = decodeStage(CLUSTER_STAGES, (await read('clusters', 'cluster', requested.id)).stage)
  if (clusterStage === 'drawing') return 'draw'
  return clusterStage === 'ceremony' ? 'keyGeneration' : 'deposit'
}
