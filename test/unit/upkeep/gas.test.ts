import assert from 'node:assert/strict'
import { join } from 'node:path'
import { describe, it, type TestContext } from 'node:test'
import { silentLog } from '#common/log.ts'
import { toEpoch, toPoolId } from '#common/parse.ts'
import { GasBudget } from '#contracts/transactions/gas-budget.ts'
import type { ValidatorInfo } from '#ethereum/ports/beacon.ts'
import { openStore } from '#operator/adapters/store/sqlite.ts'
import { DEFAULT_GAS_LIMITS } from '#operator/app/config.ts'
import { createTempDir } from '#test/support/operator/signer.ts'
import {
  createNetworkState,
  createPool,
  createProducer,
  createValidator,
  getProofCall,
  SECONDS_PER_EPOCH,
  UpkeepFixture,
} from './support.ts'

const GWEI = 10n ** 9n
const upTo = (last: number): number[] => Array.from({ length: last }, (_, at) => at + 1)

// The pools are divided into lanes of up to 64, and operators take turns of eight blocks at each lane.
describe('the number of reports if all of 2,000 validators change at once', () => {
  const LANES = 32
  const TURNS = 2
  /** The first block of the mock chain is the second of its turn. */
  const BLOCKS_OF_TWO_TURNS = TURNS * 8 - 1

  /** Returns a network of 40 operators and 2,000 pools, whose validators all show the same change. */
  function startWithChange(t: TestContext, change: Partial<ValidatorInfo>): UpkeepFixture {
    const producers = upTo(40)
    const pools = upTo(2_000)
    const known = new Map(pools.map((id) => [toPoolId(id), createPool(id)]))
    const fixture = new UpkeepFixture({ ...createNetworkState(producers.map(createProducer)), pools: known }).start(
      ...producers,
    )
    t.after(() => fixture.stop())
    fixture.validators = pools.map((id) => createValidator(id, change))
    fixture.due.set('pools.report', (call) => {
      const { pool, minStatus } = getProofCall('report', call)
      known.set(pool.id, createPool(pool.id, minStatus))
    })
    return fixture
  }

  it('is one per lane and turn for exits, and more than 16 of the 40 operators share them', async (t) => {
    const fixture = startWithChange(t, { exitEpoch: 1_100 })

    await fixture.blocks(BLOCKS_OF_TWO_TURNS)

    const senders = new Set(fixture.sent.map(({ by }) => by))
    assert.equal(fixture.sent.length, TURNS * LANES)
    assert.ok(senders.size > 16, `${senders.size} senders`)
  })

  // All slashings should be reported within `minRequestAge`, which has 40 turns.
  it('is eight per lane and turn for slashings, and no pool is reported twice', async (t) => {
    const fixture = startWithChange(t, { exitEpoch: 1_100, slashed: true })

    await fixture.blocks(BLOCKS_OF_TWO_TURNS)

    const reportedPools = new Set(fixture.sent.map(({ call }) => getProofCall('report', call).pool.id))
    assert.equal(fixture.sent.length, 8 * TURNS * LANES)
    assert.equal(reportedPools.size, fixture.sent.length)
  })
})

// The older the last balance proof is, the more urgent is the next, and the higher is the gas price that it may pay.
describe('a balance proof of 300 pools with the default gas limits, if gas stays expensive', () => {
  /** The proof takes 6.1 million gas (docs/gas.md), and is sent with a quarter more. */
  const GAS_LIMIT = 7_650_000n
  const LAST_PROOF_EPOCH = 1_000
  const EPOCHS_PER_DAY = 225
  const OPEN_SNAPSHOT = 6n

  /** Gives an operator one turn a day at this base fee. Returns the day on which its real gas budget allows the proof. */
  async function waitForProof(t: TestContext, baseFee: bigint) {
    const store = openStore(join(createTempDir(t), 'state.sqlite'))
    const budget = new GasBudget({ limits: DEFAULT_GAS_LIMITS, store, log: silentLog })
    const fixture = new UpkeepFixture(createNetworkState([createProducer(1)], [createPool(1)]), {
      'accounting.takeSnapshot': OPEN_SNAPSHOT + 1n,
      // There is always a fresh snapshot to continue.
      'accounting.getSnapshot': (id: bigint) => ({
        timestamp: id === OPEN_SNAPSHOT ? BigInt(fixture.epoch * SECONDS_PER_EPOCH) : 0n,
        lastPoolId: 1n,
        nextPoolId: 1n,
      }),
      'accounting.getProofTargets': { poolIds: [1n], validators: [1n], queued: [] },
    }).start(1)
    t.after(() => {
      fixture.stop()
      store.close()
    })

    let isProven = false
    fixture.due.set('accounting.proveBalances', ({ urgency }) => {
      const transaction = { id: 'proveBalances', label: 'accounting.proveBalances', gasLimit: GAS_LIMIT, urgency }
      const nextBlocksPrice = (baseFee * 9n) / 8n + GWEI
      // This throws if the budget holds the transaction back.
      budget.getPriceCeiling(transaction, () => nextBlocksPrice)
      fixture.answers['accounting.lastProvenSnapshotId'] = OPEN_SNAPSHOT
      isProven = true
    })

    let day = 0

    while (!isProven && day < 28) {
      day += 1
      fixture.epoch = toEpoch(LAST_PROOF_EPOCH + day * EPOCHS_PER_DAY)
      await fixture.turns(1)
    }

    return { day, logLines: fixture.log.lines }
  }

  for (const { gwei, firstDay, lastDay } of [
    { gwei: 20n, firstDay: 2, lastDay: 2 },
    { gwei: 100n, firstDay: 7, lastDay: 10 },
    { gwei: 1_000n, firstDay: 20, lastDay: 25 },
  ]) {
    it(`is sent between day ${firstDay} and day ${lastDay} at ${gwei} gwei, and upkeep does not log its wait`, async (t) => {
      const { day, logLines } = await waitForProof(t, gwei * GWEI)

      assert.ok(day >= firstDay && day <= lastDay, `day ${day}`)
      assert.doesNotMatch(logLines.join('\n'), /HELD|held back/)
    })
  }
})
