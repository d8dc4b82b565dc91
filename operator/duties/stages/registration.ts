import { reasonOf } from '../../../client/errors.ts'
import type { BuilderRegistration } from '../../../ethereum/core/ports/beacon.ts'
import type { DutyStages } from '../pipeline.ts'
import { DutyError } from '../reasons.ts'
import type { RegistrationDuty } from '../types.ts'
import type { StagePorts } from './ports.ts'
import { signMessage } from './ports.ts'
import { gasLimitAt } from './preferences.ts'

/**
 * Returns the stages that sign whom builders have to pay for the blocks of a pool. The gas limit
 * stays as it is. All members take it from the block that decided the epoch's attesters.
 */
export function registrationStages(ports: StagePorts): DutyStages<RegistrationDuty, BuilderRegistration> {
  const { beacon, builders, partials, time } = ports
  return {
    wait: async () => {},
    async fetch({ pool, slot }, signal) {
      const { dependentRoot } = await beacon.attesterDuties(time.epochOf(slot), [pool.validatorIndex], signal).catch((cause) => {
        throw new DutyError('NO_BEACON_DATA', reasonOf(cause), { cause })
      })
      const gasLimit = Number(await gasLimitAt(beacon, dependentRoot, signal))
      return { publicKey: pool.publicKey, feeRecipient: pool.feeRecipient, gasLimit, timestamp: Math.floor(time.startOf(slot) / 1000) }
    },
    agree: async (_, fetch) => ({ value: await fetch(), round: 0 }),
    sign: (duty, registration) => signMessage(ports, duty, { type: 'registration', slot: duty.slot, registration }),
    share: (duty, signed, signal) => partials.share(duty, signed, signal),
    aggregate: (duty, signal) => partials.aggregate(duty, signal),
    broadcast: async ({ pool }, registration, signature) => builders.keep(pool.poolId, { ...registration, signature }),
  }
}
