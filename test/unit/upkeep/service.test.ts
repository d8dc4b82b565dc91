import assert from 'node:assert/strict'
import { afterEach, describe, it } from 'node:test'
import { listIds } from '#client/rules/network-state.ts'
import { toSlot } from '#common/parse.ts'
import { partialMock } from '#test/support/mock.ts'
import { listTurnCandidates, TURN_BLOCKS } from '#upkeep/state/turns.ts'
import { pickIdRange } from '#upkeep/task.ts'
import { createLaneTasks, MAX_POOLS_PER_LANE } from '#upkeep/tasks/lanes.ts'
import { createNetworkState, createProducer, UpkeepFixture } from './support.ts'

// Anyone may send an upkeep call, but all senders except the first would waste their gas. So operators take turns of
// `TURN_BLOCKS` blocks at each task. Most tests here use the task that requests a new pool.

const PRODUCER_IDS = listIds<number>(9)
/** In this many blocks, each producer has one turn at a task. */
const ROUND_BLOCKS = PRODUCER_IDS.length * TURN_BLOCKS
const network = createNetworkState(PRODUCER_IDS.map(createProducer))
const ascending = (a: number, b: number): number => a - b

describe('startUpkeep', () => {
  let fixture: UpkeepFixture
  afterEach(() => fixture.stop())

  /** Lets the contract accept one request for a pool, and refuse all later ones. */
  const allowOnePool = () => fixture.due.set('pools.requestPool', () => fixture.due.delete('pools.requestPool'))
  /** Lets the contract accept every request for a pool, so that one is sent in every turn. */
  const allowEndlessPools = () => fixture.due.set('pools.requestPool', () => undefined)

  it('sends a due call from only one of nine operators', async () => {
    fixture = new UpkeepFixture(network).start(...PRODUCER_IDS)
    allowOnePool()

    await fixture.blocks(3)

    assert.deepEqual(fixture.labels(), ['pools.requestPool'])
  })

  it('requests no pool while the fork schedules allow no deposit', async () => {
    fixture = new UpkeepFixture(network).start(...PRODUCER_IDS)
    fixture.mayDeposit = false
    allowOnePool()

    await fixture.blocks(3)

    assert.deepEqual(fixture.labels(), [])
  })

  it('sends a due call in the second turn if the operator of the first turn is down', async () => {
    // A first run shows who has the first turn.
    fixture = new UpkeepFixture(network).start(...PRODUCER_IDS)
    allowOnePool()
    await fixture.blocks(1)
    fixture.stop()
    const firstInTurn = fixture.sent[0]?.by

    fixture = new UpkeepFixture(network).start(...PRODUCER_IDS.filter((id) => id !== firstInTurn))
    allowOnePool()

    await fixture.blocks(TURN_BLOCKS - 1)
    assert.deepEqual(fixture.labels(), [])

    await fixture.blocks(1)
    assert.deepEqual(fixture.labels(), ['pools.requestPool'])
  })

  it('gives every operator a turn within one round', async () => {
    fixture = new UpkeepFixture(network).start(...PRODUCER_IDS)
    allowEndlessPools()

    await fixture.blocks(ROUND_BLOCKS)

    const senders = new Set(fixture.sent.map(({ by }) => by))
    assert.deepEqual(senders, new Set(PRODUCER_IDS))
  })

  it('gives three turns per round to an operator that runs three producers', async () => {
    fixture = new UpkeepFixture(network).start([1, 2, 3], 4, 5, 6, 7, 8, 9)
    allowEndlessPools()

    await fixture.blocks(ROUND_BLOCKS)

    // The first block is the end of a turn from the round before.
    const round = fixture.sent.slice(1)
    assert.equal(round.length, PRODUCER_IDS.length)
    assert.equal(round.filter(({ by }) => by === 1).length, 3)
  })

  it('gives the turns of 27 producers that have withdrawn their bonds to the 9 others, one sender per turn', async () => {
    const hasBond = (id: number): boolean => PRODUCER_IDS.includes(id)
    const producers = listIds<number>(36).map((id) => ({ ...createProducer(id), isBondWithdrawn: !hasBond(id) }))
    const stillRunningWithoutBond = 10
    const turns = producers.length
    fixture = new UpkeepFixture(createNetworkState(producers)).start(...PRODUCER_IDS, stillRunningWithoutBond)
    allowEndlessPools()

    await fixture.blocks(turns * TURN_BLOCKS - 1)

    // A turn has only 16 random fallbacks, so a few turns may find no producer with a bond.
    const senders = fixture.sent.map(({ by }) => by)
    assert.ok(senders.length >= turns - 2 && senders.length <= turns, `${senders.length} calls in ${turns} turns`)
    assert.ok(senders.every(hasBond))
  })

  it('keeps the turns of producers whose bonds were withdrawn early, as only a wind-down allows', async () => {
    const left = { at: 0, bondUnlocksAt: Number.MAX_SAFE_INTEGER }
    const producers = PRODUCER_IDS.map((id) => ({ ...createProducer(id), isBondWithdrawn: true, left }))
    fixture = new UpkeepFixture(createNetworkState(producers)).start(...PRODUCER_IDS)
    allowEndlessPools()

    await fixture.blocks(ROUND_BLOCKS)

    assert.deepEqual(new Set(fixture.sent.map(({ by }) => by)), new Set(PRODUCER_IDS))
  })

  it('reads only the last ids in each block of a huge network, plus one lane of pools in its turn', async () => {
    const lastIds = { producerId: 95_000, poolId: 19_000 }
    const LANE = 5
    const laneCount = Math.ceil(lastIds.poolId / MAX_POOLS_PER_LANE)
    // A lane's turns have 8 blocks, so turn 2 begins with block 16.
    const [ownId = 0] = listTurnCandidates(`pools/${LANE}`, 2, lastIds.producerId)
    const reads: string[] = []

    const recordRead = (answer: unknown) => (ids?: readonly number[]) => {
      reads.push(ids === undefined ? 'last ids' : `ids ${ids[0]} to ${ids.at(-1)}`)
      return answer
    }

    fixture = new UpkeepFixture(createNetworkState([createProducer(ownId)]), {
      'views.lastIds': recordRead(lastIds),
      'views.producers': recordRead([]),
      'views.pools': recordRead([]),
    }).start(ownId)

    await fixture.blocks(15)
    assert.deepEqual(reads.splice(0), Array(15).fill('last ids'))

    // The mock has no pools, so the reader stops after the lane's first ten ids.
    await fixture.blocks(1)
    assert.deepEqual(reads, ['last ids', `ids ${LANE} to ${LANE + 9 * laneCount}`])
  })

  describe('if a task’s request to the execution client keeps failing', () => {
    async function failForTwoRounds(): Promise<void> {
      fixture = new UpkeepFixture(network, {
        'withdrawalQueue.finalize': () => {
          throw new Error('connection refused')
        },
      }).start(1)
      await fixture.blocks(2 * ROUND_BLOCKS)
    }

    it('logs the error only once', async () => {
      await failForTwoRounds()

      const failures = fixture.log.lines.filter((line) => line.startsWith('upkeep failed, will retry'))
      assert.deepEqual(failures, ['upkeep failed, will retry {"task":"finalize","reason":"connection refused"}'])
    })

    it('sends the task’s call in its next turn after the client has recovered', async () => {
      await failForTwoRounds()

      fixture.answers['withdrawalQueue.finalize'] = 1n
      fixture.due.set('withdrawalQueue.finalize', () => undefined)
      await fixture.blocks(ROUND_BLOCKS)

      assert.ok(fixture.labels().includes('withdrawalQueue.finalize'))
    })
  })

  it('reports a required task as failing if the beacon node serves no finality checkpoints', async () => {
    fixture = new UpkeepFixture(network).start(1)
    fixture.getFinality = () => Promise.reject(new Error('no checkpoints'))

    await fixture.blocks(1)

    const failingTasks = fixture.log.tasks
      .list()
      .map(({ isOptional, failure }) => ({ isOptional, reason: failure?.reason }))
    assert.deepEqual(failingTasks, [{ isOptional: false, reason: 'no checkpoints' }])
  })

  it('keeps reporting a task’s failure in the next turn, in which that task only backs off', async () => {
    fixture = new UpkeepFixture(createNetworkState([createProducer(1)])).start(1)
    fixture.due.set('clock.adoptSlotNumber', () => {
      throw new Error('connection refused')
    })

    await fixture.blocks(2 * TURN_BLOCKS)

    const reasons = fixture.log.tasks.list().map(({ failure }) => failure?.reason)
    assert.deepEqual(reasons, ['connection refused'])
  })

  it('sends nothing after its signal has aborted', async () => {
    fixture = new UpkeepFixture(network).start(...PRODUCER_IDS)
    allowOnePool()

    fixture.stop()
    await fixture.blocks(ROUND_BLOCKS)

    assert.deepEqual(fixture.labels(), [])
  })
})

