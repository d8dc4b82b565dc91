import type { Root } from '#common/ids.ts'
import { raceAbort } from '#common/time.ts'
import type { HeadChoice } from '../head-choice.ts'
import type { DutyStages } from '../pipeline.ts'
import { DutyError } from '../reasons.ts'
import { sleepOrThrow } from '../time.ts'
import type { SyncMessageDuty } from '../types.ts'
import type { StagePorts } from './ports.ts'
import { publishWithRetry, toAttestationError } from './ports.ts'

/**
 * Returns the stages of a sync committee message: wait for the slot's block, and sign it as the head. No consensus is
 * needed, because signing two heads is not slashable: see `HeadChoice`.
 */
export function createSyncMessageStages(
  ports: StagePorts & { readonly heads: HeadChoice },
): DutyStages<SyncMessageDuty, Root> {
  const { beacon, view, heads, time } = ports
  return {
    wait: ({ slot }, signal) => view.waitUntilAttestable(slot, signal),
    /** Takes the head from the slot's attestation data, which is requested once for all duties. */
    async fetch({ slot }, signal) {
      for (;;) {
        try {
          const attestation = await raceAbort(
            view.getAttestationData(slot),
            signal,
            () => new DutyError('NO_BEACON_DATA'),
          )
          return attestation.beaconBlockRoot
        } catch (cause) {
          await sleepOrThrow(time.clock, time.slotMs / 8, signal, () => toAttestationError(ports, slot, cause))
        }
      }
    },
    agree: async (_, fetch) => ({ value: await fetch(), round: 0 }),
    sign: (duty, head) => heads.sign(duty, head),
    share: (duty, signed, signal) => heads.share(duty, signed, signal),
    aggregate: (duty, signal) => heads.aggregate(duty, signal),
    async broadcast(duty, _, signature, signal) {
      const { slot, pool } = duty
      const message = { slot, head: await heads.waitForWinner(duty), validatorIndex: pool.validatorIndex, signature }
      await publishWithRetry(() => beacon.publishSyncMessage(message, signal), time, signal)
    },
  }
}
