import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { parseEther } from 'ethers'
import { DEADLINE_URGENCY } from '#contracts/ports.ts'
import { createGasFunds } from '#test/support/gas-funds.ts'
import { isWorthPaying, LONG_SHOT_EPOCHS, PAUSE_LONG_SHOT_EPOCHS, type ProofPlan } from '#upkeep/tasks/proof-funding.ts'

const SLOTS_PER_EPOCH = 32
const LONG_SHOT_SLOT = 100 * LONG_SHOT_EPOCHS * SLOTS_PER_EPOCH
const PAUSE_LONG_SHOT_SLOT = LONG_SHOT_SLOT + PAUSE_LONG_SHOT_EPOCHS * SLOTS_PER_EPOCH
/** The first slot of an epoch without long shots. */
const ORDINARY_SLOT = LONG_SHOT_SLOT + SLOTS_PER_EPOCH

type Situation = Partial<ProofPlan> & {
  readonly pools: number
  readonly gwei: number
  /** The key's balance, and what it has spent today. By default 0.1 ETH and nothing. */
  readonly eth?: string
  readonly spentEth?: string
  /** The key's balance before it paid for any of this proof. By default `eth`. */
  readonly initialEth?: string
}

function judge({ gwei, eth = '0.1', spentEth = '0', initialEth = eth, ...changes }: Situation): boolean {
  const plan: ProofPlan = {
    unprovenPools: changes.pools,
    stateSlot: undefined,
    headSlot: ORDINARY_SLOT,
    slotsPerEpoch: SLOTS_PER_EPOCH,
    urgency: DEADLINE_URGENCY,
    needsSlashings: false,
    changesPause: false,
    isWindDownNear: false,
    ...changes,
  }
  const baseFee = BigInt(gwei * 1e9)
  const funds = createGasFunds({ balance: parseEther(eth), spent: parseEther(spentEth), baseFee })
  return isWorthPaying(plan, funds, { ...funds, balance: parseEther(initialEth) })
}

const startsPause = { needsSlashings: true, changesPause: true }
const begun = { stateSlot: ORDINARY_SLOT }

describe('isWorthPaying', () => {
  const worthPaying: Record<string, Situation> = {
    '3 pools at 60 gwei': { pools: 3, gwei: 60 },
    '100 pools at 25 gwei': { pools: 100, gwei: 25 },
    '1,250 pools at 16 gwei': { pools: 1_250, gwei: 16 },
    '18,750 pools at 2 gwei': { pools: 18_750, gwei: 2 },
    'a proof that a well-funded key can finish alone': { pools: 100, gwei: 100, eth: '10' },
    'a poor key’s part of a proof that has begun': { pools: 1_250, gwei: 10, eth: '0.03', ...begun },
    'a proof that starts a pause at 8 gwei': { pools: 100, gwei: 8, ...startsPause },
    'the last call during a pause, whose slashings someone else may have proven': {
      pools: 100,
      unprovenPools: 10,
      gwei: 16,
      ...startsPause,
      ...begun,
    },
    'the next batch from a key that could afford the slashings before it paid for earlier batches': {
      pools: 1_250,
      unprovenPools: 1_000,
      gwei: 8,
      eth: '0.06',
      initialEth: '0.1',
      ...startsPause,
      ...begun,
    },
    'a proof whose state is still served after it became final': {
      pools: 1_250,
      gwei: 16,
      ...begun,
      headSlot: ORDINARY_SLOT + 10 * SLOTS_PER_EPOCH,
    },
    'a long shot that needs several well-funded keys': { pools: 18_750, gwei: 10, eth: '10', headSlot: LONG_SHOT_SLOT },
    'a long shot that needs a lasting state, when a wind-down is near': {
      pools: 18_750,
      gwei: 5,
      headSlot: LONG_SHOT_SLOT,
      isWindDownNear: true,
    },
    'a long shot that needs a lasting state, to end a pause': {
      pools: 18_750,
      gwei: 5,
      headSlot: PAUSE_LONG_SHOT_SLOT,
      changesPause: true,
    },
    'a long shot that doubts the predicted pause, when a wind-down is near': {
      pools: 100,
      gwei: 16,
      ...startsPause,
      headSlot: LONG_SHOT_SLOT,
      isWindDownNear: true,
    },
  }

  for (const [name, situation] of Object.entries(worthPaying))
    it(`accepts ${name}`, () => assert.equal(judge(situation), true))

  const wasteful: Record<string, Situation> = {
    '3 pools at 100 gwei': { pools: 3, gwei: 100 },
    '1,250 pools at 40 gwei': { pools: 1_250, gwei: 40 },
    '18,750 pools at 5 gwei': { pools: 18_750, gwei: 5 },
    'a new proof among poor keys': { pools: 1_250, gwei: 10, eth: '0.03' },
    'a stranger’s snapshot that cannot be finished': { pools: 1_250, gwei: 40, ...begun },
    'a snapshot whose state is pruned after this turn': {
      pools: 1_250,
      gwei: 16,
      ...begun,
      headSlot: ORDINARY_SLOT + 3 * SLOTS_PER_EPOCH - 8,
    },
    'a proof that exceeds a well-funded key’s daily budget': { pools: 1_250, gwei: 60, eth: '10' },
    'a proof for which today’s budget is used up': { pools: 100, gwei: 100, eth: '10', spentEth: '0.45' },
    'a proof whose slashings the key cannot afford': { pools: 100, gwei: 16, ...startsPause },
    'a long shot outside its epochs, even when a wind-down is near': { pools: 18_750, gwei: 5, isWindDownNear: true },
    'a long shot that needs a lasting state, when little is at stake': {
      pools: 18_750,
      gwei: 5,
      headSlot: LONG_SHOT_SLOT,
    },
    'a hopeless proof, even when a wind-down is near': {
      pools: 100,
      gwei: 100,
      headSlot: LONG_SHOT_SLOT,
      isWindDownNear: true,
    },
  }

  for (const [name, situation] of Object.entries(wasteful))
    it(`rejects ${name}`, () => assert.equal(judge(situation), false))
})
