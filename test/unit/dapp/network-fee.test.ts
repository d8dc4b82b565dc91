import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { computeNeededBalance } from '#dapp/src/network-fee.ts'

// An estimate of 100 gets a gas limit of 100 × 5 / 4 + 100 = 225. A wallet reserves 225 × 4 = 900, and pays 100 × 2 = 200.
const MARKET = { gasPrice: 2n, maxFeePerGas: 4n, blockGasLimit: undefined }
const STEP = { value: 0n, gas: 100n }

describe('computeNeededBalance', () => {
  it('is the value and the reserve for one step', () => {
    assert.equal(computeNeededBalance([{ ...STEP, value: 50n }], MARKET), 50n + 900n)
  })

  it('counts only the fee of the first of two steps', () => {
    assert.equal(computeNeededBalance([STEP, STEP], MARKET), 200n + 900n)
  })

  it('lets a payout cover part of a later step', () => {
    assert.equal(computeNeededBalance([{ ...STEP, payout: 150n }, STEP], MARKET), 200n - 150n + 900n)
  })

  it('still needs the first step’s reserve before a large payout', () => {
    assert.equal(computeNeededBalance([{ ...STEP, payout: 5_000n }, STEP], MARKET), 900n)
  })
})
