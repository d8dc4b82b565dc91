import assert from 'node:assert/strict'
import { afterEach, describe, it } from 'node:test'
import type { Epoch } from '#common/ids.ts'
import { toSlot } from '#common/parse.ts'
import { createCeilingError } from '#ethereum/transactions/quote.ts'
import { completeBalanceProof, proveBalancesNow } from '#upkeep/rescue/balance-proof.ts'
import { SNAPSHOT_BLOCKS } from '#upkeep/state/snapshots.ts'
import type { TaskContext } from '#upkeep/task.ts'
import {
  createNetworkState,
  createPool,
  createProducer,
  getProofCall,
  SECONDS_PER_EPOCH,
  UpkeepFixture,
} from './support.ts'

/** Three calls of 325 pools. */
const POOLS = 900
/** A balance proof has been due since epoch 1,450, so any snapshot since then qualifies. */
const START = 1_490
const OPERATORS = [1, 2, 3, 4, 5, 6]

type Snapshot = { readonly timestamp: number; nextPoolId: number }

let fixture: UpkeepFixture
afterEach(() => fixture.stop())

/** `Accounting` with many pools, and an attacker that acts after each call of the others. */
class MockAccounting {
  attacker = (): void => {}
  /** The time of the last block with a snapshot. A balance proof is due. */
  now = START * SECONDS_PER_EPOCH
  reads = 0
  isComplete = false
  /** By serial number. Deposits and closings leave holes. */
  readonly taken: (Snapshot | undefined)[] = Array.from({ length: 6 })

  constructor() {
    fixture = new UpkeepFixture(createNetworkState(OPERATORS.map(createProducer), [createPool(1)]), {
      'accounting.takeSnapshot': () => BigInt(this.taken.length),
      'accounting.getProofTargets': { poolIds: [], validators: [], queued: [] },
      'accounting.getSnapshot': (id: bigint) => {
        this.reads += 1

        const { timestamp = 0, nextPoolId = 0 } = this.taken[Number(id)] ?? {}
        return { timestamp: BigInt(timestamp), lastPoolId: BigInt(POOLS), nextPoolId: BigInt(nextPoolId) }
      },
    })
    fixture.epoch = START as Epoch
    fixture.getCalldataSize = (call) => 400 * getProofCall('proveBalances', call).size
    fixture.due.set('accounting.takeSnapshot', () => {
      this.block(1)
      this.attacker()
    })
    fixture.due.set('accounting.proveBalances', (call) => {
      const { snapshotId, timestamp, first, size } = getProofCall('proveBalances', call)
      this.taken[snapshotId] = { timestamp, nextPoolId: first + size }
      assert.ok(fixture.sent.length < 20, 'the balance proof never completes')
      if (first + size <= POOLS) return this.attacker()
      this.isComplete = true
      Object.assign(fixture.answers, {
        'accounting.lastProvenSnapshotId': BigInt(snapshotId),
        'stakingPool.lastProofAt': BigInt(timestamp),
      })
    })
  }

  /** Makes a block with snapshots, of which so many pools are proven. */
  block(snapshots: number, proven = 0): void {
    this.now += 12
    for (let i = 0; i < snapshots; i++) this.taken.push({ timestamp: this.now, nextPoolId: 1 + proven })
  }

  /** Fills some blocks with a snapshot each. The last of them was so many blocks ago. */
  past(blocks: number, proven: number, ago = 0): void {
    this.now -= 12 * (blocks + ago)
    for (let i = 0; i < blocks; i++) this.block(1, proven)
    this.now += 12 * ago
  }
}

