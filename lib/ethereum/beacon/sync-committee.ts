import { EPOCHS_PER_SYNC_COMMITTEE_PERIOD, SYNC_COMMITTEE_SIZE } from '@lodestar/params'
import { toEpoch, toValidatorIndex } from '#common/parse.ts'
import { BeaconError, type BeaconNode } from '../ports/beacon.ts'
import { hexToBytes } from '../spec/hex.ts'
import type { BeaconSession } from './api/session.ts'
import type { BlockReader } from './blocks/cache.ts'

type SyncCalls = Pick<
  BeaconNode,
  'getSyncPeriod' | 'subscribeToSyncCommittee' | 'publishSyncMessage' | 'getIncludedSyncPositions'
>

function checkPositions(positions: readonly number[]): readonly number[] {
  const isPosition = (position: number): boolean =>
    Number.isSafeInteger(position) && position >= 0 && position < SYNC_COMMITTEE_SIZE
  if (positions.every(isPosition)) return positions
  throw new BeaconError('MALFORMED', `expected positions below ${SYNC_COMMITTEE_SIZE}, got ${positions.join(', ')}`)
}

/** Creates the methods for sync committee duties. */
export function createSyncCommitteeCalls(session: BeaconSession, blocks: BlockReader): SyncCalls {
  return {
    getSyncPeriod(epoch, indices, signal) {
      const from = epoch - (epoch % EPOCHS_PER_SYNC_COMMITTEE_PERIOD)
      return session.call({
        name: 'sync duties',
        request: (client, init) =>
          client.validator.getSyncCommitteeDuties(
            { epoch, indices: [...indices] },
            { ...init, responseWireFormat: 'json' },
          ),
        read: (answer) => ({
          from: toEpoch(from),
          until: toEpoch(from + EPOCHS_PER_SYNC_COMMITTEE_PERIOD - 1),
          // Some nodes also list validators that are not in the committee, without positions.
          duties: answer
            .value()
            .filter((duty) => duty.validatorSyncCommitteeIndices.length > 0)
            .map(({ validatorIndex, validatorSyncCommitteeIndices }) => ({
              validatorIndex: toValidatorIndex(validatorIndex),
              positions: checkPositions([...validatorSyncCommitteeIndices]),
            })),
        }),
        signal,
      })
    },

    subscribeToSyncCommittee({ until, duties }, signal) {
      const subscriptions = duties.map(({ validatorIndex, positions }) => ({
        validatorIndex,
        syncCommitteeIndices: [...positions],
        untilEpoch: until + 1,
      }))
      return session.send(
        'sync subscriptions',
        (client, init) => client.validator.prepareSyncCommitteeSubnets({ subscriptions }, init),
        signal,
      )
    },

    publishSyncMessage({ slot, head, validatorIndex, signature }, signal) {
      const message = { slot, beaconBlockRoot: hexToBytes(head), validatorIndex, signature: hexToBytes(signature) }
      return session.send(
        'publish sync message',
        (client, init) => client.beacon.submitPoolSyncCommitteeSignatures({ signatures: [message] }, init),
        signal,
      )
    },

    async getIncludedSyncPositions(blockId) {
      const block = await blocks.getBody(blockId)
      return block?.syncAggregate.syncCommitteeBits.getTrueBitIndexes() ?? []
    },
  }
}
