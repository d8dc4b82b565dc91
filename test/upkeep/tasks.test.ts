import assert from 'node:assert/strict'
import { afterEach, describe, it } from 'node:test'
import type { Epoch, MemberIndex } from '../../client/ids.ts'
import { toEpoch, toProducerId } from '../../ethereum/core/parse.ts'
import type { Pool } from '../../upkeep/core/network.ts'
import type { Call } from '../../upkeep/core/ports/chain.ts'
import { clusterTasks } from '../../upkeep/tasks/clusters.ts'
import { type Answers, ETHER, networkOf, poolOf, producerOf, RULES, SLOTS_PER_EPOCH, UpkeepWorld, validatorOf } from './support.ts'

const MEMBERS = [1, 2, 3, 4]
const GWEI = 10n ** 9n

/** Returns what was to be proven for a call: the world in memory sends it as the call's argument. */
const aboutOf = (sent: Pick<UpkeepWorld['sent'][number], 'call'> | undefined): unknown => sent?.call.args[0] ?? assert.fail('nothing sent')

let world: UpkeepWorld
afterEach(() => world?.stop())

describe('Tasks about clusters', () => {
  const producers = MEMBERS.map((id) => producerOf(id, { leaving: id === 2 ? toEpoch(900) : undefined }))
  const replacement = (changes: Partial<Pool['replacement']>) => ({ ...poolOf(1).replacement, ...changes })
  /** The tasks that a pool adds to those that there always are. */
  const tasksOf = (epoch: number, changes: Partial<Pool>): readonly string[] => {
    const network = networkOf(producers, [poolOf(7, { members: [1, 3].map(toProducerId), ...changes })])
    const moment = { network, epoch: toEpoch(epoch), slot: (epoch * SLOTS_PER_EPOCH) as never }
    return clusterTasks(moment, RULES as never)
      .map(({ id }) => id)
      .slice(3)
  }
  const ceremony = { round: 3, attempt: 0, members: [], since: toEpoch(1_000) }
  const place = 1 as MemberIndex

  it('name members that have left, once', () => {
    const members = [1, 2, 3].map(toProducerId)
    assert.deepEqual(tasksOf(600, { members }), ['clusters/nameLeaver/7/2'])
    assert.deepEqual(tasksOf(501, { members, replacement: replacement({ out: [2 as MemberIndex] }) }), [])
  })

  it('request a draw when the cluster is old, or a member is out for some time', () => {
    assert.deepEqual(tasksOf(1_499, {}), [])
    assert.deepEqual(tasksOf(1_500, {}), ['clusters/requestDraw/7'])
    assert.deepEqual(tasksOf(1_500, { isEnding: true }), [])
    assert.deepEqual(tasksOf(1_500, { validatorIndex: undefined }), [])
    assert.deepEqual(tasksOf(509, { replacement: replacement({ out: [place] }) }), [])
    assert.deepEqual(tasksOf(510, { replacement: replacement({ out: [place] }) }), ['clusters/requestDraw/7'])
    assert.deepEqual(tasksOf(510, { replacement: replacement({ out: [place], retryFrom: toEpoch(511) }) }), [])
  })

  it('request another draw after a key generation that failed, and none before the first draw', () => {
    assert.deepEqual(tasksOf(600, { members: [], validatorIndex: undefined }), [])
    const failed = { members: [], validatorIndex: undefined, replacement: replacement({ retryFrom: toEpoch(600) }) }
    assert.deepEqual(tasksOf(599, failed), [])
    assert.deepEqual(tasksOf(600, failed), ['clusters/requestDraw/7'])
  })

  it('end ceremonies that came to nothing, and pools whose key cannot rotate', () => {
    assert.deepEqual(tasksOf(1_048, { ceremony }), [])
    assert.deepEqual(tasksOf(1_049, { ceremony }), ['keyGeneration/failDkg/7'])
    const rotation = { ceremony: { ...ceremony, attempt: 2 }, replacement: replacement({ retryFrom: toEpoch(60) }) }
    assert.deepEqual(tasksOf(1_049, rotation), ['rotations/failRotation/7'])
    assert.deepEqual(tasksOf(1_060, rotation), ['rotations/failRotation/7', 'exitStuck/7'])
  })
})

