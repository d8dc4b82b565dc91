import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { NO_GLOAS } from '#devnet/chain/options.ts'
import { startChain } from '#devnet/chain/start-chain.ts'
import { createFullProfile } from '#devnet/scenario/profile.ts'
import { startMinimalNode } from '../support/chain/minimal-node.ts'
import { runScenario } from '../support/processes/scenario.ts'

it('the whole scenario passes on a beacon node that supports only the minimum of the Beacon API', {
  timeout: 2_400_000,
}, async (test) => {
  // A node that has only the old routes does not know Gloas.
  const chain = await startChain({ ...createFullProfile().chain, slotSeconds: 2, gloasEpoch: NO_GLOAS })
  test.after(() => chain.stop())

  const minimal = await startMinimalNode(chain.beaconUrl, 'old')
  test.after(() => minimal.stop())

  const folder = mkdtempSync(join(tmpdir(), 'open-pools-minimal-'))
  await runScenario({ executionUrl: chain.executionUrl, beaconUrl: minimal.url, folder, signal: test.signal })
  rmSync(folder, { recursive: true })
})
