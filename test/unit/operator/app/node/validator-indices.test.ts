import assert from 'node:assert/strict'
import { it } from 'node:test'
import type { Pool } from '#client/rules/network-state.ts'
import type { PoolId, ProducerId, PublicKey, ValidatorIndex } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import type { BeaconNode, ValidatorInfo } from '#ethereum/ports/beacon.ts'
import { watchValidatorIndices } from '#operator/app/node/validator-indices.ts'
import { partialMock } from '#test/support/mock.ts'
import { mockPool } from '#test/support/network-state.ts'
import { ProcessClock, Scheduler } from '#test/support/simulation/scheduler.ts'

const self = 1 as ProducerId
const SLOT_MS = 12_000
const key = (id: number) => `0x${String(id).repeat(96)}` as PublicKey
const pool = (id: number, changes: Partial<Pool> = {}) =>
  mockPool({ id: id as PoolId, stage: 'deposited', members: [self], publicKey: key(id), ...changes })

it('watchValidatorIndices finds an unreported validator once it has an activation epoch, and requests no other', async () => {
  const pools = [
    pool(1),
    pool(2, { stage: 'indexed', validatorIndex: 5 as ValidatorIndex }),
    pool(3, { members: [2 as ProducerId] }),
    pool(4, { stage: 'requested', publicKey: undefined }),
  ]
  const state = { producers: new Map(), pools: new Map(pools.map((pool) => [pool.id, pool])) }
  const scheduler = new Scheduler(0)
  const record = (id: number, activationEpoch: number) =>
    partialMock<ValidatorInfo>({ publicKey: key(id), index: 70 + id, activationEpoch })
  const answers = [[], undefined, [record(1, Number.POSITIVE_INFINITY)], [record(1, 9), record(3, 9)]]
  const requests: unknown[] = []
  const beacon = {
    spec: partialMock<BeaconNode['spec']>({ genesisTimeMs: 0, slotDurationMs: SLOT_MS, slotsPerEpoch: 32 }),
    async getValidators(keys: readonly unknown[]) {
      requests.push([scheduler.now / SLOT_MS, ...keys])
      return answers.shift() ?? Promise.reject(new Error('down'))
    },
  }
  const chain = {
    view: () => ({ head: state, finalized: state, headBlock: 0, finalizedBlock: 0, finalizedTimestamp: 0 }),
  }
  const indices = watchValidatorIndices(
    { self, chain, beacon, clock: new ProcessClock(scheduler), log: silentLog },
    new AbortController().signal,
  )

  await scheduler.run(64 * SLOT_MS, () => false)
  assert.deepEqual([...indices()], [])

  await scheduler.run(200 * SLOT_MS, () => false)
  assert.deepEqual([...indices()], [[key(1), 71]])
  // Once an epoch, and in the next slot after a failure.
  assert.deepEqual(
    requests,
    [0, 32, 33, 65].map((slot) => [slot, key(1)]),
  )
})