describe('Tasks with proofs', () => {
  const begin = (pools: readonly Pool[], answers: Answers = {}): UpkeepWorld => {
    world = new UpkeepWorld(networkOf([producerOf(1)], pools), answers).start(1)
    return world
  }

  it('draw when the seed is known', async () => {
    begin([], { 'clusters.oldestRequest': 1_000n, 'clusters.nextDraw': 4n, 'clusters.seedEpochOf': 1_001n })
    world.due.set('clusters.draw', () => undefined)
    await world.blocks(2)
    assert.deepEqual(world.proven, [])
    world.epoch = 1_002 as Epoch
    const placesOf = (call: Call | undefined) => (aboutOf(call && { call }) as { readonly places: number }).places
    world.gasOf = (call) => (placesOf(call) > 100 ? undefined : 9_000_000n)
    await world.blocks(1)
    assert.deepEqual(world.labels(), ['clusters.draw'])
    assert.equal(placesOf(world.sent[0]?.call), 64, 'as many places as the gas allows')
  })

  it('prove a pool when the beacon chain has its validator', async () => {
    begin([poolOf(1, { validatorIndex: undefined, isFilled: false })])
    await world.blocks(2)
    assert.deepEqual(world.proven, [])
    world.validators = [validatorOf(1)]
    await world.blocks(1)
    assert.deepEqual(world.proven, ['prove'])
  })

  it('fill a pool when enough ETH is free, and try again later what was refused', async () => {
    begin([poolOf(1, { isFilled: false })], { 'stakingPool.freeEther': 30n * ETHER })
    world.validators = [validatorOf(1, { status: 'pending_initialized' })]
    await world.blocks(2)
    assert.deepEqual(world.proven, [])
    world.answers['stakingPool.freeEther'] = 32n * ETHER
    await world.blocks(3)
    assert.deepEqual(world.proven, ['fill'])
    world.epoch = 1_002 as Epoch
    await world.blocks(3)
    assert.deepEqual(world.proven, ['fill', 'fill'])
    world.epoch = 1_003 as Epoch
    await world.blocks(3)
    assert.deepEqual(world.proven, ['fill', 'fill'])
    // A full pool waits for nothing.
    world.answers['stakingPool.freeEther'] = RULES.poolMax
    world.due.set('pools.fill', () => undefined)
    await world.blocks(1)
    assert.deepEqual(world.labels(), ['pools.fill'])
  })

  it('fill a pool that a gift has made eligible, without any ETH', async () => {
    begin([poolOf(1, { isFilled: false })])
    world.validators = [validatorOf(1, { status: 'pending_queued' })]
    await world.blocks(1)
    assert.deepEqual(world.proven, ['fill'])
  })

  it('report exits and slashings that are news, and close what is empty', async () => {
    const pools = [1, 2, 3, 4, 5].map((id) => poolOf(id, { isEnding: id > 2 }))
    begin(pools)
    const exit = { exitEpoch: 900, withdrawableEpoch: 1_200 }
    world.validators = [
      validatorOf(1),
      validatorOf(2, exit),
      validatorOf(3, exit),
      validatorOf(4, { ...exit, slashed: true }),
      validatorOf(5, { exitEpoch: 900, withdrawableEpoch: 1_000, balance: 5n as never }),
    ]
    const done = ({ args, method }: Call): void => {
      const { id } = (args[0] as { readonly pool: Pool }).pool
      const changed = poolOf(id, { isEnding: true, isSlashed: true, isClosed: method === 'close' })
      world.network = { ...world.network, pools: new Map([...world.network.pools, [id, changed]]) }
    }
    for (const label of ['pools.report', 'counts.close']) world.due.set(label, done)
    await world.turns(4)
    const about = world.sent.map(({ label, call }) => [label, (call.args[0] as { pool: { id: number } }).pool.id])
    assert.deepEqual(about, [
      ['pools.report', 2],
      ['pools.report', 4],
      ['counts.close', 5],
    ])
  })

  it('show that a pool loses ETH, again after a count interval, if it has lost enough by then', async () => {
    begin([poolOf(1)], { 'poolWithdrawals.seen': { epoch: 0n, balance: 0n } })
    world.validators = [validatorOf(1)]
    world.due.set('poolWithdrawals.exitIdle', () => {
      world.answers['poolWithdrawals.seen'] = { epoch: BigInt(world.epoch), balance: world.validators[0]?.balance }
    })
    await world.blocks(1)
    assert.deepEqual(world.labels(), [])
    world.finalized = [validatorOf(1, { balance: (480n * GWEI + 1n) as never })]
    await world.turns(1)
    assert.equal(world.labels().length, 1)
    assert.equal(world.sent[0]?.call.value, 7n)
    // Parts per million that were lost, count intervals since the last proof, and the proofs in all.
    for (const [lost, intervals, proofs] of [
      [30n, 0.9, 1],
      [20n, 1, 1],
      [21n, 1, 2],
      [21n, 2, 2],
      [41n, 2, 3],
      [1n, 7, 3],
      [1n, 7.1, 4],
      [-1n, 1, 5],
    ] as const) {
      const seen = world.answers['poolWithdrawals.seen'] as { readonly epoch: bigint; readonly balance: bigint }
      world.epoch = (Number(seen.epoch) + intervals * RULES.countInterval) as Epoch
      const now = seen.balance - (seen.balance * lost) / 1_000_000n
      world.validators = [validatorOf(1, { balance: now as never })]
      world.finalized = [validatorOf(1, { balance: (now + 1n) as never })]
      await world.turns(1)
      assert.equal(world.labels().length, proofs, `${lost} ppm after ${intervals} intervals`)
    }
  })

  it('take ETH out of pools when open requests lack it, and a pool can give', async () => {
    begin([poolOf(1), poolOf(2)], {
      'stakingPool.freeEther': -50n * ETHER,
      'poolWithdrawals.coming': 10n * ETHER,
      'poolWithdrawals.candidates': [2n, 1n],
      'poolWithdrawals.asked': { amount: 0n, epoch: 0n, until: 0n, isExit: false },
    })
    world.due.set('poolWithdrawals.withdrawFromPools', () => undefined)
    world.validators = [validatorOf(1, { activationEpoch: 900 }), validatorOf(2, { exitEpoch: 990 })]
    world.network = networkOf([producerOf(1)], [poolOf(1), poolOf(2, { isEnding: true })])
    await world.blocks(1)
    assert.deepEqual(world.labels(), [])
    world.validators = [validatorOf(1), validatorOf(2)]
    await world.blocks(1)
    const { call } = world.sent[0] ?? assert.fail('nothing sent')
    const { lacking, candidates } = call.args[0] as { readonly lacking: bigint; readonly candidates: readonly number[] }
    assert.deepEqual([lacking, candidates, call.value], [40n * ETHER, [2, 1], 14n])
    // The fee for many pools together may be more than any operator has.
    world.wallet = 20n
    world.epoch = 1_002 as Epoch
    await world.turns(1)
    assert.equal(world.sent[1]?.call.value, 10n)
  })

  it('show requests that nobody has shown, once they can be seen', async () => {
    const asked = (id: number) => ({ amount: id === 1 ? 0n : 32n * GWEI, epoch: 1_001n, until: id === 2 ? 1_050n : 0n, isExit: false })
    begin(
      [1, 2, 3, 4].map((id) => poolOf(id)),
      { 'poolWithdrawals.coming': 64n * ETHER, 'poolWithdrawals.asked': asked },
    )
    world.due.set('poolWithdrawals.showExit', () => undefined)
    await world.blocks(1)
    assert.deepEqual(world.labels(), [])
    world.epoch = 1_002 as Epoch
    await world.blocks(1)
    assert.deepEqual(
      world.sent.map(({ call }) => (call.args[0] as { pool: { id: number } }).pool.id),
      [3],
    )
  })
})

