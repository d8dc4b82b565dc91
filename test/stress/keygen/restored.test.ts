import assert from 'node:assert/strict'
import { cpSync, rmSync } from 'node:fs'
import { describe, it } from 'node:test'
import type { Slot } from '#common/ids.ts'
import { openSigner } from '#operator/signer/open.ts'
import { password } from '#test/support/operator/signer.ts'
import { GENESIS_MS, SLOT_MS } from '#test/support/simulation/keygen/chain.ts'
import { createSimulation } from '#test/support/simulation/keygen/simulation.ts'

/**
 * Runs four members. The third deals, and then restarts from a backup of its data directory that was made before it
 * joined.
 */
async function withOldCopy(test: Parameters<typeof createSimulation>[0], isRestoreRecorded: boolean) {
  const sim = await createSimulation(test, { size: 4 })
  const [first = assert.fail(), , old = assert.fail()] = sim.members
  const backup = `${old.dataDir}-backup`
  test.after(() => rmSync(backup, { recursive: true, force: true }))
  old.kill()
  cpSync(old.dataDir, backup, { recursive: true })
  await old.start()
  sim.chain.draw(0)
  await sim.until('the third to have dealt', () => old.stages.includes('verify'))
  old.kill()
  rmSync(old.dataDir, { recursive: true })
  cpSync(backup, old.dataDir, { recursive: true })

  if (isRestoreRecorded) {
    const signer = await openSigner({ dataDir: old.dataDir, password })
    signer.restore({ slot: Math.floor((sim.scheduler.now - GENESIS_MS) / SLOT_MS) as Slot })
    signer.close()
  }

  await old.start()
  await sim.until('the others to end', () => sim.members.every((member) => member === old || member.ended.length > 0))
  return { sim, contradictions: first.warnings.filter((warning) => warning.includes('signed two different')) }
}

describe('a member whose records come from a backup made before it joined', () => {
  it('equivocates if the restore was not recorded, and the others make the key', async (test) => {
    const { sim, contradictions } = await withOldCopy(test, false)
    assert.notDeepEqual(contradictions, [])
    assert.equal(sim.chain.completed.length, 1)
  })

  it('stays out of the ceremony if the restore was recorded, and the others make the key', async (test) => {
    const { sim, contradictions } = await withOldCopy(test, true)
    assert.deepEqual(contradictions, [])
    assert.equal(sim.chain.completed.length, 1)
  })
})
