import { checkDraw } from '../protocol/state/fair-draw.ts'
import { KeygenSession } from './keygen/session.ts'
import { generateKey } from './keygen/stages.ts'
import { Progress } from './progress.ts'
import { publish } from './publish.ts'
import { RotationSession } from './rotation/session.ts'
import { reshareKey } from './rotation/stages.ts'
import type { Run, Session } from './run.ts'
import type { Ceremony, CeremonyPorts } from './types.ts'

/** An attempt that has begun. `running` never resolves: it rejects with the signal's reason. */
export type Begun = { readonly session: Session; readonly progress: Progress; readonly running: Promise<never> }

/**
 * Runs one attempt from its first message to its publication (docs/dkg.md, docs/rotation.md).
 * join → deal → verify → agree → result → participate → publish → confirm. Only the stages up to
 * the result differ between the two ceremonies. A restarted or late member goes on where the others
 * are.
 */
export function beginAttempt(ports: CeremonyPorts, ceremony: Ceremony, signal: AbortSignal): Begun {
  function begin<Own extends Session>(session: Own, makeShares: (run: Run<Own>) => Promise<never>): Begun {
    const progress = new Progress(ports, ceremony, session.faults)
    const run = { ports, ceremony, session, progress, signal }
    const takePart = async (): Promise<never> => {
      progress.enter('join')
      // A present member says nothing before it knows that the next cluster was drawn fairly.
      if (ceremony.rotation?.view.dealer !== undefined) await checkDraw(ports.contracts, ceremony.context.round)
      signal.throwIfAborted()
      return Promise.race([makeShares(run), publish(run)])
    }
    return { session, progress, running: takePart() }
  }
  const { rotation, members } = ceremony
  if (rotation === undefined) return begin(new KeygenSession(ports, ceremony), generateKey)
  return begin(new RotationSession(ports, { ...rotation, members }), reshareKey)
}
