import type { DutyMessage } from '#ethereum/spec/validator-messages.ts'
import type { DutyStages } from '../pipeline.ts'
import type { Duty } from '../types.ts'
import type { StagePorts } from './ports.ts'
import { signMessage } from './ports.ts'

/**
 * Returns the stages for a message that all members know in advance, so they need no consensus. They only exchange
 * partial signatures, and publish nothing: another duty takes the group signature from `Partials`.
 */
export function createKnownMessageStages<D extends Duty>(
  ports: Pick<StagePorts, 'beacon' | 'signer' | 'partials'>,
  getMessage: (duty: D) => DutyMessage,
): DutyStages<D, DutyMessage> {
  const { partials } = ports
  return {
    wait: async () => {},
    fetch: async (duty) => getMessage(duty),
    agree: async (_, fetch) => ({ value: await fetch(), round: 0 }),
    sign: (duty, message) => signMessage(ports, duty, message),
    share: (duty, signed, signal) => partials.share(duty, signed, signal),
    aggregate: (duty, signal) => partials.aggregate(duty, signal),
    broadcast: async () => {},
  }
}
