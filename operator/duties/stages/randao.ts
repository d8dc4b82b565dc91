import type { Root } from '../../../client/ids.ts'
import type { DutyStages } from '../pipeline.ts'
import { DutyError } from '../reasons.ts'
import type { RandaoDuty } from '../types.ts'
import { knownRootStages } from './known-root.ts'
import type { StagePorts } from './ports.ts'

/** Returns the stages that sign the RANDAO reveal of a coming proposal. */
export function randaoStages(ports: StagePorts): DutyStages<RandaoDuty, Root> {
  const { beacon, partials, time } = ports
  return {
    ...knownRootStages(ports, ({ slot }) => beacon.signingRoots.randao(time.epochOf(slot))),
    // The proposal must not wait for the thread that reads blocks.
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
