import assert from 'node:assert/strict'
import { test } from 'node:test'
import { network } from 'hardhat'
import { ETH } from '../support/network/checks.ts'
import { grow } from '../support/network/growth.ts'
import { startNetwork } from '../support/network/network.ts'

test('with 1,000 producers and mainnet.json, 96,000 ETH are in the entry queue within 14 days after activationDelay', async (t) => {
  const { queued, days, countGas } = await grow(await startNetwork(await network.create()), 1_000)
  t.diagnostic(`${days.toFixed(2)} days; one call counts 200 pools in the queue for ${countGas} gas`)
  assert.equal(queued, 96_000n * ETH)
  assert.ok(days < 14)
})
