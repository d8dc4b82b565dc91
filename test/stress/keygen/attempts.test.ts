import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { EPOCH_MS, GENESIS_MS } from './support/chain.ts'
import type { Tamper } from './support/member.ts'
import { assertCompleted } from './support/oracle.ts'
import { createWorld, type World } from './support/world.ts'

/** Attempts of 8 epochs. Three of four members are enough from epoch 20 on. */
const periods = { deadline: 200, ceremonyDeadline: 4 }

const passUntil = (world: World, epoch: number): Promise<void> =>
  world.pass(GENESIS_MS + epoch * EPOCH_MS - world.scheduler.now)
const listAttempts = ({ members }: World): readonly (readonly number[])[] =>
  members.map(({ signer }) => signer.inner.ceremonyStates.listAttempts().map(({ attempt }) => attempt))

/** Returns a cluster whose result is included in the last epoch of attempt 1. Finality stops before it. */
async function withLateResult(test: Parameters<typeof createWorld>[0]): Promise<World> {
  const world: World = await createWorld(test, {
    size: 4,
    periods,
    sendFailure: () => (world.chain.epoch < 7 ? 'unreachable' : undefined),
  })
  world.chain.lag = Infinity
  world.chain.draw(0)
  await passUntil(world, 20)
  assert.deepEqual(
    world.chain.completed.map(({ result, lasted }) => [result.attempt, lasted]),
    [[1, 7]],
  )
  return world
}

describe('attempts at a key generation', () => {
  it('wait for all members at first, deal nothing meanwhile, and go on without one after a tenth of the deadline', async (test) => {
    const world = await createWorld(test, { size: 4, periods, absent: [2] })
    const others = world.members.filter(({ id }) => id !== 2)
    world.chain.draw(0)
    await passUntil(world, 19.9)
    const failed = { registered: false, reason: 'no join key of member 2' }
    for (const { stages, ended, signer } of others) {
      assert.deepEqual([stages, ended], [['join'], [failed, failed]])
      assert.deepEqual(
        signer.inner.ceremonyStates.listAttempts().map(({ attempt }) => attempt),
        [3],
      )
    }
    await world.until('the registration', () => world.chain.registered)
    assert.equal(world.chain.completed[0]?.result.attempt, 3)
    assertCompleted(world, { holders: others })
  })

  it('give a share to a member that starts in a later attempt', async (test) => {
    const world = await createWorld(test, { size: 4, periods, absent: [2] })
    world.chain.draw(0)
    await passUntil(world, 12)
    await world.members[1]?.start()
    await world.until('the registration', () => world.chain.registered)
    assert.equal(world.chain.completed[0]?.result.attempt, 2)
    assertCompleted(world)
  })

  it('publish no key while a member that has joined proves no share, until fewer members are required', async (test) => {
    const world = await createWorld(test, { size: 4, periods: { ...periods, ceremonyDeadline: 20 } })
    const [, gone = assert.fail()] = world.members
    gone.onStage = (stage) => stage === 'result' && gone.kill()
    world.chain.draw(0)
    await world.until('the registration', () => world.chain.registered, 24 * EPOCH_MS)
    assert.equal(world.chain.completed[0]?.lasted, 20)
  })

  it('keep the shares of a result that is not finalized, however many later attempts begin', async (test) => {
    const world = await withLateResult(test)
    assert.deepEqual(listAttempts(world), [[1], [1], [1], [1]])
    world.chain.lag = 0
    await passUntil(world, 23)
    assert.deepEqual(listAttempts(world), [[], [], [], []])
    assertCompleted(world)
  })

  it('make another key only when the finalized chain shows that a reorg has removed the result', async (test) => {
    const world = await withLateResult(test)
    world.chain.reorganize()
    await passUntil(world, 22)
    assert.deepEqual(listAttempts(world), [[1], [1], [1], [1]])
    world.chain.lag = 0
    await world.until('a second registration', () => world.chain.completed.length === 2)
    const [first, second] = world.chain.completed
    assert.ok(second && second.result.attempt > 2 && second.groupKey !== first?.groupKey)
    await world.pass(EPOCH_MS)
    assertCompleted(world)
  })

  it('end with the deadline of the pool, whose key could no longer be deposited', async (test) => {
    const world = await createWorld(test, { size: 4, periods: { ...periods, deadline: 11 }, absent: [2, 3] })
    const [first = assert.fail()] = world.members
    world.chain.draw(0)
    await passUntil(world, 12.5)
    assert.equal(first.ended.length, 2)
    await passUntil(world, 30)
    assert.deepEqual([first.ended.length, first.signer.inner.ceremonyStates.listAttempts()], [2, []])
  })
})

describe('an attempt whose last epoch has passed, but is not final', () => {
  it('goes on without sending its result, and ends when finality resumes', async (test) => {
    const world = await createWorld(test, { size: 4, periods, sendFailure: () => 'unreachable' })
    const [first = assert.fail()] = world.members
    world.chain.lag = Infinity
    world.chain.draw(0)
    await passUntil(world, 8.1)
    const tries = new Map(world.chain.tries)
    await passUntil(world, 20)
    assert.deepEqual([first.ended.length, world.chain.tries], [0, tries])
    world.chain.lag = 0
    await passUntil(world, 22)
    assert.equal(first.ended.length, 1)
  })

  it('gives a late member its share, but nobody endorses the result', async (test) => {
    const world = await createWorld(test, { size: 4, periods, absent: [2] })
    world.chain.lag = Infinity
    world.chain.draw(0)
    await passUntil(world, 9)
    await world.members[1]?.start()
    await passUntil(world, 14)
    for (const { stages } of world.members) assert.equal(stages.at(-1), 'participate')
  })

  it('does not go on with fewer members than its last epoch required', async (test) => {
    const world = await createWorld(test, { size: 4, periods, absent: [2] })
    world.chain.lag = Infinity
    world.chain.draw(0)
    await passUntil(world, 24)
    assert.deepEqual(world.members[0]?.stages, ['join'])
  })

  it('ends by the clock at the deadline of a new pool, and does not begin again after a restart', async (test) => {
    const world = await createWorld(test, { size: 4, periods: { ...periods, deadline: 11 }, absent: [2, 3] })
    const [first = assert.fail()] = world.members
    world.chain.lag = Infinity
    world.chain.draw(0)
    await passUntil(world, 12.5)
    first.kill()
    await first.start()
    await passUntil(world, 16)
    assert.deepEqual([first.ended.length, first.stages], [1, ['join']])
  })

  it('ends if the node no longer follows the pool', async (test) => {
    let isDropped = false
    const dropPool: Tamper = ({ chain }) => ({
      chain: {
        ...chain,
        view() {
          const view = chain.view()
          return isDropped ? { ...view, finalized: { ...view.finalized, pools: new Map() } } : view
        },
      },
    })
    const world = await createWorld(test, { size: 4, periods, absent: [2], faulty: new Map([[1, dropPool]]) })
    world.chain.lag = Infinity
    world.chain.draw(0)
    await passUntil(world, 9)
    isDropped = true
    await passUntil(world, 11)
    assert.equal(world.members[0]?.ended.length, 1)
  })
})
