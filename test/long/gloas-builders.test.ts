import assert from 'node:assert/strict'
import { it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { BUILDER_PRICE_GWEI } from '#devnet/chain/beacon/builder-key.ts'
import { connectProvider } from '#ethereum/execution/provider.ts'
import { until } from '../support/adapters/wait.ts'
import {
  depositBuilderStake,
  FEE_RECIPIENT,
  ignoringErrors,
  startChainCluster,
} from '../support/processes/chain-cluster.ts'

/** The cluster's validator is active a few epochs before. */
const GLOAS_EPOCH = 12
const SLOT_SECONDS = 3
const PAUSE_MS = 200
const TIMEOUT_MS = 600_000

it('a cluster takes a builder’s bid after Gloas, and the chain pays its pool', { timeout: 1_200_000 }, async (test) => {
  const { chain, node, stop } = await startChainCluster({ gloasEpoch: GLOAS_EPOCH, slotSeconds: SLOT_SECONDS })
  test.after(stop)

  const waitFor = (what: string, isThere: () => Promise<boolean>) =>
    until(
      what,
      ignoringErrors(() => sleep(PAUSE_MS).then(isThere)),
      TIMEOUT_MS,
    )

  // The fork makes builders of the deposits with such credentials that still wait in the queue.
  const lastEpochs = (GLOAS_EPOCH - 2) * node.spec.slotsPerEpoch
  await waitFor(
    'the last epochs before the fork',
    async () => ((await node.getHeader('head'))?.slot ?? 0) >= lastEpochs,
  )
  await depositBuilderStake(chain, node)

  // The cluster's own blocks are empty. So nothing but a builder's payment can reach its pool.
  const provider = await connectProvider(chain.executionUrl)
  test.after(() => provider.destroy())

  const before = await provider.getBalance(FEE_RECIPIENT)
  await waitFor('a builder’s payment', async () => (await provider.getBalance(FEE_RECIPIENT)) > before)
  assert.equal(((await provider.getBalance(FEE_RECIPIENT)) - before) % (BigInt(BUILDER_PRICE_GWEI) * 10n ** 9n), 0n)
})
