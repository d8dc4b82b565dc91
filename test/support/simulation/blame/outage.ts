import { computeThreshold } from '#client/rules/cluster.ts'
import { listIds } from '#client/rules/network-state.ts'
import type { ProducerId, ValidatorIndex } from '#common/ids.ts'
import { type Log, silentLog } from '#common/log.ts'
import { toEpoch, toPoolId, toSlot } from '#common/parse.ts'
import { summarizeClusters } from '#operator/app/status/clusters.ts'
import { listTurns } from '#operator/duties/block-offers.ts'
import type { Stage } from '#operator/duties/pipeline.ts'
import type { DutyService } from '#operator/duties/service.ts'
import type { DutyType } from '#operator/duties/types.ts'
import { SimChain } from '../chain.ts'
import { createHashCrypto } from '../crypto.ts'
import { InvariantChecker } from '../invariants.ts'
import { SimNetwork } from '../network.ts'
import { getSlotTime, type Plan, SLOTS_PER_EPOCH, START_SLOT } from '../plan.ts'
import { startProcess } from '../process.ts'
import { Random } from '../random.ts'
import { Scheduler } from '../scheduler.ts'
import { createDisk } from '../signer.ts'
import { recordFailures } from './failures.ts'

/** Members die at the moment when any member but the observer ends this stage of this duty for the first time. */
type Outage = {
  readonly size: number
  readonly type: DutyType
  readonly stage: Stage
  /** How many members die. By default just enough to cost the quorum. */
  readonly dead?: number
}

export const PROPOSAL_SLOT = toSlot(START_SLOT + 3)
/** All kinds of duty are due before the second attestation. */
const ATTESTATION_SLOTS = [START_SLOT + 2, START_SLOT + 10]
/** By then the first attestation has been given up. */
const LAST_SLOT = START_SLOT + 3 + SLOTS_PER_EPOCH
export const MAX_SEEDS = 16

/** Runs a calm cluster through an outage. Returns what a healthy member makes of it. */
export async function runOutage(outage: Outage) {
  // The pool's key decides whether it aggregates, and the seed decides the key.
  for (let seed = 1; seed <= MAX_SEEDS; seed++) {
    const result = await runSeed(outage, seed)
    if (result !== undefined) return result
  }

  throw new Error(`no member has reached the stage ${outage.stage} of the duty ${outage.type}`)
}

async function runSeed({ size, type, stage, dead = size - computeThreshold(size) + 1 }: Outage, seed: number) {
  const pool = planPool(size, type)
  const sim = createCalmCluster(pool, seed)

  // The first leader of the block is among the dead. Member indices equal producer ids here.
  const turns: readonly number[] = listTurns({ pool, slot: PROPOSAL_SLOT })
  const victims = pool.members.filter((id) => turns.indexOf(id) < dead)
  const observer = turns.at(-1) ?? 0
  const kills = new Map<ProducerId, () => void>()
  let hasStruck = false

  const strike: Log['debug'] = (message, data) => {
    if (message !== 'stage done' || data?.stage !== stage || !String(data.duty).endsWith(`/${type}`)) return
    hasStruck = true
    for (const victim of victims) kills.get(victim)?.()
  }

  const tasks = recordFailures()
  const started = Promise.withResolvers<DutyService>()

  for (const producer of pool.members) {
    const hooks =
      producer === observer
        ? { log: { ...silentLog, tasks }, onStart: started.resolve }
        : { log: { ...silentLog, debug: strike } }
    const view = sim.chain.addView(producer)
    kills.set(producer, startProcess(sim, { producer, view, fault: undefined, disk: createDisk(), ...hooks }))
  }

  try {
    await sim.scheduler.run(getSlotTime(Math.max(...ATTESTATION_SLOTS)), () => false)
    if (!hasStruck) return undefined
    await sim.scheduler.run(sim.plan.end, () => false)

    const service = await started.promise
    const context = { ownProducerIds: [observer], slot: LAST_SLOT, slotsPerEpoch: SLOTS_PER_EPOCH }
    const [cluster] = summarizeClusters(service.outlook().seats, context)
    // The simulated chain includes none of the pool's blocks.
    const missed = service.records().filter(({ state, reason }) => state === 'missed' && reason !== 'NOT_INCLUDED')
    return { victims, cluster, missed, failures: [...tasks.failures] }
  } finally {
    for (const kill of kills.values()) kill()
  }
}

/** Returns a pool that can have a duty of this type. */
export const planPool = (size: number, type: DutyType) => ({
  poolId: toPoolId(1),
  validatorIndex: 100 as ValidatorIndex,
  members: listIds<ProducerId>(size),
  attestations: ATTESTATION_SLOTS.map((slot) => ({
    epoch: toEpoch(Math.floor(slot / SLOTS_PER_EPOCH)),
    slot: toSlot(slot),
  })),
  proposals: [PROPOSAL_SLOT],
  isInSyncCommittee: type.startsWith('sync'),
})

export function createCalmCluster(pool: Plan['pools'][number], seed: number) {
  const size = pool.members.length
  const start = getSlotTime(START_SLOT)
  const plan: Plan = {
    size,
    start,
    healAt: start,
    end: getSlotTime(LAST_SLOT),
    requiredFrom: toSlot(START_SLOT),
    networkConditions: { drop: 0, duplicate: 0, maxDelayMs: 10, partitions: 0 },
    beaconFailure: 0,
    pools: [pool],
    faults: new Map(),
    restarts: [],
    reorgAt: start,
    hasSeparatePayloads: true,
  }
  const random = new Random(seed)
  const scheduler = new Scheduler(start)
  const crypto = createHashCrypto()
  const quorum = computeThreshold(size)
  return {
    plan,
    scheduler,
    random,
    crypto,
    quorum,
    keys: new Map([[pool.poolId, crypto.poolKeys({ name: String(seed), size, threshold: quorum })]]),
    invariants: new InvariantChecker(plan),
    network: new SimNetwork({ ...plan, scheduler, random: random.fork() }),
    chain: new SimChain({ plan, scheduler, random: random.fork() }),
    trace: undefined,
    getProtocol: () => 1,
  }
}
