import { getErrorMessage } from '#common/errors.ts'
import type { Epoch, Slot } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { trackTask } from '#ethereum/background.ts'
import type { BeaconNode, SyncPeriod } from '#ethereum/ports/beacon.ts'
import type { DutyPools, SyncMessageDuty } from './types.ts'

type CachedPeriod = SyncPeriod & {
  /** The validator indices of the request, joined. If they change, the period is requested again. */
  readonly validators: string
  readonly requestedIn: Epoch
}

/**
 * Caches which pools are in the sync committee. A period lasts 27 hours on mainnet and never changes, but a beacon
 * node may wrongly answer with an empty list. So the period is requested again in every epoch, and when this node's pools
 * change. A known duty is kept even if a later answer lacks it.
 */
export class SyncPeriods {
  readonly #beacon: BeaconNode
  readonly #pools: DutyPools
  readonly #log: Log
  #periods: readonly CachedPeriod[] = []
  #pending: Promise<void> | undefined

  constructor({ beacon, pools, log }: { readonly beacon: BeaconNode; readonly pools: DutyPools; readonly log: Log }) {
    this.#beacon = beacon
    this.#pools = pools
    this.#log = log
  }

  /**
   * Returns the messages that are due in a slot. The next block carries them, so its epoch decides
   * which committee signs.
   */
  getMessageDuties(slot: Slot): readonly SyncMessageDuty[] {
    const { slotsPerEpoch } = this.#beacon.spec
    const toEpoch = (ofSlot: number): Epoch => Math.floor(ofSlot / slotsPerEpoch) as Epoch
    const members = this.#findPeriod(toEpoch(slot + 1))?.duties ?? []
    if (members.length === 0) return []
    return this.#pools.at(toEpoch(slot)).flatMap((pool) => {
      const member = members.find(({ validatorIndex }) => validatorIndex === pool.validatorIndex)
      return member === undefined ? [] : [{ type: 'sync-message', pool, slot, member } as const]
    })
  }

  /** Returns the periods of this epoch and the next that have members among this node's pools. */
  getActivePeriods(epoch: Epoch): readonly SyncPeriod[] {
    return this.#periods.filter(({ from, until, duties }) => from <= epoch + 1 && until >= epoch && duties.length > 0)
  }

  /**
   * Requests the periods of this epoch and the next, once per epoch. Never rejects: a failure is logged, and
   * the next call tries again.
   */
  ensure(epoch: Epoch, signal: AbortSignal): Promise<void> {
    this.#pending ??= this.#fetchMissing(epoch, signal).finally(() => {
      this.#pending = undefined
    })
    return this.#pending
  }

  async #fetchMissing(epoch: Epoch, signal: AbortSignal): Promise<void> {
    const epochs = [epoch, (epoch + 1) as Epoch]
    const indices = [
      ...new Set(epochs.flatMap((epoch) => this.#pools.at(epoch)).map(({ validatorIndex }) => validatorIndex)),
    ]
    if (indices.length === 0) return

    const validators = indices.sort((a, b) => a - b).join(',')

    for (const dutyEpoch of epochs) {
      const cached = this.#findPeriod(dutyEpoch)
      if (cached?.validators === validators && cached.requestedIn === epoch) continue

      try {
        const task = { log: this.#log, name: 'fetching sync committee duties', signal }
        const period = await trackTask(task, () => this.#beacon.getSyncPeriod(dutyEpoch, indices, signal))
        const others = this.#periods.filter(({ from, until }) => from !== period.from && until >= epoch)
        const known = [...period.duties, ...(cached?.duties ?? [])]
        const duties = indices.flatMap((index) => known.find(({ validatorIndex }) => validatorIndex === index) ?? [])
        this.#periods = [...others, { ...period, duties, validators, requestedIn: epoch }]
      } catch (failure) {
        if (!signal.aborted)
          this.#log.warn('cannot fetch sync committee duties from the beacon node, will retry', {
            epoch: dutyEpoch,
            reason: getErrorMessage(failure),
          })
      }
    }
  }

  #findPeriod(epoch: Epoch): CachedPeriod | undefined {
    return this.#periods.find(({ from, until }) => from <= epoch && epoch <= until)
  }
}
