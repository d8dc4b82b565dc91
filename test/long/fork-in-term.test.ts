import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { startChain } from '#devnet/chain/start-chain.ts'
import { createFullProfile } from '#devnet/scenario/profile.ts'
import { runScenario } from '../support/processes/scenario.ts'

/**
 * The pools must be active before it, and their first terms must end after it. On an idle machine that was in epochs 28
 * and 47, and on an overloaded one in 38 and 67.
 */
const GLOAS_EPOCH = 42

it('the scenario of npm start passes when Gloas comes in the middle of the first term', {
  timeout: 2_400_000,
}, async (test) => {
  const chain = await startChain({ ...createFullProfile().chain, slotSeconds: 2, gloasEpoch: GLOAS_EPOCH })
  test.after(() => chain.stop())

  const folder = mkdtempSync(join(tmpdir(), 'open-pools-fork-'))
  const outcome = await runScenario({ ...chain, folder, signal: test.signal })

  const { activeEpoch, takeoverEpoch } = outcome
  test.diagnostic(`active in epoch ${activeEpoch}, Gloas in ${GLOAS_EPOCH}, first takeover in ${takeoverEpoch}`)
  assert.ok(
    activeEpoch < GLOAS_EPOCH,
    `expected the pools to be active before the fork, they were in epoch ${activeEpoch}`,
  )
  assert.ok(
    takeoverEpoch !== undefined && takeoverEpoch > GLOAS_EPOCH,
    `expected the first term to end after the fork, it did in epoch ${takeoverEpoch}`,
  )

  rmSync(folder, { recursive: true })
})
