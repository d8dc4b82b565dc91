import { checkDraw } from '../protocol/state/fair-draw.ts'
import { Progress } from './progress.ts'
import { publish } from './publish.ts'
import { Session } from './session.ts'
import { makeShares } from './stages.ts'
import type { Ceremony, CeremonyPorts } from './types.ts'

/**
 * `running` never resolves. It rejects with an error of a stage, or with the signal's reason when the attempt is over.
 */
export type RunningAttempt = {
  readonly session: Session
  readonly progress: Progress
  readonly running: Promise<never>
}

/**
 * Starts one attempt at a ceremony, which gives a newly drawn cluster its shares of a pool's key (docs/dkg.md). Two
 * tasks run side by side: `makeShares` creates the shares (join → deal → verify → agree → result), and `publish` gets
 * the result on chain (participate → publish → confirm). A restarted or late member catches up from the messages that
 * the others resend.
 */
export function beginAttempt(ports: CeremonyPorts, ceremony: Ceremony, signal: AbortSignal): RunningAttempt {
  const { context } = ceremony
  const session = new Session(ports, ceremony)
  const progress = new Progress(ports, ceremony, session.faults)
  const run = { ports, ceremony, session, progress, signal }

  const takePart = async (): Promise<never> => {
    progress.enter('join')
    // In a rotation (`context.current` is set) the dealers are the cluster that holds the key now. A dealer first
    // checks that enough producers were eligible when the next cluster was drawn.
    if (context.current !== undefined && context.dealer !== undefined) await checkDraw(ports.contracts, context.drawId)
    signal.throwIfAborted()
    return Promise.race([makeShares(run), publish(run)])
  }

  return { session, progress, running: takePart() }
}
