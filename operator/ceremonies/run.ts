import type { MemberIndex, Milliseconds, ProducerId } from '../../client/ids.ts'
import { epochAt, slotsInMs, timeOfEpoch } from '../../ethereum/core/slots.ts'
import { sleep } from '../../ethereum/core/time.ts'
import type { Endorsement, ResultMessage, SignatureMessage } from '../protocol/messages/ceremony-codec.ts'
import { membersNeeded } from './attempts.ts'
import type { Board, Posting } from './board.ts'
import type { FaultLog } from './faults.ts'
import type { Progress } from './progress.ts'
import type { Ceremony, CeremonyPorts } from './types.ts'

/** The statements that end both ceremonies, on the board. */
export type EndorsementKinds = { readonly result: ResultMessage; readonly signature: SignatureMessage }

/** Returns an endorsement as the board takes it. `never` fits the body of either kind. */
export function endorsementPosting(message: Endorsement, bytes: Uint8Array): Posting<Endorsement['kind'], never> {
  return { kind: message.kind, author: message.member, body: message as never, bytes, sealed: null }
}

/** Exchanges the messages of one attempt. Each ceremony has its own statements beside these. */
export type Session = {
  readonly faults: FaultLog
  readonly board: Pick<Board<EndorsementKinds>, 'until' | 'wake' | 'got' | 'has' | 'missing'>
  say(message: Endorsement): void
  /** Takes a message from a producer of the ceremony. Drops anything that does not fit. */
  receive(from: ProducerId, bytes: Uint8Array): void
  close(): void
}

/** What every stage works with. The signal aborts when the attempt is over. */
export type Run<Own extends Session = Session> = {
  readonly ports: CeremonyPorts
  readonly ceremony: Ceremony
  readonly session: Own
  readonly progress: Progress
  readonly signal: AbortSignal
}

/** Returns `size` member numbers, from the first one on. */
export const membersTo = (size: number, from = 1): readonly MemberIndex[] =>
  Array.from({ length: size }, (_, at) => (from + at) as MemberIndex)

/** Waits for some slots. */
export function pause(run: Run, slots: number): Promise<void> {
  return sleep(run.ports.clock, slotsInMs(run.ports, slots), run.signal)
}

/**
 * Resolves with the probe's first answer (see `Board.until`). After some slots it resolves with
 * undefined.
 */
export function waitForSlots<T>(run: Run, probe: () => T | undefined, slots: number): Promise<T | undefined> {
  return waitUntil(run, probe, (run.ports.clock.now() + slotsInMs(run.ports, slots)) as Milliseconds)
}

async function waitUntil<T>(run: Run, probe: () => T | undefined, time: Milliseconds): Promise<T | undefined> {
  const { clock } = run.ports
  const { board } = run.session
  let isOver = false
  const cancel = clock.at(time, () => {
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

/**
 * Waits until as many members of the drawn cluster are there as the epoch asks for
 * (`membersNeeded`). `present` returns these members.
 */
export async function waitForMembers(run: Run, present: () => readonly MemberIndex[]): Promise<void> {
  const { ports, ceremony, progress } = run
  const { size } = ceremony.context
  const { spec } = ports.beacon
  const epochNow = (): number => epochAt(spec, ports.clock.now())
  const isEnough = (): true | undefined => {
    const found = present()
    progress.waitFor(membersTo(size).filter((member) => !found.includes(member)))
    return found.length >= membersNeeded(size, ceremony, epochNow()) ? true : undefined
  }
  // Each epoch asks again, because fewer members are enough as time passes.
  while ((await waitUntil(run, isEnough, timeOfEpoch(spec, epochNow() + 1))) === undefined);
}
