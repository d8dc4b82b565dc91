import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { parseEther } from 'ethers'
import { DEADLINE_URGENCY } from '#contracts/ports.ts'
import { createGasFunds } from '#test/support/gas-funds.ts'
import { findGasNeeds } from '#upkeep/tasks/gas-needs.ts'
import { isWorthPaying, type ProofPlan } from '#upkeep/tasks/proof-funding.ts'

const GWEI = 10n ** 9n
/** That of a proof that is three days late. */
const SNAPSHOT_URGENCY = 2

const createPlan = (pools: number, needsSlashings = false): ProofPlan => ({
  pools,
  unprovenPools: pools,
  stateSlot: undefined,
  headSlot: 63,
  slotsPerEpoch: 32,
  urgency: DEADLINE_URGENCY,
  needsSlashings,
  changesPause: false,
  isWindDownNear: false,
})

describe('findGasNeeds', () => {
  it('finds no obstacle for 100 pools at 10 gwei', () => {
    assert.equal(findGasNeeds(createPlan(100), createGasFunds({ baseFee: 10n * GWEI }), SNAPSHOT_URGENCY), undefined)
  })

  for (const { situation, plan, gwei, eth, lacking } of [
    { situation: 'the slashings', plan: createPlan(100, true), gwei: 16n, eth: '0.1', lacking: ['balance'] },
    { situation: 'an empty key', plan: createPlan(3), gwei: 1n, eth: '0', lacking: ['balance'] },
    { situation: '100 gwei', plan: createPlan(100), gwei: 100n, eth: '0.1', lacking: ['maxGasPrice', 'balance'] },
    { situation: 'a large network', plan: createPlan(18_750), gwei: 10n, eth: '10', lacking: ['dailyGasBudget'] },
  ]) {
    const funds = createGasFunds({ baseFee: gwei * GWEI, balance: parseEther(eth) })

    it(`names ${lacking.join(' and ')} for ${situation}`, () => {
      assert.deepEqual(Object.keys(findGasNeeds(plan, funds, SNAPSHOT_URGENCY) ?? {}), lacking)
    })

    it(`names amounts with which the operator starts the proof, for ${situation}`, () => {
      const { balance = funds.balance, ...limits } = findGasNeeds(plan, funds, SNAPSHOT_URGENCY) ?? {}

      assert.equal(isWorthPaying(plan, createGasFunds({ baseFee: gwei * GWEI, balance, limits })), true)
    })
  }
})
