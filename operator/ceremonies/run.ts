import type { MemberIndex, Milliseconds } from '#common/ids.ts'
import { sleep } from '#common/time.ts'
import { getEpochAt, getEpochStartTime, slotsToMs } from '#ethereum/spec/slots.ts'
import { getRequiredMemberCount, listMemberIndices } from './attempts.ts'
import type { Progress } from './progress.ts'
import type { Session } from './session.ts'
import type { Ceremony, CeremonyPorts } from './types.ts'

/** What every stage works with. The signal aborts when the attempt is over. */
export type AttemptRun = {
  readonly ports: CeremonyPorts
  readonly ceremony: Ceremony
  readonly session: Session
  readonly progress: Progress
  readonly signal: AbortSignal
}

/** Waits for some slots. */
export function sleepSlots(run: AttemptRun, slots: number): Promise<void> {
  return sleep(run.ports.clock, slotsToMs(run.ports, slots), run.signal)
}

/**
 * Never resolves.
 * @throws The signal's reason when the attempt is over.
 */
export function waitForEnd({ session, signal }: AttemptRun): Promise<never> {
  return session.board.until<never>(() => undefined, signal)
}

/** Like `BulletinBoard.until`, but resolves with undefined after `slots`. */
export function waitForSlots<T>(run: AttemptRun, probe: () => T | undefined, slots: number): Promise<T | undefined> {
  return waitUntil(run, probe, (run.ports.clock.now() + slotsToMs(run.ports, slots)) as Milliseconds)
}

async function waitUntil<T>(run: AttemptRun, probe: () => T | undefined, time: Milliseconds): Promise<T | undefined> {
  const { clock } = run.ports
  const { board } = run.session
  let isOver = false
  const cancel = clock.at(time, () => {
    isOver = true
    board.notifyWaiters()
  })

  try {
    const outcome = await board.until(() => {
      const value = probe()
      return value === undefined && !isOver ? undefined : { value }
    }, run.signal)
    return outcome.value
  } finally {
    cancel()
  }
}

/** Waits until `listReady` returns as many drawn members as the current epoch requires (`getRequiredMemberCount`). */
export async function waitForMembers(run: AttemptRun, listReady: () => readonly MemberIndex[]): Promise<void> {
  const { ports, ceremony, progress } = run
  const { size } = ceremony.context
  const { spec } = ports.beacon
  const getCurrentEpoch = (): number => getEpochAt(spec, ports.clock.now())

  const isEnough = (): true | undefined => {
    const ready = listReady()
    progress.setWaitingFor(listMemberIndices(size).filter((member) => !ready.includes(member)))

    // An attempt that lacked members until its last epoch has no result, so nobody should deal in it afterwards.
    const epoch = Math.min(getCurrentEpoch(), ceremony.until - 1)
    return ready.length >= getRequiredMemberCount(size, ceremony, epoch) ? true : undefined
  }

  // Check again at the start of each epoch, because fewer members are required as time passes.
  while ((await waitUntil(run, isEnough, getEpochStartTime(spec, getCurrentEpoch() + 1))) === undefined);
}
