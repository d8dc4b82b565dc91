import type { Root } from '../../../client/ids.ts'
import type { ProducedBlock } from '../../../ethereum/core/ports/beacon.ts'
import type { DutyStages } from '../pipeline.ts'
import { DutyError } from '../reasons.ts'
import { pause } from '../time.ts'
import type { PayloadDuty } from '../types.ts'
import { knownRootStages } from './known-root.ts'
import type { StagePorts } from './ports.ts'
import { formsOf, hasBlock, LOOK, publishStaggered } from './publishing.ts'

/**
 * Returns the stages that sign and publish the payload of a block, where it comes apart from the
 * block (EIP-7732). The cluster has agreed on both together, and this member has signed the block.
 */
export function payloadStages(ports: StagePorts): DutyStages<PayloadDuty, Root> {
  const { beacon, time } = ports
  return {
    ...knownRootStages<PayloadDuty>(ports, ({ slot, block }) => beacon.signingRoots.payload(slot, block.payloadRoot)),
    async broadcast(duty, _, signature, signal) {
      const { slot, block } = duty
      const isThere = async (): Promise<boolean> => {
        const status = await beacon.payloadStatus(slot, signal).catch(() => undefined)
        return status?.beaconBlockRoot === block.blockRoot && status.payloadPresent
      }
      const publication = {
        forms: () => formsOf(ports, duty, block),
        publish: (form: ProducedBlock) => beacon.publishPayload(form, signature, signal),
        isThere,
        missing: 'nobody has published the payload, and its blobs are not here',
      }
      // Beacon nodes ignore the payload of a block that they do not have.
      const missing = (): DutyError => new DutyError('BROADCAST_REFUSED', 'the beacon node does not have the block of this payload')
      while (!(await hasBlock(ports, block, signal))) await pause(time.clock, time.slotMs * LOOK, signal, missing)
      await publishStaggered(ports, duty, publication, signal)
    },
  }
}
