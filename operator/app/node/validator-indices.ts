import { listProducerPools } from '#client/rules/network-state.ts'
import type { Clock } from '#common/clock.ts'
import type { ProducerId, PublicKey, ValidatorIndex } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { sleep } from '#common/time.ts'
import type { ChainFollower } from '#contracts/ports.ts'
import { logFailure, trackTask } from '#ethereum/background.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { slotsToMs } from '#ethereum/spec/slots.ts'

/** Returns validator indices by public key. Each change creates a new map, so callers can cache by identity. */
export type ValidatorIndices = () => ReadonlyMap<PublicKey, ValidatorIndex>

type Sources = {
  readonly self: ProducerId
  readonly chain: Pick<ChainFollower, 'view'>
  readonly beacon: Pick<BeaconNode, 'spec' | 'getValidators'>
  readonly clock: Clock
  readonly log: Log
}

/**
 * Finds the indices of this producer's new validators. The contracts learn an index only when somebody sends them a
 * proof of it, and duties must not depend on that. So once an epoch, this asks the beacon node for the validators whose
 * index is not yet finalized in the contracts.
 * An index is used once the validator has an activation epoch. Its deposit and its index are then finalized, and its
 * first duty is at least four epochs away.
 */
export function watchValidatorIndices(
  { self, chain, beacon, clock, log }: Sources,
  signal: AbortSignal,
): ValidatorIndices {
  let indices: ReadonlyMap<PublicKey, ValidatorIndex> = new Map()

  const poll = async (): Promise<void> => {
    const { head, finalized } = chain.view()
    const unreported = listProducerPools(head, self).filter(
      ({ id }) => finalized.pools.get(id)?.validatorIndex === undefined,
    )
    const keys = unreported.flatMap(({ publicKey }) =>
      publicKey === undefined || indices.has(publicKey) ? [] : [publicKey],
    )
    if (keys.length === 0) return

    for (const { publicKey, index, activationEpoch } of await beacon.getValidators(keys, 'head', signal)) {
      if (!keys.includes(publicKey) || !Number.isFinite(activationEpoch)) continue
      log.info('validator has left the entry queue', { publicKey, validatorIndex: index, activationEpoch })
      indices = new Map([...indices, [publicKey, index]])
    }
  }

  const task = { log, name: 'looking for validators in the entry queue', signal }

  const watch = async (): Promise<void> => {
    for (;;) {
      let slots = beacon.spec.slotsPerEpoch
      await trackTask(task, poll).catch((error: unknown) => {
        slots = 1
        logFailure(log, task.name, signal)(error)
      })
      await sleep(clock, slotsToMs({ clock, beacon }, slots), signal)
    }
  }

  watch().catch(logFailure(log, task.name, signal))
  return () => indices
}
