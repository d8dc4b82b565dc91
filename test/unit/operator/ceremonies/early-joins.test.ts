import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import {
  ATTEMPT_SLOTS,
  createMachine,
  getJoinSecret,
  join,
  joinKeys,
  WAIT_SLOTS,
} from '#test/support/operator/early-joins.ts'
import { memoryStore } from '#test/support/operator/pay.ts'

// A member is "early" if its join arrives within a wait of `WAIT_SLOTS` slots.
describe('trackEarlyJoins', () => {
  it('remembers across a restart who joined within the wait, with their join keys', async () => {
    const { start, passSlots } = createMachine()
    const firstRun = await start({ joins: [join(1), join(2)] })
    await passSlots(WAIT_SLOTS - 1)
    firstRun.receive(join(3))
    await passSlots(3)

    const restarted = await start()

    assert.deepEqual(restarted.listEarly(), [1, 2, 3])
    assert.equal(restarted.session.listJoins()[2]?.joinKey, joinKeys[2])
  })

  it('does not extend the wait after a restart', async () => {
    const { start, passSlots } = createMachine()
    await start({ joins: [join(1), join(2)] })
    await passSlots(WAIT_SLOTS - 2)
    const restarted = await start({ joins: [join(3)] })

    // The original wait ends after two of these slots.
    await passSlots(4)
    restarted.receive(join(4))

    assert.deepEqual(restarted.listEarly().toSorted(), [1, 2, 3])
  })

  it('remembers across a restart that an early member later sent a conflicting join', async () => {
    const { start, passSlots } = createMachine()
    const firstRun = await start({ joins: [join(1), join(2)] })
    await passSlots(2 * WAIT_SLOTS)
    const joinWithAnotherKey = join(2, getJoinSecret(4))
    firstRun.receive(joinWithAnotherKey)

    const restarted = await start()

    assert.equal(restarted.session.board.getStatements('join', joinWithAnotherKey.member).length, 2)
  })

  it('deletes the record of an attempt that is over', async () => {
    const store = memoryStore()
    const { start, passSlots } = createMachine(store)
    await start({ joins: [join(1)], attempt: 1 })
    assert.equal(store.size(), 1)

    await passSlots(2 * ATTEMPT_SLOTS)
    await start({ attempt: 3 })

    assert.equal(store.size(), 0)
  })

  it('continues with a warning if the store cannot be written', async () => {
    const { start, store, warnings } = createMachine()
    store.put = () => assert.fail('the disk is full')

    const { listEarly } = await start({ joins: [join(1), join(2)] })

    assert.deepEqual(listEarly(), [1, 2])
    assert.equal(warnings.length, 1)
    assert.match(warnings.join(), /early join/)
  })
})
