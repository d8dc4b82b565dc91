import assert from 'node:assert/strict'
import { it } from 'node:test'
import { FeeData } from 'ethers'
import { chooseFees, quoteGas } from '#ethereum/transactions/quote.ts'

const GWEI = 10n ** 9n

it('quoteGas shows the price that is then paid, also if a low ceiling cuts the priority fee', async () => {
  const baseFee = GWEI / 100n
  const provider = { getFeeData: async () => new FeeData(null, 2n * baseFee + GWEI, GWEI) }

  for (const maxGasPrice of [undefined, GWEI / 10n, 2n * GWEI, 30n * GWEI]) {
    const quote = await quoteGas(provider, { maxGasPrice })
    assert.equal(quote.gasPrice, baseFee + (await chooseFees(provider, quote)).maxPriorityFeePerGas)
  }
})
