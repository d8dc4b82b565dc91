import assert from 'node:assert/strict'
import { afterEach, describe, it } from 'node:test'
import { GAS_PER_UPKEEP_UNIT } from '#client/gas.ts'
import type { Epoch } from '#common/ids.ts'
import type { Call } from '#contracts/ports.ts'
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
const REQUESTED = BigInt(1_001 * SECONDS_PER_EPOCH)

let fixture: UpkeepFixture
afterEach(() => fixture?.stop())

describe('balanceProofTask', () => {
  /** Starts a network with two pools, whose last balance proof is of epoch 1,000 and snapshot 5. */
  function begin(answers: Answers = {}): Map<bigint, Record<string, bigint>> {
    const snapshots = new Map<bigint, Record<string, bigint>>()
    const none = { timestamp: 0n, lastPoolId: 0n, nextPoolId: 0n }
    let serial = 7n
    fixture = new UpkeepFixture(createNetworkState([createProducer(1)], [createPool(1), createPool(2)]), {
      'accounting.takeSnapshot': () => serial + 1n,
      'accounting.getSnapshot': (id: bigint) => snapshots.get(id) ?? none,
      'accounting.getProofTargets': { poolIds: [1n], validators: [8n], queued: [2n] },
      'pools.publicKey': createPool(2).publicKey,
      'pools.pool': { sent: 96n },
      ...answers,
    }).start(1)
    fixture.due.set('accounting.takeSnapshot', () => {
      serial += 1n

      const timestamp = BigInt(fixture.epoch * SECONDS_PER_EPOCH + 12)
      snapshots.set(serial, { timestamp, lastPoolId: 2n, nextPoolId: 1n })
    })
    fixture.due.set('accounting.proveBalances', (call: Call) => {
      const { snapshotId } = getProofCall('proveBalances', call)
      snapshots.set(BigInt(snapshotId), { ...(snapshots.get(BigInt(snapshotId)) ?? none), nextPoolId: 3n })
      fixture.answers['accounting.lastProvenSnapshotId'] = BigInt(snapshotId)
      fixture.answers['stakingPool.lastProofAt'] = snapshots.get(BigInt(snapshotId))?.timestamp
      fixture.answers['payroll.auctionFrom'] =
        (snapshots.get(BigInt(snapshotId))?.timestamp ?? 0n) + BigInt(225 * SECONDS_PER_EPOCH)
    })
    return snapshots
  }

  const at = (epoch: number): void => {
    fixture.epoch = epoch as Epoch
  }

  it('proves when the pay covers the gas, or the last proof is very old', async () => {
    begin()
    at(1_449)
    await fixture.turns(2)
    assert.deepEqual(fixture.labels(), [])

    at(1_450)
    await fixture.turns(2)
    assert.deepEqual(fixture.labels(), ['accounting.takeSnapshot', 'accounting.proveBalances'])

    fixture.answers['payroll.priceAt'] = GAS_PER_UPKEEP_UNIT * GWEI
    at(1_675)
    await fixture.turns(2)
    assert.equal(fixture.labels().length, 2)

    at(1_676)
    await fixture.turns(2)
    assert.equal(fixture.labels().length, 4)
  })

  it('proves for the pay even right after somebody else’s unpaid proof', async () => {
    begin({
      'stakingPool.lastProofAt': BigInt(1_224 * SECONDS_PER_EPOCH),
      'payroll.priceAt': GAS_PER_UPKEEP_UNIT * GWEI,
    })
    at(1_230)
    await fixture.turns(2)
    assert.deepEqual(fixture.labels(), ['accounting.takeSnapshot', 'accounting.proveBalances'])
  })

  it('passes the contract’s proof targets to the prover', async () => {
    begin()
    at(1_450)
    await fixture.turns(2)

    const { validators, queued, first, size } = getProofCall('proveBalances', fixture.sent.at(-1)?.call)
    assert.equal(first, 1)
    assert.equal(size, 2)
    assert.deepEqual(validators, [8])
    assert.deepEqual(queued, [{ id: 2, publicKey: createPool(2).publicKey, amount: 96n }])
  })

  it('proves on time although it cannot predict the pause', async () => {
    begin({ 'producers.activeBondShares': ETHER })

    const slashed = createPool(1, { stage: 'stopped', isSlashed: true })
    fixture.network = createNetworkState([createProducer(1)], [slashed, createPool(2)])
    fixture.validators = [createValidator(1, { slashed: true })]
    at(1_450)
    await fixture.turns(2)
    assert.deepEqual(fixture.proven, ['slashedStake', 'proveBalances'])
    assert.deepEqual(fixture.labels(), ['accounting.takeSnapshot', 'accounting.proveBalances'])
  })

  it('ends a pause within one turn', async () => {
    begin({ 'stakingPool.isSlashingPaused': true })
    at(1_100)

    await fixture.blocks(1)

    assert.deepEqual(fixture.labels(), ['accounting.takeSnapshot', 'accounting.proveBalances'])
  })

  it('sends only one call in the last block of its turn', async () => {
    begin({ 'stakingPool.isSlashingPaused': true })
    await fixture.blocks(6)
    at(1_100)

    await fixture.blocks(1)

    assert.deepEqual(fixture.labels(), ['accounting.takeSnapshot'])
  })

  for (const { kind, epoch } of [
    { kind: 'a regular', epoch: 1_450 },
    { kind: 'an overdue', epoch: 5_000 },
  ]) {
    it(`stops ${kind} proof before the call that would spend the ETH for check-ins`, async () => {
      begin()
      const takeSnapshot = fixture.due.get('accounting.takeSnapshot')
      fixture.due.set('accounting.takeSnapshot', (call) => {
        takeSnapshot?.(call)
        fixture.wallet = CHECK_IN_RESERVE
      })
      at(epoch)

      await fixture.turns(2)

      assert.deepEqual(fixture.labels(), ['accounting.takeSnapshot'])
      assert.match(fixture.log.lines.join('\n'), /keep ETH for check-ins/)
    })
  }

  it('reports a slashing that happens during a large proof before the call that would complete it', async () => {
    const snapshots = begin()
    const snapshot = { timestamp: BigInt(1_450 * SECONDS_PER_EPOCH), lastPoolId: 1_500n, nextPoolId: 1n }
    snapshots.set(6n, snapshot)
    fixture.due.set('accounting.proveBalances', (call) => {
      const { first, size } = getProofCall('proveBalances', call)
      snapshots.set(6n, { ...snapshot, nextPoolId: BigInt(first + size) })
      fixture.validators = [createValidator(1, { slashed: true })]
    })
    fixture.due.set('pools.report', () => undefined)
    const context = { ...fixture.createRescueContext(), hasSent: () => fixture.labels().length === 3 }

    await proveAllBalances(context, { since: Number(snapshot.timestamp) })

    assert.deepEqual(fixture.labels(), ['accounting.proveBalances', 'accounting.proveBalances', 'pools.report'])
  })

  it('takes its snapshot although the report of a slashing cannot be proven', async () => {
    begin()
    fixture.validators = [createValidator(1, { slashed: true })]
    fixture.isStateGone = true
    at(1_450)
    await fixture.turns(2)
    assert.deepEqual(fixture.labels(), ['accounting.takeSnapshot'])
  })

  it('proves although the report of a slashing reverts', async () => {
    begin()
    fixture.validators = [createValidator(1, { slashed: true })]
    fixture.isRefused = ({ method }) => method === 'report'
    at(1_450)
    await fixture.turns(2)
    assert.deepEqual(fixture.labels(), ['accounting.takeSnapshot', 'accounting.proveBalances'])
  })

  it('A73 does not prove early for withdrawal requests, because nobody would be paid', async () => {
    begin({ 'withdrawalQueue.request': { shares: 1n, value: 500n * ETHER, requestedAt: REQUESTED } })
    fixture.poolEther = 500n * ETHER
    at(1_449)
    await fixture.turns(2)
    assert.deepEqual(fixture.labels(), [])
  })

  for (const { epoch, labels } of [
    { epoch: 1_226, labels: ['accounting.takeSnapshot', 'accounting.proveBalances'] },
    { epoch: 1_320, labels: ['accounting.proveBalances'] },
  ]) {
    it(`continues somebody else’s snapshot only if it pays for the gas: one of epoch ${epoch}, when the pay suffices in 1,325`, async () => {
      const snapshots = begin({ 'payroll.priceAt': GAS_PER_UPKEEP_UNIT * GWEI })
      at(1_325)
      snapshots.set(6n, { timestamp: BigInt(epoch * SECONDS_PER_EPOCH), lastPoolId: 2n, nextPoolId: 1n })
      await fixture.turns(2)
      assert.deepEqual(fixture.labels(), labels)
    })
  }

  it('splits a proof of many pools into several calls', async () => {
    const snapshots = begin()
    at(1_450)

    const snapshot = { timestamp: BigInt(1_450 * SECONDS_PER_EPOCH), lastPoolId: 500n, nextPoolId: 1n }
    snapshots.set(6n, snapshot)
    fixture.getCalldataSize = (call) => 400 * getProofCall('proveBalances', call).size
    fixture.due.set('accounting.proveBalances', (call) => {
      const { first, size } = getProofCall('proveBalances', call)
      snapshots.set(6n, { ...snapshot, nextPoolId: BigInt(first + size) })
      if (first + size > 500) fixture.answers['accounting.lastProvenSnapshotId'] = 6n
    })
    await fixture.turns(2)

    const pieces = fixture.sent.map(({ call }) => getProofCall('proveBalances', call))
    assert.deepEqual(
      pieces.map(({ first, size }) => [first, size]),
      [
        [1, 325],
        [326, 175],
      ],
    )
  })

  it('finishes a proof that another operator began', async () => {
    const snapshots = begin()
    at(1_451)

    const timestamp = BigInt(1_450 * SECONDS_PER_EPOCH)
    snapshots.set(6n, { timestamp, lastPoolId: 2n, nextPoolId: 2n })
    await fixture.turns(2)
    assert.deepEqual(fixture.labels(), ['accounting.proveBalances'])
    assert.equal(getProofCall('proveBalances', fixture.sent[0]?.call).first, 2)
  })

  it('ignores a snapshot from before the proof was due', async () => {
    const snapshots = begin()
    at(1_450)

    const timestamp = BigInt(1_226 * SECONDS_PER_EPOCH)
    snapshots.set(6n, { timestamp, lastPoolId: 2n, nextPoolId: 1n })
    await fixture.turns(2)
    assert.deepEqual(fixture.labels(), ['accounting.takeSnapshot', 'accounting.proveBalances'])
  })

  it('starts over in the next epoch if the beacon node has pruned the state', async () => {
    begin()
    at(1_450)
    fixture.isStateGone = true
    await fixture.turns(2)
    assert.deepEqual(fixture.labels(), ['accounting.takeSnapshot'])

    // Each try costs the gas of a snapshot.
    await fixture.turns(2)
    assert.deepEqual(fixture.labels(), ['accounting.takeSnapshot'])

    fixture.isStateGone = false
    at(1_451)
    await fixture.turns(2)
    assert.deepEqual(fixture.labels(), [
      'accounting.takeSnapshot',
      'accounting.takeSnapshot',
      'accounting.proveBalances',
    ])
  })
})
