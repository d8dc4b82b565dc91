import type { DutyMessage } from '#ethereum/spec/validator-messages.ts'
import type { DutyStages } from '../pipeline.ts'
import { DutyError } from '../reasons.ts'
import type { RandaoDuty } from '../types.ts'
import { createKnownMessageStages } from './known-message.ts'
import type { StagePorts } from './ports.ts'

/** Returns the stages that sign the RANDAO reveal of a coming proposal. */
export function createRandaoStages(ports: StagePorts): DutyStages<RandaoDuty, DutyMessage> {
  const { beacon, partials, time } = ports
  return {
    ...createKnownMessageStages(ports, ({ slot }) => ({ type: 'randao', epoch: time.getEpoch(slot) })),
    // Start the worker thread that decodes blocks now, so that the proposal does not have to wait for it.
    wait: async () => beacon.expectBlock(),
    aggregate: async (duty, signal) => {
      try {
        return await partials.aggregate(duty, signal)
      } catch (cause) {
        throw new DutyError('NO_RANDAO', undefined, { cause })
      }
    },
  }
}
