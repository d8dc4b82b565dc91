import assert from 'node:assert/strict'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import MAINNET from '../../deploy/parameters/mainnet.json' with { type: 'json' }
import { toEpoch } from '../../ethereum/core/parse.ts'
import { silentLog } from '../../ethereum/core/ports/log.ts'
import { openStore } from '../../operator/adapters/store/sqlite.ts'
import { DEFAULT_GAS_LIMITS } from '../../operator/app/config.ts'
import { GasBudget } from '../../upkeep/transactions/gas-budget.ts'
import { folderOf } from '../operator/unit/signer/support.ts'
import { networkOf, poolOf, producerOf, RULES, UpkeepWorld, validatorOf } from './support.ts'

const GWEI = 10n ** 9n
const upTo = (last: number): number[] => Array.from({ length: last }, (_, at) => at + 1)

describe('Gas for upkeep', () => {
  it('is one transaction in a turn with 200 pools that are due, and a slashing goes first', async (t) => {
    const [producers, pools] = [upTo(4), upTo(200)]
    const seen = new Set<number>()
    const world = new UpkeepWorld(
      networkOf(
        producers.map((id) => producerOf(id)),
        pools.map((id) => poolOf(id)),
      ),
      { 'poolWithdrawals.seen': (id: number) => ({ epoch: seen.has(id) ? 1_001n : 0n, balance: 0n }) },
    ).start(...producers)
    t.after(() => world.stop())
    world.finalized = pools.map((id) => validatorOf(id))
    world.validators = pools.map((id) => validatorOf(id, { balance: (480n * GWEI - 90_000n) as never, slashed: id === 200 }))
    world.due.set('poolWithdrawals.exitIdle', ({ args }) => seen.add((args[0] as { readonly pool: { readonly id: number } }).pool.id))
    world.due.set('pools.report', () => world.due.delete('pools.report'))
    await world.blocks(4 * 8 - 1)
    assert.deepEqual(world.labels(), ['pools.report', ...upTo(3).map(() => 'poolWithdrawals.exitIdle')])
    assert.equal(new Set(world.sent.map(({ by }) => by)).size, 4)
  })

  // A count of 300 pools takes 6.1 million gas (docs/gas.md), and is sent with a quarter more.
  for (const [gwei, firstDay, lastDay] of [
    [20n, 2, 2],
    [100n, 7, 10],
    [1_000n, 20, 25],
  ] as const) {
    it(`at ${gwei} gwei for good, the default limits let a count through between day ${firstDay} and ${lastDay}`, async (t) => {
      const store = openStore(join(folderOf(t), 'state.sqlite'))
      const budget = new GasBudget({ limits: DEFAULT_GAS_LIMITS, store, log: silentLog })
      const rules = { ...RULES }
      Object.assign(RULES, { countInterval: MAINNET.epochs.countInterval, windDownAfter: MAINNET.epochs.windDownAfter })
      const world = new UpkeepWorld(networkOf([producerOf(1)], [poolOf(1)]), {
        'counts.snapshot': 7n,
        'counts.snapshotOf': (id: bigint) => ({
          timestamp: id === 6n ? BigInt(world.epoch * 384) : 0n,
          ...{ lastRequestId: 0n, lastPoolId: 1n, nextPoolId: 1n },
        }),
        'counts.provable': { poolIds: [1n], validators: [1n] },
        'pools.pools': [1n],
      }).start(1)
      t.after(() => {
        world.stop()
        store.close()
        Object.assign(RULES, rules)
      })
      let isCounted = false
      world.due.set('counts.count', ({ urgency }) => {
        budget.ceilingFor({ id: 'count', label: 'counts.count', gasLimit: 7_650_000n, urgency }, () => (gwei * GWEI * 9n) / 8n + GWEI)
        world.answers['counts.lastCounted'] = 6n
        isCounted = true
      })
      let day = 0
      while (!isCounted && day < 28) {
        world.epoch = toEpoch(1_000 + 225 * ++day)
        await world.turns(1)
      }
      assert.ok(day >= firstDay && day <= lastDay, `day ${day}`)
      assert.deepEqual(
        world.log.lines.filter((line) => line.includes('HELD') || line.includes('held back')),
        [],
      )
    })
  }
})
