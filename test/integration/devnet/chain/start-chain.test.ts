import assert from 'node:assert/strict'
import { it } from 'node:test'
import { DEFAULT_OPTIONS } from '#devnet/chain/options.ts'
import { startChain } from '#devnet/chain/start-chain.ts'

it('startChain does not pass on the variables of the chain’s flags', async (t) => {
  t.mock.property(process, 'env', { ...process.env, CHAIN_SLOT_SECONDS: '9' })

  const chain = await startChain()
  t.after(() => chain.stop())

  assert.equal(chain.slotSeconds, DEFAULT_OPTIONS.slotSeconds)
})