// A lane is a group of pools that one task maintains.
describe('createLaneTasks', () => {
  /** Runs each lane's task only as far as its request for its pools, and returns the ids that each has requested. */
  async function listLanes(poolCount: number): Promise<readonly (readonly number[])[]> {
    const lanes: (readonly number[])[] = []

    const getPools = async (ids: readonly number[]): Promise<never> => {
      lanes.push(ids)
      throw new Error('the test needs no more')
    }

    await Promise.allSettled(
      createLaneTasks(poolCount).map(({ run }) => run(partialMock({ networkReader: { getPools } }))),
    )
    return lanes
  }

  for (const poolCount of [0, 3, 1_024, 1_025, 19_000]) {
    it(`puts each of ${poolCount} pools into exactly one lane of at most 64`, async () => {
      const lanes = await listLanes(poolCount)

      assert.deepEqual(lanes.flat().sort(ascending), listIds(poolCount))
      assert.ok(lanes.every(({ length }) => length <= MAX_POOLS_PER_LANE))
    })
  }
})

describe('pickIdRange', () => {
  const PAGE_SIZE = 50

  it('reaches all of 990 ids in 100 turns, even if those turns come at fixed intervals', () => {
    const LAST_ID = 990
    const slotsOfTurns = listIds<number>(100).map((turn) => toSlot(2_000 * turn))

    const picked = slotsOfTurns.flatMap((slot) => pickIdRange({ slot }, LAST_ID, PAGE_SIZE))

    assert.deepEqual([...new Set(picked)].sort(ascending), listIds(LAST_ID))
  })

  it('returns nothing if there are no ids', () => {
    assert.deepEqual(pickIdRange({ slot: toSlot(7) }, 0, PAGE_SIZE), [])
  })
})
