import assert from 'node:assert/strict'
import { afterEach, describe, it } from 'node:test'
import { listIds, type Pool } from '#client/network-state.ts'
import type { Epoch } from '#common/ids.ts'
import type { Call } from '#contracts/ports.ts'
import { partialMock } from '#test/support/mock.ts'
import { MAX_POOLS_PER_LANE } from '#upkeep/tasks/lanes.ts'
import { reportChanges } from '#upkeep/tasks/pools.ts'
import {
  type Answers,
  createNetworkState,
  createPool,
  createProducer,
  createValidator,
  ETHER,
  getProofCall,
  RULES,
  SECONDS_PER_EPOCH,
  UpkeepFixture,
} from './support.ts'

const GWEI = 10n ** 9n

let fixture: UpkeepFixture
afterEach(() => fixture?.stop())

// test/contracts/upkeep.test.ts has the tasks on the real contracts. Here are sizes, fees and urgencies.
describe('Tasks with proofs', () => {
  const begin = (pools: readonly Pool[], answers: Answers = {}): UpkeepFixture => {
    fixture = new UpkeepFixture(createNetworkState([createProducer(1)], pools), answers).start(1)
    return fixture
  }

  it('draw when the seed is final', async () => {
    begin([], { 'clusters.oldestRequest': 1_000n, 'clusters.nextDrawId': 4n, 'clusters.getSeedEpoch': 999n })
    fixture.due.set('clusters.draw', () => undefined)
    await fixture.blocks(2)
    assert.deepEqual(fixture.proven, [])

    fixture.epoch = 1_002 as Epoch

    const getMaxCandidates = (call: Call | undefined) => getProofCall('draw', call).maxCandidates
    fixture.estimateGas = (call) => (getMaxCandidates(call) > 100 ? undefined : 9_000_000n)
    await fixture.blocks(1)
    assert.deepEqual(fixture.labels(), ['clusters.draw'])
    assert.equal(getMaxCandidates(fixture.sent[0]?.call), 64, 'as many candidates as the gas allows')
  })

  it('report changed validators, all urgently except for a new index', async () => {
    const stages = ['deposited', 'deposited', 'indexed', 'indexed', 'exiting', 'exiting', 'stopped', 'stopped'] as const
    begin(stages.map((stage, at) => createPool(at + 1, { stage })))

    const [exiting, exited] = [1_002, 1_001].map((exitEpoch) => ({ exitEpoch, withdrawableEpoch: exitEpoch + 256 }))
    fixture.validators = [
      createValidator(2),
      createValidator(3),
      createValidator(4, exiting),
      createValidator(5, exiting),
      createValidator(6, exited),
      createValidator(7, { ...exited, slashed: true }),
      createValidator(8, { exitEpoch: 700, withdrawableEpoch: 1_001, balance: 5n as never }),
    ]
    fixture.due.set('pools.report', () => undefined)
    await fixture.blocks(1)

    const reports = fixture.sent.map((sent) => {
      const { pool, minStatus } = getProofCall('report', sent.call)
      return `${pool.id} ${minStatus.stage} ${sent.call.urgency ?? 1}`
    })
    assert.deepEqual(reports.sort(), ['2 indexed 1', '4 exiting 10', '6 stopped 10', '7 stopped 10', '8 closed 10'])
  })

  it('back off after a reverted report, but report a slashing at once', async () => {
    begin([createPool(1, { stage: 'deposited' })])
    fixture.validators = [createValidator(1)]

    for (const [epoch, tries] of [
      [1_001, 1],
      [1_002, 2],
      [1_003, 2],
    ]) {
      fixture.epoch = epoch as Epoch
      await fixture.blocks(3)
      assert.equal(fixture.proven.length, tries)
    }

    fixture.validators = [createValidator(1, { slashed: true, exitEpoch: 1_010 })]
    await fixture.blocks(1)
    assert.equal(fixture.proven.length, 3)
  })

  it('withdraw from pools if open requests lack ETH and a pool can provide it', async () => {
    begin([createPool(1), createPool(2)], {
      'stakingPool.freeEther': -50n * ETHER,
      'poolWithdrawals.pendingEther': 10n * ETHER,
      'poolWithdrawals.candidates': [2n, 1n],
      'poolWithdrawals.lastBeaconWithdrawal': { amount: 0n, epoch: 0n, dueEpoch: 0n, isExit: false },
    })
    fixture.due.set('poolWithdrawals.withdrawFromPools', () => undefined)
    fixture.validators = [createValidator(1, { activationEpoch: 900 }), createValidator(2, { exitEpoch: 990 })]
    fixture.network = createNetworkState([createProducer(1)], [createPool(1), createPool(2, { stage: 'stopped' })])
    await fixture.blocks(1)
    assert.deepEqual(fixture.labels(), [])

    fixture.validators = [createValidator(1), createValidator(2)]
    await fixture.blocks(1)

    const { call } = fixture.sent[0] ?? assert.fail('nothing sent')
    const { shortfall, candidates } = getProofCall('withdraw', call)
    assert.equal(shortfall, 40n * ETHER)
    assert.deepEqual(candidates, [2, 1])
    assert.equal(call.value, 14n)
  })

  it('confirm unconfirmed withdrawals, once a state of a later epoch is provable', async () => {
    const createRequest = (id: number) => ({
      amount: id === 1 || id === 4 ? 0n : 32n * GWEI,
      epoch: 1_001n,
      dueEpoch: id === 2 ? 1_050n : 0n,
      isExit: false,
    })
    begin(
      [1, 2, 3, 4].map((id) => createPool(id)),
      { 'poolWithdrawals.pendingEther': 64n * ETHER, 'poolWithdrawals.lastBeaconWithdrawal': createRequest },
    )
    fixture.due.set('poolWithdrawals.confirmWithdrawal', () => undefined)
    await fixture.blocks(1)
    assert.deepEqual(fixture.labels(), [])

    fixture.epoch = 1_002 as Epoch
    await fixture.blocks(1)
    assert.deepEqual(
      fixture.sent.map(({ call }) => getProofCall('confirmWithdrawal', call).pool.id),
      [3],
    )
  })
})

