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

// A balance proof takes a snapshot, and then proves all pools against it in several calls. Anyone may take snapshots and
// continue any of them, so an attacker can try to lure the provers from one snapshot to the next.

/** One call proves up to 325 pools, so a proof takes three calls, plus one if it needs its own snapshot. */
const POOLS = 900
/** A balance proof has been due since epoch 1,450, so any snapshot since then qualifies. */
const START_EPOCH = 1_490
const OPERATORS = [1, 2, 3, 4, 5, 6]
const BLOCK_SECONDS = 12
/** Beacon nodes may prune a state that is this many blocks old. */
const PRUNABLE_AGE = 64

type Snapshot = { readonly timestamp: number; nextPoolId: number }

let fixture: UpkeepFixture
afterEach(() => fixture.stop())

/** Sets up `fixture` with a mock of the contract `Accounting`. */
class MockAccounting {
  /** What an attacker does after each call of the honest provers. */
  afterEachCall = (): void => {}
  /** The time of the last block with a snapshot, in seconds. */
  now = START_EPOCH * SECONDS_PER_EPOCH
  snapshotReads = 0
  isProofComplete = false
  /** By id. Deposits and closed pools take ids too, and so leave holes. */
  readonly snapshots: (Snapshot | undefined)[] = Array.from({ length: 6 })

  constructor() {
    fixture = new UpkeepFixture(createNetworkState(OPERATORS.map(createProducer), [createPool(1)]), {
      'accounting.takeSnapshot': () => BigInt(this.snapshots.length),
      'accounting.getProofTargets': { poolIds: [], validators: [], queued: [] },
      'accounting.getSnapshot': (id: bigint) => {
        this.snapshotReads += 1

        const { timestamp = 0, nextPoolId = 0 } = this.snapshots[Number(id)] ?? {}
        return { timestamp: BigInt(timestamp), lastPoolId: BigInt(POOLS), nextPoolId: BigInt(nextPoolId) }
      },
    })
    fixture.epoch = START_EPOCH as Epoch
    fixture.getCalldataSize = (call) => 400 * getProofCall('proveBalances', call).size
    fixture.due.set('accounting.takeSnapshot', () => {
      this.addBlock({ snapshots: 1 })
      this.afterEachCall()
    })
    fixture.due.set('accounting.proveBalances', (call) => {
      const { snapshotId, timestamp, first, size } = getProofCall('proveBalances', call)
      this.snapshots[snapshotId] = { timestamp, nextPoolId: first + size }
      assert.ok(fixture.sent.length < 20, 'the balance proof never completes')
      if (first + size <= POOLS) return this.afterEachCall()
      this.isProofComplete = true
      Object.assign(fixture.answers, {
        'accounting.lastProvenSnapshotId': BigInt(snapshotId),
        'stakingPool.lastProofAt': BigInt(timestamp),
      })
    })
  }

  /** Adds a block with some snapshots, for each of which `provenPools` are already proven. */
  addBlock({ snapshots, provenPools = 0 }: { snapshots: number; provenPools?: number }): void {
    this.now += BLOCK_SECONDS
    for (let i = 0; i < snapshots; i++) this.snapshots.push({ timestamp: this.now, nextPoolId: 1 + provenPools })
  }

  /** Adds a snapshot to each of `count` past blocks, the last of which was `blocksAgo`. */
  addPastSnapshots({
    count,
    provenPools = 0,
    blocksAgo = 0,
  }: {
    count: number
    provenPools?: number
    blocksAgo?: number
  }): void {
    this.now -= BLOCK_SECONDS * (count + blocksAgo)
    for (let i = 0; i < count; i++) this.addBlock({ snapshots: 1, provenPools })
    this.now += BLOCK_SECONDS * blocksAgo
  }
}

type Attack = {
  readonly attacker: string
  /** What the honest provers send in total: 3 if they can use a snapshot of the attacker, or else 4. */
  readonly transactions: number
  readonly mount: (accounting: MockAccounting) => void
}

