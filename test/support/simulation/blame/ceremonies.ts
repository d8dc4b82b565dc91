import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { CEREMONY_STAGES, type CeremonyStage } from '#client/operator/ceremony-stages.ts'
import { computeThreshold } from '#client/rules/cluster.ts'
import { listIds } from '#client/rules/network-state.ts'
import type { ProducerId } from '#common/ids.ts'
import { EPOCH_MS } from '../keygen/chain.ts'
import { createSimulation } from '../keygen/simulation.ts'
import type { Machine } from '../machine.ts'
import { QUIET } from '../rotation/plan.ts'
import { runRotations } from '../rotation/run.ts'

type Mortal = Machine & { kill(): void }

/** The epoch in which a rotation is judged. Its only attempt is still open then. */
const JUDGED_EPOCH = 20

/**
 * Kills the first machines, enough to cost a cluster its quorum, when any machine enters a stage. Returns a function
 * that tells what the last machine then says.
 * @param participants the producers of the ceremony, by member index
 */
function strikeAt(stage: CeremonyStage, machines: readonly Mortal[], participants: readonly ProducerId[]) {
  const victims = machines.slice(0, machines.length - computeThreshold(machines.length) + 1)
  let hasStruck = false

  for (const machine of machines) {
    machine.onStage = (entered) => {
      if (entered !== stage || hasStruck) return
      hasStruck = true
      queueMicrotask(() => victims.forEach((victim) => void victim.kill()))
    }
  }

  return () => {
    const { tasks, progress, ended } = machines.at(-1) ?? assert.fail()
    const awaited = progress?.waitingFor.map((index) => participants[index - 1]) ?? []
    const isDone = ended.some(({ registered }) => registered)
    const unnamed = isDone ? [] : victims.map(({ id }) => id).filter((id) => !awaited.includes(id))
    return { hasStruck, failures: [...tasks.failures], blocker: progress?.blocker, unnamed }
  }
}

const BLAMES_THE_DEAD = { hasStruck: true, failures: [], blocker: null, unnamed: [] }

/** Declares the tests in which other members die at each stage of each kind of ceremony. */
export function describeCeremonyBlame(size: number): void {
  const ids = listIds<ProducerId>(size)

  describe(`a healthy member of ${size} finishes, or names the members that have died`, () => {
    for (const stage of CEREMONY_STAGES) {
      it(`at the stage "${stage}" of a key generation`, async (test) => {
        const sim = await createSimulation(test, { size })
        const judge = strikeAt(stage, sim.members, ids)

        sim.chain.draw(0)
        await sim.pass(16 * EPOCH_MS)

        assert.deepEqual(judge(), BLAMES_THE_DEAD)
      })

      it(`at the stage "${stage}" of a rotation`, async () => {
        let judge: ReturnType<typeof strikeAt> | undefined
        let verdict: object | undefined

        const script = ({ epoch }: { readonly epoch: number }): void => {
          if (epoch <= JUDGED_EPOCH) verdict = judge?.()
        }

        const periods = { deadline: 40, attemptLength: 40 }

        await runRotations({
          seed: 1,
          change: { ...QUIET, size, producers: size, clusters: [ids, ids], periods, epochs: JUDGED_EPOCH + 9, script },
          onStart(nodes) {
            judge = strikeAt(stage, nodes, [...ids, ...ids])
          },
        })

        assert.deepEqual(verdict, BLAMES_THE_DEAD)
      })
    }
  })
}