describe('windDownTask', () => {
  it('sends twice the current request fee plus 1 gwei for each exit, and not --max-exit-fee', async () => {
    fixture = new UpkeepFixture(createNetworkState([createProducer(1)], [createPool(1), createPool(2)]), {
      'stakingPool.isWoundDown': true,
    })
    fixture.maxExitFee = ETHER / 100n
    fixture.requestFee = 5n
    fixture.validators = [createValidator(1), createValidator(2)]
    fixture.due.set('poolWithdrawals.exitAll', () => undefined)
    await fixture.start(1).blocks(3)
    assert.equal(fixture.sent[0]?.call.value, 2n * (GWEI + 10n))
  })

  it('declares the wind-down if balances are no longer proven, and then exits the pools', async () => {
    fixture = new UpkeepFixture(createNetworkState([createProducer(1)], [createPool(1), createPool(2)]), {
      'windDown.declarableFrom': 0n,
    }).start(1)
    fixture.validators = [createValidator(1), createValidator(2, { exitEpoch: 9_000 })]
    fixture.due.set('windDown.declare', () => {
      fixture.answers['stakingPool.isWoundDown'] = true
    })
    fixture.due.set('poolWithdrawals.exitAll', () => undefined)
    // The operator comes back after an outage. Balance proofs get the grace period first.
    fixture.epoch = (1_000 + RULES.windDownAfter) as Epoch
    await fixture.follow(fixture.epoch + 3 * RULES.attemptLength)
    assert.deepEqual(fixture.labels(), [])

    fixture.epoch = (fixture.epoch + 1) as Epoch
    await fixture.blocks(3)
    assert.deepEqual(fixture.labels(), ['windDown.declare', 'poolWithdrawals.exitAll'])

    const { args, value } = fixture.sent[1]?.call ?? assert.fail('nothing sent')
    assert.deepEqual(args, [[1]])
    assert.equal(value, 7n)
  })

  it('declares the wind-down if a request is older than `unpaidAfter`, but not while ETH is on its way', async () => {
    const requested = 1_000
    const due = 1_000 + RULES.unpaidAfter
    fixture = new UpkeepFixture(createNetworkState([createProducer(1)]), {
      'stakingPool.lastProofAt': BigInt(due * SECONDS_PER_EPOCH),
      'withdrawalQueue.waitingSince': BigInt(requested * SECONDS_PER_EPOCH),
      'accounting.lastPausedAt': 0n,
      'windDown.declarableFrom': 0n,
    }).start(1)
    fixture.due.set('windDown.declare', () => undefined)
    fixture.epoch = (due - 150) as Epoch
    await fixture.follow(due - 1)
    fixture.answers['poolWithdrawals.pendingEther'] = ETHER
    await fixture.follow(due + 1)
    assert.deepEqual(fixture.labels(), [])

    fixture.answers['poolWithdrawals.pendingEther'] = 0n
    await fixture.blocks(1)
    assert.deepEqual(fixture.labels(), ['windDown.declare'])
  })

  /** Starts a wound-down network of 32 active pools. Returns a function that lists the pools of each call so far. */
  function beginExits(): () => readonly (readonly number[])[] {
    const ids = listIds<number>(32)
    const pools = ids.map((id) => createPool(id))
    fixture = new UpkeepFixture(createNetworkState([createProducer(1)], pools), {
      'stakingPool.isWoundDown': true,
    }).start(1)
    fixture.validators = ids.map((id) => createValidator(id))
    fixture.due.set('poolWithdrawals.exitAll', () => undefined)
    return () => fixture.sent.map(({ call }) => call.args[0] as readonly number[])
  }

  it('exits each pool once, at three per turn of two blocks', async () => {
    const listCalls = beginExits()

    await fixture.blocks(26)

    assert.deepEqual(
      listCalls().map(({ length }) => length),
      [...Array(10).fill(3), 2],
    )
    assert.deepEqual(new Set(listCalls().flat()), new Set(listIds(32)))
  })

  it('exits only as many pools per call as the gas allows', async () => {
    const listCalls = beginExits()
    fixture.estimateGas = ({ args }) => 4_000_000n * BigInt((args[0] as readonly number[]).length)

    await fixture.blocks(1)

    assert.equal(listCalls()[0]?.length, 3)
  })
})

