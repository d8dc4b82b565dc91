import { getErrorMessage } from '#common/errors.ts'
import type { BlsSignature, Slot } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { trackTask } from '#ethereum/background.ts'
import {
  BeaconError,
  type BeaconNode,
  isAlreadyKnown,
  type ProposerPreferences,
  type SyncPeriod,
} from '#ethereum/ports/beacon.ts'
import type { AttestationDuty, DutyPool, PreferencesDuty } from './types.ts'

type Ports = { readonly beacon: BeaconNode; readonly log: Log }

/** HTTP statuses by which a server says that it does not have a route. */
const NO_SUCH_ROUTE: ReadonlySet<unknown> = new Set([404, 405, 410, 501])
const lacksRoute = (failure: unknown): boolean =>
  failure instanceof BeaconError && NO_SUCH_ROUTE.has(failure.data.status)

// A beacon node forgets these requests when it restarts. So they are repeated in each slot.

/**
 * Registers these pools' fee recipients with the beacon node (`prepare_beacon_proposer`). Never rejects. From Gloas on
 * a node may lack this route and use the signed preferences instead. Teku still needs it.
 */
export async function prepareProposers(
  { beacon, log }: Ports,
  { pools, slot }: { readonly pools: readonly DutyPool[]; readonly slot: Slot },
  signal: AbortSignal,
): Promise<void> {
  const recipients = new Map(pools.map(({ validatorIndex, feeRecipient }) => [validatorIndex, feeRecipient]))
  const entries = [...recipients].map(([validatorIndex, feeRecipient]) => ({ validatorIndex, feeRecipient }))
  if (entries.length === 0) return

  const register = (): Promise<void> =>
    beacon.prepareProposers(entries, signal).catch((failure: unknown) => {
      if (!beacon.hasSeparatePayloads(slot) || !lacksRoute(failure)) throw failure
      log.debug('cannot register the fee recipients: the beacon node may build blocks that the cluster refuses', {
        reason: getErrorMessage(failure),
      })
    })

  try {
    await trackTask({ log, name: 'registering the fee recipients', signal }, register)
  } catch (failure) {
    if (!signal.aborted)
      log.warn('cannot register the fee recipients: the beacon node may build blocks that the cluster refuses', {
        reason: getErrorMessage(failure),
      })
  }
}

/**
 * Makes the beacon node find peers for the subnets of these attestations. Otherwise it may accept an attestation and
 * send it to nobody. Never rejects.
 */
export async function subscribeToAttestationSubnets(
  { beacon, log }: Ports,
  duties: readonly (Pick<AttestationDuty, 'attester'> & { readonly isAggregator: boolean })[],
  signal: AbortSignal,
): Promise<void> {
  if (duties.length === 0) return

  try {
    await trackTask({ log, name: 'subscribing to the attestation subnets', signal }, () =>
      beacon.subscribeToCommittees(
        duties.map(({ attester, isAggregator }) => ({ ...attester, isAggregator })),
        signal,
      ),
    )
  } catch (failure) {
    if (!signal.aborted)
      log.warn(
        'cannot subscribe to the attestation subnets: attestations may spread slowly, so check the beacon node',
        { reason: getErrorMessage(failure) },
      )
  }
}

/** Makes the beacon node find peers for the subnets of these sync committee members. Never rejects. */
export async function subscribeToSyncSubnets(
  { beacon, log }: Ports,
  periods: readonly SyncPeriod[],
  signal: AbortSignal,
): Promise<void> {
  try {
    const task = { log, name: 'subscribing to the sync committee subnets', signal }
    for (const period of periods) await trackTask(task, () => beacon.subscribeToSyncCommittee(period, signal))
  } catch (failure) {
    if (!signal.aborted)
      log.warn(
        'cannot subscribe to the sync committee subnets: sync messages may spread slowly, so check the beacon node',
        { reason: getErrorMessage(failure) },
      )
  }
}

/** Keeps the signed preferences of upcoming proposals. Without them a beacon node may build a block that pays others. */
export class PublishedPreferences {
  readonly #ports: Ports
  readonly #bySlot = new Map<Slot, { readonly preferences: ProposerPreferences; readonly signature: BlsSignature }>()

  constructor(ports: Ports) {
    this.#ports = ports
  }

  add(preferences: ProposerPreferences, signature: BlsSignature): void {
    this.#bySlot.set(preferences.slot, { preferences, signature })
  }

  /** Sends a duty's preferences again, unless they are not published yet or are of another branch. Never rejects. */
  async resend({ slot, dependentRoot }: PreferencesDuty, signal: AbortSignal): Promise<void> {
    const signed = this.#bySlot.get(slot)
    if (signed?.preferences.dependentRoot !== dependentRoot) return

    try {
      await this.#ports.beacon.publishPreferences(signed.preferences, signed.signature, signal)
    } catch (failure) {
      if (signal.aborted || isAlreadyKnown(failure)) return
      this.#ports.log.warn('cannot resend the proposer preferences: builders may not bid for the block', {
        slot,
        reason: getErrorMessage(failure),
      })
    }
  }

  /** Forgets the preferences of earlier slots. */
  prune(before: Slot): void {
    for (const slot of this.#bySlot.keys()) if (slot < before) this.#bySlot.delete(slot)
  }
}
