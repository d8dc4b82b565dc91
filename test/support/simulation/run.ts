import { computeThreshold } from '#client/rules/cluster.ts'
import type { PoolId, ProducerId } from '#common/ids.ts'
import type { View } from './chain.ts'
import { SimChain } from './chain.ts'
import type { SimCrypto, SimPoolKeys } from './crypto.ts'
import { createHashCrypto } from './crypto.ts'
import { InvariantChecker } from './invariants.ts'
import { SimNetwork } from './network.ts'
import { drawPlan, SLOT_MS, SLOTS_PER_EPOCH, type StormLength } from './plan.ts'
import type { SimContext } from './process.ts'
import { startProcess } from './process.ts'
import { Random } from './random.ts'
import { Scheduler } from './scheduler.ts'
import { createDisk, cutPower } from './signer.ts'

export type RunOptions = {
  readonly seed: number
  readonly size: number
  readonly crypto?: SimCrypto
  /** Overrides the quorum, to show that the invariants notice a wrong one. */
  readonly quorum?: number
  readonly storm?: StormLength
  readonly trace?: (line: string) => void
  readonly getProtocol?: SimContext['getProtocol']
}

/** Runs one cluster through the schedule that the seed decides. Returns the violated invariants. */
export async function runSeed({
  seed,
  size,
  crypto = createHashCrypto(),
  quorum = computeThreshold(size),
  storm = 'short',
  trace,
  getProtocol = () => 1,
}: RunOptions): Promise<readonly string[]> {
  const random = new Random(seed)
  const plan = drawPlan(random.fork(), size, storm)
  const scheduler = new Scheduler(plan.start - 500)
  const { networkConditions, start, healAt } = plan
  const keys = new Map<PoolId, SimPoolKeys>(
    plan.pools.map(({ poolId }) => [poolId, crypto.poolKeys({ name: `${seed}/${poolId}`, size, threshold: quorum })]),
  )
  const invariants = new InvariantChecker(plan)
  const sim: SimContext = {
    plan,
    scheduler,
    random,
    crypto,
    keys,
    quorum,
    invariants,
    trace,
    getProtocol,
    network: new SimNetwork({ scheduler, random: random.fork(), networkConditions, start, healAt, size }),
    chain: new SimChain({ plan, scheduler, random: random.fork() }),
  }
  trace?.(JSON.stringify({ ...plan, faults: [...plan.faults] }))

  const kills = Array.from({ length: size }, (_, i) => startMember(sim, (i + 1) as ProducerId)).flat()

  try {
    await scheduler.run(plan.end, () => invariants.isDone())
  } catch (failure) {
    invariants.addViolation('crash', failure instanceof Error ? (failure.stack ?? failure.message) : String(failure))
  }

  for (const kill of kills) kill()

  const isValidSignature = (validator: number, root: string, signature: string): boolean => {
    const pool = plan.pools.find(({ validatorIndex }) => validatorIndex === validator)
    const publicKey = pool && keys.get(pool.poolId)?.publicKey
    const { verify } = crypto.scheme
    return (
      publicKey !== undefined &&
      verify(publicKey, root as Parameters<typeof verify>[1], signature as Parameters<typeof verify>[2])
    )
  }

  invariants.conclude({ published: sim.chain.published, isValidSignature })
  return invariants.violations
}

function startMember(sim: SimContext, producer: ProducerId): readonly (() => void)[] {
  const { plan, random, chain } = sim
  const fault = plan.faults.get(producer)
  if (fault === 'silent') return []

  const view = chain.addView(producer)
  if (fault === 'doppelgangers') return startDoppelgangers(sim, producer, view)
  if (fault === 'amnesiac') return [startAmnesiac(sim, producer, view)]
  if (fault === 'blackout') return [startBlackout(sim, producer, view)]
  if (fault !== undefined) return [startProcess(sim, { producer, view, fault, disk: createDisk() })]
  return [startHonest(sim, { producer, view, crashes: random.chance(0.3) })]
}

/** A faulty member as two processes with one identity, each talking to its own part of the cluster. */
function startDoppelgangers(sim: SimContext, producer: ProducerId, view: View): readonly (() => void)[] {
  const { random, chain, plan } = sim
  const others = random.shuffle(Array.from({ length: plan.size }, (_, i) => i + 1))
  const first = new Set(others.slice(0, random.int(1, plan.size - 1)))
  const both = random.chance(0.3)
  const doppelganger = { producer, fault: 'doppelgangers', disk: createDisk() } as const
  return [
    startProcess(sim, { ...doppelganger, view, reaches: (to) => first.has(to) }),
    startProcess(sim, {
      ...doppelganger,
      view: chain.addView(producer + plan.size),
      reaches: (to) => both || !first.has(to),
    }),
  ]
}

/**
 * A faulty member that restarts again and again without any records. Its clock may be up to an epoch behind, like that
 * of a machine that was restored from an old snapshot.
 */
function startAmnesiac(sim: SimContext, producer: ProducerId, view: View): () => void {
  const { scheduler, random, plan } = sim
  let kill: () => void = () => {}

  const restart = (): void => {
    kill()

    const clockBehindMs = random.chance(0.5) ? 0 : random.int(0, SLOTS_PER_EPOCH * SLOT_MS)
    kill = startProcess(sim, { producer, view, fault: 'amnesiac', disk: createDisk(), clockBehindMs })
    if (scheduler.now < plan.healAt) scheduler.at(scheduler.now + random.int(50, 1_500), restart)
  }

  restart()
  return () => kill()
}

/**
 * A member that follows the protocol on a machine that often loses power, and each time a part of its unsynced records.
 */
function startBlackout(sim: SimContext, producer: ProducerId, view: View): () => void {
  const { scheduler, random, plan } = sim
  const disk = createDisk()
  let kill: () => void = () => {}

  const restart = (): void => {
    kill()
    cutPower(disk, (unsynced) => random.int(0, unsynced))
    kill = startProcess(sim, { producer, view, fault: 'blackout', disk })
    if (scheduler.now < plan.healAt) scheduler.at(scheduler.now + random.int(50, 12_000), restart)
  }

  restart()
  return () => kill()
}

/** An honest member, with its planned restarts: memory is lost, what is on disk stays. */
function startHonest(
  sim: SimContext,
  { producer, view, crashes }: { readonly producer: ProducerId; readonly view: View; readonly crashes: boolean },
): () => void {
  const { plan, scheduler, random } = sim
  const disk = createDisk()
  let kill: (() => void) | undefined

  const start = (): void => {
    const crashChance = crashes ? 0.02 : 0
    const backAt = Math.min(scheduler.now + random.int(1, 2_000), plan.healAt)
    kill ??= startProcess(sim, {
      producer,
      view,
      disk,
      fault: undefined,
      crashChance,
      onCrash: () => reviveAt(backAt),
    })
  }

  const reviveAt = (time: number): void => {
    kill = undefined
    scheduler.at(Math.max(time, scheduler.now + 1), start)
  }

  for (const { at, backAt } of plan.restarts.filter((restart) => restart.producer === producer)) {
    scheduler.at(at, () => {
      kill?.()
      reviveAt(backAt)
    })
  }

  scheduler.at(plan.start - random.int(1, 200), start)
  return () => kill?.()
}
