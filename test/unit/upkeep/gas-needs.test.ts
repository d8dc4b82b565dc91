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

  it('names the reserve plus three times the cost of 0.078 ETH for 10 pools and the slashings at 15 gwei', () => {
    const needs = findGasNeeds(createPlan(10, true), createGasFunds({ baseFee: 15n * GWEI }), SNAPSHOT_URGENCY)

    assert.deepEqual(needs, { balance: parseEther('0.25') })
  })

  it('counts the priority fee as part of the cost', () => {
    const funds = createGasFunds({ baseFee: 13n * GWEI, tip: 2n * GWEI })

    assert.deepEqual(findGasNeeds(createPlan(10, true), funds, SNAPSHOT_URGENCY), { balance: parseEther('0.25') })
  })

  it('names a balance of up to 2 ETH', () => {
    const needs = findGasNeeds(createPlan(10, true), createGasFunds({ baseFee: 127n * GWEI }), SNAPSHOT_URGENCY)

    assert.equal(needs?.balance, parseEther('2'))
  })

  for (const eth of ['0.1', '10']) {
    it(`names neither a balance nor a limit for a key with ${eth} ETH if the proof needs more than 2 ETH`, () => {
      const funds = createGasFunds({ baseFee: 128n * GWEI, balance: parseEther(eth) })

      assert.equal(findGasNeeds(createPlan(10, true), funds, SNAPSHOT_URGENCY), undefined)
    })
  }

  for (const { situation, plan, gwei, eth, spent = '0', lacking } of [
    { situation: 'the slashings', plan: createPlan(100, true), gwei: 16n, eth: '0.1', lacking: ['balance'] },
    { situation: 'an empty key', plan: createPlan(3), gwei: 1n, eth: '0', lacking: ['balance'] },
    {
      situation: '100 gwei',
      plan: createPlan(100),
      gwei: 100n,
      eth: '0.1',
      lacking: ['maxGasPrice', 'dailyGasBudget', 'balance'],
    },
    {
      situation: 'a budget that is nearly spent',
      plan: createPlan(1_000),
      gwei: 30n,
      eth: '10',
      spent: '0.4',
      lacking: ['dailyGasBudget'],
    },
  ]) {
    const funds = createGasFunds({ baseFee: gwei * GWEI, balance: parseEther(eth), spent: parseEther(spent) })

    it(`names ${lacking.join(' and ')} for ${situation}`, () => {
      assert.deepEqual(Object.keys(findGasNeeds(plan, funds, SNAPSHOT_URGENCY) ?? {}), lacking)
    })

    it(`names amounts with which the operator starts the proof, for ${situation}`, () => {
      const { balance = funds.balance, ...limits } = findGasNeeds(plan, funds, SNAPSHOT_URGENCY) ?? {}

      assert.equal(
        isWorthPaying(plan, createGasFunds({ baseFee: gwei * GWEI, balance, spent: funds.spent, limits })),
        true,
      )
    })
  }
})