/** Each attack, with the number of transactions that a balance proof then takes. */
const ATTACKS: Readonly<Record<string, readonly [number, (accounting: MockAccounting) => void]>> = {
  'a snapshot after each call': [4, (accounting) => Object.assign(accounting, { attacker: () => accounting.block(1) })],
  'floods of snapshots between deposits': [
    4,
    (accounting) => {
      accounting.attacker = () => {
        accounting.block(5_000)
        accounting.taken.length += 70
      }
    },
  ],
  'a little progress on many snapshots': [
    3,
    (accounting) => {
      accounting.past(100, 1)

      accounting.attacker = () => {
        for (let proven = 2; proven < 10; proven++) accounting.block(3, proven)
      }
    },
  ],
  'far progress on many snapshots whose states are gone': [
    4,
    (accounting) => {
      accounting.past(100, 800, 64)
      fixture.statesFrom = accounting.now - 12 * 63
      accounting.attacker = () => accounting.block(1)
    },
  ],
  'many snapshots whose proofs the chain refuses': [
    4,
    (accounting) => {
      accounting.past(100, 0)

      const { now } = accounting
      fixture.isRefused = (call) =>
        call.method === 'proveBalances' && getProofCall('proveBalances', call).timestamp <= now
    },
  ],
  'progress on the oldest snapshot that provers still see': [
    3,
    (accounting) => {
      accounting.past(1_000, 0)

      accounting.attacker = () => {
        accounting.block(1)

        const oldest = accounting.taken.at(-SNAPSHOT_BLOCKS) ?? assert.fail()
        oldest.nextPoolId = Math.max(2, oldest.nextPoolId)
      }

      accounting.attacker()
    },
  ],
}

describe('a balance proof of three calls', () => {
  for (const [name, [maxTransactions, attack]] of Object.entries(ATTACKS)) {
    const assertCompleted = (accounting: MockAccounting): void => {
      assert.ok(accounting.isComplete)
      assert.equal(fixture.sent.length, maxTransactions, fixture.labels().join())
      assert.ok(accounting.reads < 2 * SNAPSHOT_BLOCKS + 300, `${accounting.reads} reads`)
    }

    it(`is completed by operators in turn, in spite of ${name}`, async () => {
      const accounting = new MockAccounting()
      attack(accounting)
      await fixture.start(...OPERATORS).turns(5)
      assertCompleted(accounting)
    })

    it(`is completed by a lone rescuer, in spite of ${name}`, async () => {
      const accounting = new MockAccounting()
      attack(accounting)
      await completeBalanceProof(fixture.createRescueContext(), { since: 1_000 * SECONDS_PER_EPOCH + 1 })
      assertCompleted(accounting)
    })
  }

  it('is continued by prove-balances after gas was above its ceiling in the middle', async () => {
    const accounting = new MockAccounting()
    const context = fixture.createRescueContext()
    const reasons: string[] = []

    const send: TaskContext['send'] = async (call) => {
      if (fixture.sent.length === 2 && reasons.length < 3) throw createCeilingError(30n * 10n ** 9n)
      return context.send(call)
    }

    // Slots of 1 ms make the waits short.
    const beacon = { ...context.beacon, spec: { ...context.beacon.spec, slotDurationMs: 1 } }
    await proveBalancesNow(
      async () => ({ ...context, beacon, send, slot: toSlot(accounting.now * 1_000) }),
      (reason) => reasons.push(reason),
    )
    assert.ok(accounting.isComplete)
    assert.equal(fixture.sent.length, 4, 'no step is paid twice')
    assert.match(reasons[2] ?? '', /above the limit of 30 gwei.*--max-gas-price; retrying$/)
  })

  it('is finished by one operator when a state is dropped in the middle', async () => {
    const accounting = new MockAccounting()
    accounting.past(40, 1, 64)

    accounting.attacker = () => {
      if (fixture.sent.length === 1) fixture.statesFrom = accounting.now + 1
    }

    await fixture.start(...OPERATORS).turns(2)
    assert.ok(accounting.isComplete)
    assert.equal(new Set(fixture.sent.slice(1).map(({ by }) => by)).size, 1)
  })

  it('costs a rescuer three snapshots at most if the chain refuses all proofs, and one without states', async () => {
    const { now } = new MockAccounting()
    fixture.isRefused = ({ method }) => method === 'proveBalances'
    await assert.rejects(completeBalanceProof(fixture.createRescueContext(), { since: now }), { code: 'REFUSED' })
    assert.equal(fixture.sent.length, 3)

    fixture.isStateGone = true
    await assert.rejects(completeBalanceProof(fixture.createRescueContext(), { since: now + 48 }), { code: 'NO_STATE' })
    assert.equal(fixture.sent.length, 4)
  })
})