describe('Exits of retired pools', () => {
  /** Starts a network in which every pool is retired, and due to exit. */
  function beginRetired(count: number, answers: Answers = {}): void {
    const ids = listIds<number>(count)
    const pools = ids.map((id) => createPool(id, { clusterStage: 'retired' }))
    fixture = new UpkeepFixture(createNetworkState([createProducer(1)], pools), {
      'poolWithdrawals.lastBeaconWithdrawal': { amount: 0n, epoch: 0n, dueEpoch: 0n, isExit: false },
      ...answers,
    }).start(1)
    fixture.validators = ids.map((id) => createValidator(id))
    fixture.due.set('poolWithdrawals.exitPool', () => undefined)
  }

  const listExitedPools = () => fixture.sent.map(({ call }) => getProofCall('exit', call).pool.id)

  it('come at 12 per turn of eight blocks, although 48 lanes could each send one per turn', async () => {
    beginRetired(48 * MAX_POOLS_PER_LANE)

    await fixture.blocks(7)

    assert.equal(listExitedPools().length, 12)
  })

  it('reach each of 48 lanes within four epochs', async () => {
    beginRetired(48 * MAX_POOLS_PER_LANE)
    await fixture.blocks(7)

    for (let epochs = 1; epochs < 4; epochs++) {
      fixture.epoch = (fixture.epoch + 1) as Epoch
      await fixture.turns(1)
    }

    assert.equal(new Set(listExitedPools().map((id) => id % 48)).size, 48)
  })

  for (const { pending, exits } of [
    { pending: 1_023n, exits: 1 },
    { pending: 1_024n, exits: 0 },
  ]) {
    it(`${exits === 0 ? 'wait' : 'continue'} while the ETH of ${pending} full pools is on its way`, async () => {
      beginRetired(1, { 'poolWithdrawals.pendingEther': pending * RULES.maxPoolSize })

      await fixture.blocks(1)

      assert.equal(listExitedPools().length, exits)
    })
  }
})

describe('createUpkeepPayTask', () => {
  it('claims the pay once it is worth much more than the gas', async () => {
    const network = createNetworkState([createProducer(1), createProducer(2)])
    fixture = new UpkeepFixture(network, {
      'payroll.claimableUpkeep': { shares: ETHER / 1_000n, snapshotIds: [4n] },
    }).start(1)
    fixture.due.set('payroll.claimUpkeep', () => undefined)
    await fixture.blocks(1)
    assert.deepEqual(fixture.labels(), [])

    fixture.answers['payroll.claimableUpkeep'] = { shares: ETHER / 100n, snapshotIds: [4n] }
    await fixture.blocks(1)
    assert.deepEqual(fixture.labels(), [])

    fixture.epoch = (1_001 + RULES.balanceProofInterval) as Epoch
    await fixture.blocks(2)
    assert.deepEqual(fixture.labels(), ['payroll.claimUpkeep'])
    assert.deepEqual(fixture.sent[0]?.call.args, [[4n]])
  })
})

it('reportChanges reports a slashing even if this turn has already sent a transaction', async () => {
  const proven: string[] = []
  const context = partialMock<Parameters<typeof reportChanges>[0]>({
    epoch: 1_000,
    hasSent: () => true,
    pools: [createPool(1, { stage: 'indexed' })],
    beacon: {
      getValidators: async () => [createValidator(1, { slashed: true, exitEpoch: 1_009, withdrawableEpoch: 9_000 })],
    },
    backoff: { isDelayed: () => false, begin() {} },
    proofs: {
      runStep: (work) => work(),
      prove: async ({ kind }: { readonly kind: string }) => void proven.push(kind),
    },
  })
  await reportChanges(context)
  assert.deepEqual(proven, ['report'])
})

it('reportChanges asks the beacon node for a past state only if the head shows a change', async () => {
  const listStates = async (validator: Parameters<typeof createValidator>[1]): Promise<readonly string[]> => {
    const states: string[] = []

    const getValidators = async (_: unknown, state: string) => {
      states.push(state)
      return [createValidator(1, validator)]
    }

    const context = {
      slot: 32_000,
      epoch: 1_000,
      pools: [createPool(1, { stage: 'indexed' })],
      beacon: { getValidators },
    }
    await reportChanges(partialMock({ ...context, backoff: { isDelayed: () => true } }))
    return states
  }

  assert.deepEqual(await listStates({}), ['head'])
  assert.deepEqual(await listStates({ exitEpoch: 1_009 }), ['head', '32000'])
})
