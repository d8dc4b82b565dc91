import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { listIds } from '#client/rules/network-state.ts'
import { type LargeProofOptions, simulateLargeProof } from '#test/support/simulation/large-proof.ts'

const GWEI = 10n ** 9n
const RUNS = 20

async function simulateRuns(options: Omit<LargeProofOptions, 'seed'>) {
  const results = []
  for (const seed of listIds<number>(RUNS)) results.push(await simulateLargeProof({ ...options, seed }))
  return results
}

const mean = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0) / values.length

describe('A balance proof, while beacon nodes prune each state that is final,', () => {
  for (const pools of [10, 1_250, 6_000, 18_750]) {
    it(`completes for ${pools} pools with at most 1.2 times the necessary gas`, async (t) => {
      const results = await simulateRuns({ pools })

      const minutes = mean(results.map((result) => result.minutes ?? Number.POSITIVE_INFINITY))
      const gasFactor = mean(results.map((result) => result.gasFactor))
      const gas = mean(results.map((result) => result.gas))
      t.diagnostic(
        `${minutes.toFixed(1)} minutes, ${(gas / 1e6).toFixed(1)} million gas, factor ${gasFactor.toFixed(2)}`,
      )
      assert.ok(Number.isFinite(minutes), 'a proof did not complete')
      assert.ok(gasFactor <= 1.2, `it took ${gasFactor} times the necessary gas`)
    })
  }

  it('completes for 18,750 pools although a stranger has left a pruned snapshot that is 45% proven', async () => {
    const { minutes, gasFactor } = await simulateLargeProof({ pools: 18_750, seed: 1, staleProgress: 0.45 })

    assert.notEqual(minutes, undefined, 'the proof did not complete')
    assert.ok(gasFactor <= 1.2, `it took ${gasFactor} times the necessary gas`)
  })

  it('leaves each operator 0.01 ETH for check-ins when the tip is ten times the base fee', async () => {
    const prices = { gasPrice: GWEI / 10n, tip: GWEI }

    const { lowestWallet } = await simulateLargeProof({ pools: 6_000, seed: 1, wallet: 2n * 10n ** 16n, ...prices })

    assert.ok(lowestWallet >= 10n ** 16n, `an operator has only ${lowestWallet} wei left`)
  })

  it('leaves each operator 0.01 ETH for check-ins when the tip is above 1 gwei', async () => {
    const prices = { gasPrice: GWEI / 10n, tip: 2n * GWEI }

    const { lowestWallet } = await simulateLargeProof({ pools: 1_250, seed: 1, wallet: 25n * 10n ** 15n, ...prices })

    assert.ok(lowestWallet >= 10n ** 16n, `an operator has only ${lowestWallet} wei left`)
  })

  for (const [pools, gwei] of [
    [100, 25n],
    [1_250, 16n],
    [18_750, 2n],
  ] as const) {
    it(`completes for ${pools} pools at ${gwei} gwei`, async () => {
      const { minutes } = await simulateLargeProof({ pools, seed: 1, gasPrice: gwei * GWEI })

      assert.notEqual(minutes, undefined, 'the proof did not complete')
    })
  }

  it('completes in the last three hours before a wind-down, although it needs several well-funded keys', async () => {
    const secondsLeft = 3 * 3_600

    const { minutes } = await simulateLargeProof({
      pools: 5_000,
      seed: 1,
      gasPrice: 15n * GWEI,
      wallet: 35n * 10n ** 16n,
      age: 28 * 86_400 - secondsLeft,
      maxBlocks: secondsLeft / 12,
    })

    assert.notEqual(minutes, undefined, 'the proof did not complete')
  })

  it('completes for 1,250 pools at 10 gwei although keys hold between 0.05 and 0.1 ETH', async () => {
    const { minutes } = await simulateLargeProof({
      pools: 1_250,
      seed: 1,
      gasPrice: 10n * GWEI,
      minWallet: 5n * 10n ** 16n,
    })

    assert.notEqual(minutes, undefined, 'the proof did not complete')
  })

  it('costs nothing while gas is too expensive to complete it', async () => {
    const { cost } = await simulateLargeProof({ pools: 1_250, seed: 1, gasPrice: 25n * GWEI, maxBlocks: 200 })

    assert.equal(cost, 0n)
  })

  it('is given up when the price doubles and it can no longer complete', async () => {
    const priceChange = { afterBlocks: 8, gasPrice: 32n * GWEI }
    const options = { pools: 1_250, seed: 1, gasPrice: 16n * GWEI, priceChange, maxBlocks: 200 }

    const { cost } = await simulateLargeProof(options)

    assert.ok(cost < 10n ** 17n, `operators have paid ${cost} wei`)
  })
})
