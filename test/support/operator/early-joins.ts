import type { Epoch, ProducerId } from '#common/ids.ts'
import type { Store } from '#common/store.ts'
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
export const WAIT_SLOTS = 10
export const ATTEMPT_SLOTS = 100
const { context, signers, join, joinKeys, getJoinSecret } = createCeremony(22n, 4)

export { getJoinSecret, join, joinKeys }

const members = signers.operators.map((operator, at) => createProducer(at + 1, operator, '0x' as never))

/** Creates member 1's machine. Each `start` is a new process with the same store, which begins by receiving `joins`. */
export function createMachine(store: Store = memoryStore()) {
  const scheduler = new Scheduler(0)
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
