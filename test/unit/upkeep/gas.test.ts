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
  UpkeepFixture,
} from './support.ts'

const GWEI = 10n ** 9n
const upTo = (last: number): number[] => Array.from({ length: last }, (_, at) => at + 1)

describe('Gas for upkeep', () => {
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

  it('is one report in a turn for each lane of 64 pools, and operators share them', async (t) => {
    const fixture = startWithChange(t, { exitEpoch: 1_100 })
    await fixture.blocks(2 * 8 - 1)
    assert.equal(fixture.sent.length, 2 * 32)
    assert.ok(new Set(fixture.sent.map(({ by }) => by)).size > 16)
  })

  it('is eight times as much for slashings: 256 in a turn, and `minRequestAge` has 40 turns', async (t) => {
    const fixture = startWithChange(t, { exitEpoch: 1_100, slashed: true })
    await fixture.blocks(2 * 8 - 1)
    assert.equal(new Set(fixture.sent.map(({ call }) => JSON.stringify(call.args))).size, 2 * 256)
    assert.equal(fixture.sent.length, 2 * 256)
  })

  // A balance proof of 300 pools takes 6.1 million gas (docs/gas.md), and is sent with a quarter more.
  for (const [gwei, firstDay, lastDay] of [
    [20n, 2, 2],
    [100n, 7, 10],
    [1_000n, 20, 25],
  ] as const) {
    it(`at ${gwei} gwei permanently, the default limits let a balance proof through between day ${firstDay} and ${lastDay}`, async (t) => {
      const store = openStore(join(createTempDir(t), 'state.sqlite'))
      const budget = new GasBudget({ limits: DEFAULT_GAS_LIMITS, store, log: silentLog })
      const fixture = new UpkeepFixture(createNetworkState([createProducer(1)], [createPool(1)]), {
        'accounting.takeSnapshot': 7n,
        'accounting.getSnapshot': (id: bigint) => ({
          timestamp: id === 6n ? BigInt(fixture.epoch * 384) : 0n,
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
        budget.getPriceCeiling(
          { id: 'proveBalances', label: 'accounting.proveBalances', gasLimit: 7_650_000n, urgency },
          () => (gwei * GWEI * 9n) / 8n + GWEI,
        )
        fixture.answers['accounting.lastProvenSnapshotId'] = 6n
        isProven = true
      })

      let day = 0

      while (!isProven && day < 28) {
        fixture.epoch = toEpoch(1_000 + 225 * ++day)
        await fixture.turns(1)
      }

      assert.ok(day >= firstDay && day <= lastDay, `day ${day}`)
      assert.deepEqual(
        fixture.log.lines.filter((line) => line.includes('HELD') || line.includes('held back')),
        [],
      )
    })
  }
})
