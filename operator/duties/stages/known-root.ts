import type { Root } from '../../../client/ids.ts'
import type { DutyStages } from '../pipeline.ts'
import type { Duty } from '../types.ts'
import type { StagePorts } from './ports.ts'
import { signRoot } from './ports.ts'

/**
 * Returns the stages of a signature whose content all members know. They only exchange partial
 * signatures, and publish nothing. Another duty takes the group signature from `Partials`.
 */
export function knownRootStages<D extends Duty>(
  ports: Pick<StagePorts, 'signer' | 'partials' | 'time'>,
  rootOf: (duty: D) => Root,
): DutyStages<D, Root> {
  const { partials } = ports
  return {
    wait: async () => {},
    fetch: async (duty) => rootOf(duty),
    agree: async (_, fetch) => ({ value: await fetch(), round: 0 }),
    sign: (duty, signingRoot) => signRoot(ports, duty, signingRoot),
    share: (duty, signed, signal) => partials.share(duty, signed, signal),
    aggregate: (duty, signal) => partials.aggregate(duty, signal),
    broadcast: async () => {},
  }
}
