import type { BeaconNode, ProposerPreferences } from '#ethereum/ports/beacon.ts'
import type { DutyStages } from '../pipeline.ts'
import { DutyError } from '../reasons.ts'
import type { PublishedPreferences } from '../subscriptions.ts'
import type { PreferencesDuty } from '../types.ts'
import type { StagePorts } from './ports.ts'
import { publishWithRetry, signMessage, toBlockError } from './ports.ts'
import { type RetryPorts, retryAhead } from './retry.ts'

/**
 * Returns the stages that publish the proposer preferences (fee recipient and gas limit) of an upcoming proposal. All
 * members derive them from the chain, so they need no consensus. The gas limit is that of the dependent block.
 */
export function createPreferencesStages(
  ports: StagePorts & RetryPorts & { readonly published: PublishedPreferences },
): DutyStages<PreferencesDuty, ProposerPreferences> {
  const { beacon, partials, time } = ports
  return {
    wait: async () => {},
    async fetch(duty, signal) {
      const { slot, dependentRoot } = duty
      const { validatorIndex, feeRecipient } = duty.pool
      const gasLimit = await retryAhead(ports, duty, () => fetchGasLimit(beacon, dependentRoot, signal), signal)
      return { dependentRoot, slot, validatorIndex, feeRecipient, gasLimit }
    },
    agree: async (_, fetch) => ({ value: await fetch(), round: 0 }),
    sign: (duty, preferences) => signMessage(ports, duty, { type: 'preferences', preferences }),
    share: (duty, signed, signal) => partials.share(duty, signed, signal),
    aggregate: (duty, signal) => partials.aggregate(duty, signal),
    async broadcast(duty, preferences, signature, signal) {
      const publish = (): Promise<void> => beacon.publishPreferences(preferences, signature, signal)
      await retryAhead(ports, duty, () => publishWithRetry(publish, time, signal), signal)
      ports.published.add(preferences, signature)
    },
  }
}

/**
 * Returns the gas limit at a block that all members know.
 * @throws DutyError
 */
async function fetchGasLimit(beacon: BeaconNode, block: string, signal: AbortSignal): Promise<bigint> {
  const gasLimit = await beacon.getGasLimit(block, signal).catch((cause) => {
    throw toBlockError(cause)
  })
  if (gasLimit === undefined) throw new DutyError('NO_BEACON_DATA', `the beacon node does not have block ${block}`)
  return gasLimit
}
