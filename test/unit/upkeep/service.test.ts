import assert from 'node:assert/strict'
import { afterEach, describe, it } from 'node:test'
import { listIds } from '#client/network-state.ts'
import { toSlot } from '#common/parse.ts'
import { partialMock } from '#test/support/mock.ts'
import { listTurnCandidates, TURN_BLOCKS } from '#upkeep/state/turns.ts'
import { pickIdRange } from '#upkeep/task.ts'
import { createLaneTasks, MAX_POOLS_PER_LANE } from '#upkeep/tasks/lanes.ts'
import { createNetworkState, createProducer, UpkeepFixture } from './support.ts'

const PRODUCERS = 9
const all = Array.from({ length: PRODUCERS }, (_, at) => at + 1)
const network = createNetworkState(all.map((id) => createProducer(id)))

describe('startUpkeep', () => {
  let fixture: UpkeepFixture
  afterEach(() => fixture.stop())

  /** Lets one pool be requested. Afterwards the contract refuses. */
  const requestOnce = (): void => {
    fixture.due.set('pools.requestPool', () => fixture.due.delete('pools.requestPool'))
  }

  it('sends a due call from only one operator', async () => {
    fixture = new UpkeepFixture(network).start(...all)
    requestOnce()
    await fixture.blocks(3)
    assert.deepEqual(fixture.labels(), ['pools.requestPool'])
  })

  it('requests no pool while the fork schedules allow no deposit', async () => {
    fixture = new UpkeepFixture(network).start(...all)
    fixture.mayDeposit = false

    requestOnce()
    await fixture.blocks(3)

    assert.deepEqual(fixture.labels(), [])
  })

  it('passes a task to the next operator if one is down', async () => {
    fixture = new UpkeepFixture(network).start(...all)
    requestOnce()
    await fixture.blocks(1)

    const [first] = fixture.sent
    fixture.stop()

    const survivors = all.filter((id) => id !== first?.by)
    fixture = new UpkeepFixture(network).start(...survivors)
    requestOnce()
    await fixture.blocks(TURN_BLOCKS - 1)
    assert.deepEqual(fixture.labels(), [])

    await fixture.blocks(1)
    assert.deepEqual(fixture.labels(), ['pools.requestPool'])
  })

  it('spreads the turns over all operators', async () => {
    fixture = new UpkeepFixture(network).start(...all)
    fixture.due.set('pools.requestPool', () => undefined)
    await fixture.blocks(PRODUCERS * TURN_BLOCKS)
    assert.equal(new Set(fixture.sent.map(({ by }) => by)).size, PRODUCERS)
  })

  it('gives an operator one turn for each of its producers', async () => {
    fixture = new UpkeepFixture(network).start([1, 2, 3], 4, 5, 6, 7, 8, 9)
    fixture.due.set('pools.requestPool', () => undefined)

    const turns = PRODUCERS * TURN_BLOCKS
    await fixture.blocks(turns)
    assert.equal(fixture.sent.slice(1).filter(({ by }) => by === 1).length, 3)
    assert.equal(fixture.sent.length, PRODUCERS + 1, 'the first block ends a turn, and the last begins one')
  })

  it('passes each turn of a producer without a bond to one fallback', async () => {
    const producers = Array.from({ length: 4 * PRODUCERS }, (_, at) => ({
      ...createProducer(at + 1),
      isBondWithdrawn: at >= PRODUCERS,
    }))
    fixture = new UpkeepFixture(createNetworkState(producers)).start(...all, PRODUCERS + 1)
    fixture.due.set('pools.requestPool', () => undefined)
    await fixture.blocks(producers.length * TURN_BLOCKS - 1)
    assert.ok(
      fixture.sent.length <= producers.length && fixture.sent.length >= producers.length - 2,
      `${fixture.sent.length} turns`,
    )
    assert.ok(fixture.sent.every(({ by }) => by <= PRODUCERS))
  })

  it('needs one read per block among 95,000 producers, plus one lane of pools in its turn', async () => {
    const producerId = 95_000
    const poolId = 19_000
    const calls = [] as string[]
    const [self = 0] = listTurnCandidates('pools/5', 2, producerId)

    const recordCall = (answer: unknown) => (ids?: readonly number[]) => {
      calls.push(ids === undefined ? 'last ids' : `${ids[0]} to ${ids.at(-1)}`)
      return answer
    }

    fixture = new UpkeepFixture(createNetworkState([createProducer(self)]), {
      'views.lastIds': recordCall({ producerId, poolId }),
      'views.producers': recordCall([]),
      'views.pools': recordCall([]),
    }).start(self)
    await fixture.blocks(15)
    assert.deepEqual(calls.splice(0), Array(15).fill('last ids'))

    await fixture.blocks(1)
    assert.deepEqual(calls, ['last ids', `5 to ${5 + 9 * Math.ceil(poolId / MAX_POOLS_PER_LANE)}`])
  })

  it('puts each pool into exactly one lane of at most 64', async () => {
    for (const last of [0, 3, 1_024, 1_025, 19_000]) {
      const lanes: (readonly number[])[] = []
      const pools = async (ids: readonly number[]) => Promise.reject(lanes.push(ids))
      await Promise.allSettled(
        createLaneTasks(last).map(({ run }) => run(partialMock({ networkReader: { getPools: pools } }))),
      )
      assert.ok(lanes.every(({ length }) => length <= MAX_POOLS_PER_LANE))
      assert.deepEqual(
        lanes.flat().sort((a, b) => a - b),
        listIds(last),
      )
    }
  })

  it('reaches every id with pickIdRange, even if an operator’s turns come at fixed intervals', () => {
    const rows = listIds<number>(100).map((turn) => pickIdRange({ slot: toSlot(2_000 * turn) }, 990, 50))
    assert.deepEqual(
      [...new Set(rows.flat())].sort((a, b) => a - b),
      listIds(990),
    )
    assert.deepEqual(pickIdRange({ slot: toSlot(7) }, 0, 50), [])
  })

  it('continues after a client’s error, and logs each error once', async () => {
    fixture = new UpkeepFixture(network, {
      'withdrawalQueue.finalize': () => {
        throw new Error('connection refused')
      },
    }).start(1)
    await fixture.blocks(PRODUCERS * TURN_BLOCKS * 2)

    const failures = () => fixture.log.lines.filter((line) => line.startsWith('upkeep failed, will retry'))
    assert.deepEqual(failures(), ['upkeep failed, will retry {"task":"finalize","reason":"connection refused"}'])

    fixture.answers['withdrawalQueue.finalize'] = 1n
    fixture.due.set('withdrawalQueue.finalize', () => undefined)
    await fixture.blocks(PRODUCERS * TURN_BLOCKS)
    assert.ok(fixture.labels().includes('withdrawalQueue.finalize'))
  })

  it('reports missing finality checkpoints as the failure of a task that seats need', async () => {
    fixture = new UpkeepFixture(network).start(1)
    fixture.getFinality = () => Promise.reject(new Error('no checkpoints'))
    await fixture.blocks(1)

    const failures = fixture.log.tasks.list().map(({ isOptional, failure }) => [isOptional, failure?.reason])
    assert.deepEqual(failures, [[false, 'no checkpoints']])
  })

  it('keeps the failure of a task while that task backs off', async () => {
    fixture = new UpkeepFixture(createNetworkState([createProducer(1)])).start(1)
    fixture.due.set('clock.adoptSlotNumber', () => {
      throw new Error('connection refused')
    })
    await fixture.blocks(2 * TURN_BLOCKS)

    const failures = fixture.log.tasks.list().map(({ failure }) => failure?.reason)
    assert.deepEqual(failures, ['connection refused'])
  })

  it('stops when its signal aborts', async () => {
    fixture = new UpkeepFixture(network).start(...all)
    fixture.stop()
    requestOnce()
    await fixture.blocks(PRODUCERS * TURN_BLOCKS)
    assert.deepEqual(fixture.labels(), [])
  })
})
