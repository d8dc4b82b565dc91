import { EMPTY_NETWORK } from '#client/rules/network-state.ts'
import { toProducerId } from '#common/parse.ts'
import { exchangeForks } from '#operator/app/forks/announcements.ts'
import type { MessageHandler } from '#operator/ports/peers.ts'
import { encodeForkAnnouncement } from '#operator/protocol/messages/fork.ts'
import { ProcessClock, Scheduler } from '#test/support/simulation/scheduler.ts'
import { type Flood, SIZE } from './qbft.ts'

export async function openForks(): Promise<{ readonly receive: (bytes: Uint8Array) => void }> {
  const handlers = new Set<MessageHandler>()

  const onMessage = (_: unknown, handler: MessageHandler) => {
    handlers.add(handler)
    return () => handlers.delete(handler)
  }

  exchangeForks(
    {
      clock: new ProcessClock(new Scheduler(0)),
      spec: { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: 32 },
      ownProducerIds: [toProducerId(1)],
      network: { status: () => [], forProducer: () => ({ send() {}, onMessage }) },
      getState: () => EMPTY_NETWORK,
      forks: { getFirstSchedule: () => undefined, listSchedules: () => [] },
    },
    new AbortController().signal,
  )
  return { receive: (bytes) => handlers.forEach((handler) => void handler(toProducerId(SIZE), bytes)) }
}

export const forkFloods = (): Readonly<Record<string, Flood<Uint8Array>>> => ({
  'a new epoch each time': (at) => encodeForkAnnouncement({ version: '0x08000000', epoch: at }),
})
