import { silentLog } from '#common/log.ts'
import { listTurns } from '#operator/duties/block-offers.ts'
import type { DutyService } from '#operator/duties/service.ts'
import { DUTY_CODES, type DutyType } from '#operator/duties/types.ts'
import { decodeDutyFrame } from '#operator/protocol/messages/duty.ts'
import { getSlotTime, SLOT_MS } from '../plan.ts'
import { type NodePorts, startProcess } from '../process.ts'
import { createDisk } from '../signer.ts'
import { recordFailures } from './failures.ts'
import { createCalmCluster, MAX_SEEDS, PROPOSAL_SLOT, planPool } from './outage.ts'

/** Members that the quorum needs hold their messages about a duty back until `fraction` of the duty's slot is over. */
type Delay = {
  readonly size: number
  readonly type: DutyType
  readonly fraction: number
  /** How long each beacon node takes to build a block. */
  readonly buildSlots?: number
}

/** Runs a calm cluster with late members. Returns what a healthy member makes of it. */
export async function runDelay(delay: Delay) {
  // The seed decides whether the pool aggregates.
  for (let seed = 1; seed <= MAX_SEEDS; seed++) {
    const result = await runSeed(delay, seed)
    if (result.hasStruck) return result
  }

  throw new Error(`no member has sent a message about the duty ${delay.type}`)
}

async function runSeed({ size, type, fraction, buildSlots = 1 / 12 }: Delay, seed: number) {
  const pool = planPool(size, type)
  const sim = createCalmCluster(pool, seed)
  const { scheduler } = sim
  let hasStruck = false

  const slowDown = (beacon: NodePorts['beacon']): NodePorts['beacon'] => ({
    ...beacon,
    async produceBlock(...request) {
      await new Promise<void>((resolve) => scheduler.at(scheduler.now + Math.round(buildSlots * SLOT_MS), resolve))
      return beacon.produceBlock(...request)
    },
  })
  const holdBack = (network: NodePorts['network']): NodePorts['network'] => ({
    ...network,
    send(to, channel, bytes, options) {
      const send = () => network.send(to, channel, bytes, options)
      const { duty, height } = decodeDutyFrame(bytes).instance
      if (duty !== DUTY_CODES[type]) return send()
      hasStruck = true
      scheduler.at(Math.max(scheduler.now, getSlotTime(height) + Math.round(fraction * SLOT_MS)), send)
    },
  })

  // The first leaders of the block are late, and the last one observes. Member indices equal producer ids here.
  const turns: readonly number[] = listTurns({ pool, slot: PROPOSAL_SLOT })
  const tasks = recordFailures()
  const started = Promise.withResolvers<DutyService>()
  const kills = pool.members.map((producer) => {
    const isLate = turns.indexOf(producer) <= size - sim.quorum
    return startProcess(sim, {
      producer,
      view: sim.chain.addView(producer),
      fault: undefined,
      disk: createDisk(),
      wrapPorts: ({ beacon, network }) => ({ beacon: slowDown(beacon), network: isLate ? holdBack(network) : network }),
      ...(producer === turns.at(-1) ? { log: { ...silentLog, tasks }, onStart: started.resolve } : { log: silentLog }),
    })
  })

  try {
    await scheduler.run(sim.plan.end, () => false)

    const proposal = (await started.promise).records().find((record) => record.type === 'proposal')
    return { hasStruck, proposal, failures: [...tasks.failures] }
  } finally {
    for (const kill of kills) kill()
  }
}