const ATTACKS: readonly Attack[] = [
  {
    attacker: 'takes a new snapshot after each call',
    transactions: 4,
    mount(accounting) {
      accounting.afterEachCall = () => accounting.addBlock({ snapshots: 1 })
    },
  },
  {
    attacker: 'takes 5,000 snapshots and makes 70 deposits after each call',
    transactions: 4,
    mount(accounting) {
      accounting.afterEachCall = () => {
        accounting.addBlock({ snapshots: 5_000 })
        accounting.snapshots.length += 70
      }
    },
  },
  {
    attacker: 'proves a few pools on many snapshots',
    transactions: 3,
    mount(accounting) {
      accounting.addPastSnapshots({ count: 100, provenPools: 1 })

      accounting.afterEachCall = () => {
        for (let provenPools = 2; provenPools < 10; provenPools++) accounting.addBlock({ snapshots: 3, provenPools })
      }
    },
  },
  {
    attacker: 'has almost completed 100 snapshots whose states are pruned',
    transactions: 4,
    mount(accounting) {
      accounting.addPastSnapshots({ count: 100, provenPools: 800, blocksAgo: PRUNABLE_AGE })
      fixture.statesFrom = accounting.now - BLOCK_SECONDS * (PRUNABLE_AGE - 1)
      accounting.afterEachCall = () => accounting.addBlock({ snapshots: 1 })
    },
  },
  {
    attacker: 'has taken 100 snapshots whose proofs the contract refuses',
    transactions: 4,
    mount(accounting) {
      accounting.addPastSnapshots({ count: 100 })

      const lastBadTime = accounting.now
      fixture.isRefused = (call) =>
        call.method === 'proveBalances' && getProofCall('proveBalances', call).timestamp <= lastBadTime
    },
  },
  {
    attacker: 'always advances the oldest snapshot that provers still see',
    transactions: 3,
    mount(accounting) {
      accounting.addPastSnapshots({ count: 1_000 })

      accounting.afterEachCall = () => {
        accounting.addBlock({ snapshots: 1 })

        const oldest = accounting.snapshots.at(-SNAPSHOT_BLOCKS) ?? assert.fail()
        oldest.nextPoolId = Math.max(2, oldest.nextPoolId)
      }

      accounting.afterEachCall()
    },
  },
]

const PROVERS = {
  'six operators in turn': () => fixture.start(...OPERATORS).turns(5),
  'a lone rescuer': () => completeBalanceProof(fixture.createRescueContext(), { since: 1_000 * SECONDS_PER_EPOCH + 1 }),
}

describe('a balance proof of three calls', () => {
  for (const { attacker, transactions, mount } of ATTACKS) {
    for (const [provers, prove] of Object.entries(PROVERS)) {
      it(`takes ${provers} ${transactions} transactions and few reads, although an attacker ${attacker}`, async () => {
        const accounting = new MockAccounting()
        mount(accounting)

        await prove()

        assert.ok(accounting.isProofComplete)
        assert.equal(fixture.sent.length, transactions, fixture.labels().join())
        assert.ok(accounting.snapshotReads < 2 * SNAPSHOT_BLOCKS + 300, `${accounting.snapshotReads} reads`)
      })
    }
  }

  it('is resumed by prove-balances, with no step paid twice, after gas was too expensive for its second call', async () => {
    const accounting = new MockAccounting()
    const context = fixture.createRescueContext()
    const waitingReasons: string[] = []

    const send: TaskContext['send'] = async (call) => {
      const isGasTooExpensive = fixture.sent.length === 2 && waitingReasons.length < 3
      if (isGasTooExpensive) throw createCeilingError(30n * 10n ** 9n)
      return context.send(call)
    }

    // Slots of 1 ms make the waits short.
    const beacon = { ...context.beacon, spec: { ...context.beacon.spec, slotDurationMs: 1 } }
    const getContext = async () => ({ ...context, beacon, send, slot: toSlot(accounting.now * 1_000) })

    await proveBalancesNow(getContext, (reason) => waitingReasons.push(reason))

    assert.ok(accounting.isProofComplete)
    assert.equal(fixture.sent.length, 4, 'a snapshot and three calls')
    assert.match(waitingReasons[2] ?? '', /above the limit of 30 gwei.*--max-gas-price; retrying$/)
  })

  // The next operator would not know that the old snapshots are useless, and would try them again.
  it('is finished by a single operator if the states of all snapshots are pruned after the first call', async () => {
    const accounting = new MockAccounting()
    accounting.addPastSnapshots({ count: 40, provenPools: 1, blocksAgo: PRUNABLE_AGE })

    accounting.afterEachCall = () => {
      if (fixture.sent.length === 1) fixture.statesFrom = accounting.now + 1
    }

    await fixture.start(...OPERATORS).turns(2)

    const laterSenders = new Set(fixture.sent.slice(1).map(({ by }) => by))
    assert.ok(accounting.isProofComplete)
    assert.equal(laterSenders.size, 1)
  })

  it('costs a rescuer only three snapshots if the contract refuses every proof', async () => {
    const { now } = new MockAccounting()
    fixture.isRefused = ({ method }) => method === 'proveBalances'

    await assert.rejects(completeBalanceProof(fixture.createRescueContext(), { since: now }), { code: 'REFUSED' })

    assert.deepEqual(fixture.labels(), Array(3).fill('accounting.takeSnapshot'))
  })

  it('costs a rescuer only one snapshot if its beacon node serves no states', async () => {
    const { now } = new MockAccounting()
    fixture.isStateGone = true

    await assert.rejects(completeBalanceProof(fixture.createRescueContext(), { since: now }), { code: 'NO_STATE' })

    assert.deepEqual(fixture.labels(), ['accounting.takeSnapshot'])
  })
})
