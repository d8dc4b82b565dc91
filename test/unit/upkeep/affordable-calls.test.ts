import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { listIds } from '#client/rules/network-state.ts'
import { toEpoch } from '#common/parse.ts'
import { CHECK_IN_RESERVE } from '#contracts/transactions/funds.ts'
import { proveAllBalances } from '#upkeep/tasks/balance-proofs.ts'
import {
  type Answers,
  createNetworkState,
  createPool,
  createProducer,
  createValidator,
  ETHER,
  getProofCall,
  SECONDS_PER_EPOCH,
  UpkeepFixture,
} from './support.ts'

const GWEI = 10n ** 9n

function createFixture(t: TestContext, poolCount: number, answers: Answers): UpkeepFixture {
  const pools = listIds<number>(poolCount).map((id) => createPool(id))
  const fixture = new UpkeepFixture(createNetworkState([createProducer(1)], pools), answers)
  t.after(() => fixture.stop())
  return fixture
}

describe('A withdrawal from 12 pools', () => {
  const GAS_PER_POOL = 500_000n

  function createShortfall(t: TestContext): UpkeepFixture {
    const ids = listIds<number>(12)
    const fixture = createFixture(t, ids.length, {
      'stakingPool.freeEther': -12n * 480n * ETHER,
      'poolWithdrawals.candidates': ids.map(BigInt),
    })
    fixture.validators = ids.map((id) => createValidator(id))
    fixture.estimateGas = (call) => GAS_PER_POOL * BigInt(getProofCall('withdraw', call).candidates.length)
    fixture.due.set('poolWithdrawals.withdrawFromPools', () => undefined)
    return fixture
  }

  for (const { limit, changes, pools } of [
    { limit: 'nothing at 1 gwei', changes: {}, pools: 12 },
    { limit: 'the balance at 20 gwei', changes: { baseFee: 20n * GWEI }, pools: 3 },
    {
      limit: 'the rest of the daily budget',
      changes: { baseFee: 8n * GWEI, wallet: 10n * ETHER, spent: (45n * ETHER) / 100n },
      pools: 6,
    },
  ]) {
    it(`asks ${pools} pools if it is limited by ${limit}`, async (t) => {
      const fixture = Object.assign(createShortfall(t), changes).start(1)

      await fixture.blocks(1)

      assert.equal(getProofCall('withdraw', fixture.sent[0]?.call).candidates.length, pools)
    })
  }

  it('is left to other operators if one pool would spend the ETH for check-ins', async (t) => {
    const fixture = createShortfall(t).start(1)
    fixture.wallet = CHECK_IN_RESERVE + GAS_PER_POOL * GWEI

    await fixture.blocks(1)

    assert.deepEqual(fixture.labels(), [])
  })

  it('offers at most half the balance as request fees', async (t) => {
    const fixture = Object.assign(createShortfall(t), { requestFee: ETHER, maxExitFee: ETHER }).start(1)

    await fixture.blocks(1)

    assert.equal(fixture.sent[0]?.call.value, fixture.wallet / 2n)
  })
})

describe('A balance proof of 1,250 pools', () => {
  const DUE_EPOCH = 1_451
  const STRANGERS_SNAPSHOT = 6n

  /** Returns a network whose proof is due. A stranger may have taken a snapshot at the end of `snapshotEpoch`. */
  function createDueProof(t: TestContext, gwei: bigint, snapshotEpoch?: number): UpkeepFixture {
    const fixture = createFixture(t, 1_250, {
      'stakingPool.lastProofAt': BigInt(990 * SECONDS_PER_EPOCH),
      'accounting.takeSnapshot': STRANGERS_SNAPSHOT + 1n,
      'accounting.getSnapshot': (id: bigint) =>
        id === STRANGERS_SNAPSHOT && snapshotEpoch !== undefined
          ? { timestamp: BigInt((snapshotEpoch + 1) * SECONDS_PER_EPOCH - 12), lastPoolId: 1_250n, nextPoolId: 2n }
          : { timestamp: 0n, lastPoolId: 0n, nextPoolId: 0n },
      'accounting.getProofTargets': { poolIds: [], validators: [], queued: [] },
    })
    fixture.epoch = toEpoch(DUE_EPOCH)
    fixture.baseFee = gwei * GWEI
    fixture.due.set('accounting.takeSnapshot', () => undefined)
    fixture.due.set('accounting.proveBalances', () => {
      fixture.answers['accounting.lastProvenSnapshotId'] = STRANGERS_SNAPSHOT
    })
    return fixture
  }

  it('is not started at a price at which it cannot finish', async (t) => {
    const fixture = createDueProof(t, 40n).start(1)

    await fixture.turns(1)

    assert.deepEqual(fixture.labels(), [])
  })

  it('is not started while the operator cannot read its balance', async (t) => {
    const fixture = createDueProof(t, 1n).start(1)
    fixture.isBalanceUnknown = true

    await fixture.turns(1)

    assert.deepEqual(fixture.labels(), [])
  })

  it('is started in the epoch after the price has fallen, however long it was high', async (t) => {
    const fixture = createDueProof(t, 40n).start(1)
    await fixture.follow(DUE_EPOCH + 9)
    fixture.baseFee = 16n * GWEI

    await fixture.follow(DUE_EPOCH + 10)

    assert.deepEqual(fixture.labels(), ['accounting.takeSnapshot'])
  })

  it('continues a stranger’s snapshot that can be finished', async (t) => {
    const fixture = createDueProof(t, 10n, DUE_EPOCH - 1).start(1)

    await fixture.blocks(1)

    assert.deepEqual(fixture.labels(), ['accounting.proveBalances'])
  })

  it('does not continue a stranger’s snapshot that cannot be finished', async (t) => {
    const fixture = createDueProof(t, 40n, DUE_EPOCH - 1).start(1)

    await fixture.turns(1)

    assert.deepEqual(fixture.labels(), [])
  })

  it('takes a new snapshot if a stranger’s will be pruned too soon', async (t) => {
    const fixture = createDueProof(t, 16n, DUE_EPOCH - 2).start(1)

    await fixture.blocks(1)

    assert.deepEqual(fixture.labels(), ['accounting.takeSnapshot'])
  })

  it('is never held back for a user’s command', async (t) => {
    const fixture = createDueProof(t, 100n, DUE_EPOCH - 1)

    await proveAllBalances(fixture.createRescueContext(), { since: 1 })

    assert.deepEqual(fixture.labels(), ['accounting.proveBalances'])
  })
})
