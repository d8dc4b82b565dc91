import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Epoch, ProducerId } from '#common/ids.ts'
import { trackEarlyJoins } from '#operator/ceremonies/early-joins.ts'
import { Progress } from '#operator/ceremonies/progress.ts'
import { Session } from '#operator/ceremonies/session.ts'
import type { CeremonyPorts } from '#operator/ceremonies/types.ts'
import { encodeCeremony, type JoinMessage } from '#operator/protocol/messages/ceremony-codec.ts'
import { verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { partialMock } from '#test/support/mock.ts'
import { createCeremony } from '#test/support/operator/dkg.ts'
import { memoryStore } from '#test/support/operator/pay.ts'
import { createProducer } from '#test/support/simulation/keygen/chain.ts'
import { ProcessClock, Scheduler } from '#test/support/simulation/scheduler.ts'

const SLOT_MS = 1_000
const WAIT_SLOTS = 10
const ATTEMPT_SLOTS = 100
const { context, signers, join, joinKeys, getJoinSecret } = createCeremony(22n, 4)
const members = signers.operators.map((operator, at) => createProducer(at + 1, operator, '0x' as never))

/** Creates member 1's machine. Each `start` is a new process with the same store, which begins by receiving `joins`. */
function createMachine() {
  const scheduler = new Scheduler(0)
  const store = memoryStore()
  const warnings: string[] = []
  const ports = partialMock<CeremonyPorts>({
    self: 1,
    clock: new ProcessClock(scheduler),
    beacon: { spec: { genesisTimeMs: 0, slotDurationMs: SLOT_MS, slotsPerEpoch: 1 } },
    network: { self: 1, send() {} },
    observer: { onProgress() {} },
    log: { debug() {}, warn: (message: string) => warnings.push(message) },
    store,
    verifyEcdsa,
  })

  async function start({ joins = [] as readonly JoinMessage[], attempt = 1 } = {}) {
    const from = 0 as Epoch
    const until = (attempt * ATTEMPT_SLOTS) as Epoch
    const ceremony = { context: { ...context, attempt }, members, since: from, deadline: until, from, until }
    const session = new Session(ports, ceremony)
    const progress = new Progress(ports, ceremony, session.faults)
    const run = { ports, ceremony, session, progress, signal: new AbortController().signal }
    const receive = (message: JoinMessage): void => session.receive(2 as ProducerId, encodeCeremony(context, message))
    joins.forEach(receive)

    const gathered = Promise.resolve()
    const listEarly = trackEarlyJoins(run, gathered, WAIT_SLOTS)
    await gathered
    return { session, receive, listEarly }
  }

  const passSlots = (slots: number): Promise<void> => scheduler.run(scheduler.now + slots * SLOT_MS, () => false)
  return { start, passSlots, store, warnings }
}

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
    const { start, passSlots, store } = createMachine()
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
