import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { parseEther } from 'ethers'
import { MAX_CALL_GAS } from '#client/rules/batch.ts'
import { DEADLINE_URGENCY } from '#contracts/ports.ts'
import { computeAffordableGas } from '#contracts/transactions/funds.ts'
import { createGasFunds, type GasSituation } from '#test/support/gas-funds.ts'

const GWEI = 10n ** 9n

describe('computeAffordableGas', () => {
  const cases: readonly (GasSituation & { readonly limit: string; readonly gas: bigint })[] = [
    { limit: 'the size of a transaction', gas: MAX_CALL_GAS },
    // 0.1 ETH at 20 gwei buy a gas limit of 5 million, which is 1.25 times the estimate plus 120,000.
    { limit: 'the ETH that the client demands', baseFee: 9n * GWEI, tip: 2n * GWEI, gas: 3_904_000n },
    // 0.01 ETH above the reserve, at 4 gwei.
    { limit: 'the reserve, with a high tip', balance: parseEther('0.02'), tip: 2n * GWEI, gas: 2_500_000n },
    { limit: 'a balance below the reserve', balance: parseEther('0.009'), gas: 0n },
    // The last 0.05 ETH of the budget buy a gas limit of 5 million, at 9/8 of the base fee plus a tip of 1 gwei.
    {
      limit: 'the rest of the daily budget',
      balance: parseEther('10'),
      spent: parseEther('0.45'),
      baseFee: 8n * GWEI,
      gas: 3_904_000n,
    },
    { limit: 'the maximum gas price', balance: parseEther('10'), baseFee: 300n * GWEI, gas: 0n },
  ]

  for (const { limit, gas, ...situation } of cases) {
    it(`is limited by ${limit}`, () => {
      assert.equal(computeAffordableGas(createGasFunds(situation), DEADLINE_URGENCY), gas)
    })
  }
})