describe('The end of the network', () => {
  it('is declared when nobody counts any more, and then pools are asked to exit', async () => {
    world = new UpkeepWorld(networkOf([producerOf(1)], [poolOf(1), poolOf(2)]), { 'counts.snapshot': 6n }).start(1)
    world.validators = [validatorOf(1), validatorOf(2, { exitEpoch: 9_000 })]
    world.due.set('windDown.declare', () => {
      world.answers['stakingPool.isEnded'] = true
    })
    world.due.set('poolWithdrawals.exitAll', () => undefined)
    world.epoch = 6_999 as Epoch
    await world.blocks(1)
    assert.deepEqual(world.labels(), [])
    world.epoch = 7_000 as Epoch
    await world.blocks(3)
    assert.deepEqual(world.labels(), ['windDown.declare', 'poolWithdrawals.exitAll'])
    const { args, value } = world.sent[1]?.call ?? assert.fail('nothing sent')
    assert.deepEqual([args, value], [[[1]], 7n])
  })

  it('asks as many pools at a time as the gas allows, and the others next', async () => {
    const ids = Array.from({ length: 32 }, (_, at) => at + 1)
    const pools = ids.map((id) => poolOf(id))
    world = new UpkeepWorld(networkOf([producerOf(1)], pools), { 'stakingPool.isEnded': true }).start(1)
    world.validators = ids.map((id) => validatorOf(id))
    world.gasOf = ({ args }) => 600_000n * BigInt((args[0] as readonly number[]).length)
    world.due.set('poolWithdrawals.exitAll', () => undefined)
    await world.blocks(3)
    const asked = world.sent.map(({ call }) => call.args[0])
    assert.deepEqual(asked, [ids.slice(0, 22), ids.slice(22)])
  })
})

describe('Pay for upkeep', () => {
  it('is claimed when it is worth much more than the gas', async () => {
    const network = networkOf([producerOf(1), producerOf(2)])
    world = new UpkeepWorld(network, { 'payroll.upkeepOf': { shares: ETHER / 1_000n, snapshotIds: [4n] } }).start(1)
    world.due.set('payroll.claimUpkeep', () => undefined)
    await world.blocks(1)
    assert.deepEqual(world.labels(), [])
    world.answers['payroll.upkeepOf'] = { shares: ETHER / 100n, snapshotIds: [4n] }
    await world.blocks(1)
    assert.deepEqual(world.labels(), [])
    world.epoch = (1_001 + RULES.countInterval) as Epoch
    await world.blocks(2)
    assert.deepEqual(world.labels(), ['payroll.claimUpkeep'])
    assert.deepEqual(world.sent[0]?.call.args, [[4n]])
  })
})
