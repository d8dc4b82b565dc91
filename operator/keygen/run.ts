import type { Milliseconds } from '../../client/ids.ts'
import { slotsInMs } from '../../ethereum/core/slots.ts'
import { sleep } from '../../ethereum/core/time.ts'
import type { Ceremony, CeremonyPorts } from '../ceremonies/types.ts'
import type { Progress } from './progress.ts'
import type { KeygenSession } from './session.ts'

/** What every stage of a key generation works with. The signal aborts when the round is over. */
export type KeygenRun = {
  readonly ports: CeremonyPorts
  readonly ceremony: Ceremony
  readonly session: KeygenSession
  readonly progress: Progress
  /**
   * Returns whether the head shows the pool's key. Then there is nothing to publish, but late
   * members still need the messages.
   */
  readonly isRegistered: () => boolean
  readonly signal: AbortSignal
}

/** Waits for some slots. */
export function pause(run: KeygenRun, slots: number): Promise<void> {
  return sleep(run.ports.clock, slotsInMs(run.ports, slots), run.signal)
}

/**
 * Resolves with the probe's first answer (see `Board.until`). After some slots it resolves with
 * undefined.
 */
export async function waitForSlots<T>(run: KeygenRun, probe: () => T | undefined, slots: number): Promise<T | undefined> {
  const { clock } = run.ports
  const { board } = run.session
  let isOver = false
  const cancel = clock.at((clock.now() + slotsInMs(run.ports, slots)) as Milliseconds, () => {
    isOver = true
    board.wake()
  })
  try {
    const outcome = await board.until(() => {
      const answer = probe()
      return answer === undefined && !isOver ? undefined : { answer }
    }, run.signal)
    return outcome.answer
  } finally {
    cancel()
  }
}
