import { getErrorMessage } from '#common/errors.ts'
import type { Epoch, Slot } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { trackTask } from '#ethereum/background.ts'
import type { BeaconNode, SyncPeriod } from '#ethereum/ports/beacon.ts'
import type { DutyPools, SyncMessageDuty } from './types.ts'

type CachedPeriod = SyncPeriod & {
  /** The validator indices of the request, joined. If they change, the period is requested again. */
  readonly validators: string
}

/**
 * Caches which pools are in the sync committee. A period lasts 27 hours on mainnet and is known one period ahead, so it
 * is requested once, and again only when this node's pools change.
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
   * Requests the periods of this epoch and the next, unless they are cached. Never rejects: a failure is logged, and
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
      if (this.#findPeriod(dutyEpoch)?.validators === validators) continue

      try {
        const task = { log: this.#log, name: 'fetching sync committee duties', signal }
        const period = await trackTask(task, () => this.#beacon.getSyncPeriod(dutyEpoch, indices, signal))
        const others = this.#periods.filter(({ from, until }) => from !== period.from && until >= epoch)
        this.#periods = [...others, { ...period, validators }]
      } catch (failure) {
        if (!signal.aborted)
          this.#log.warn('cannot fetch sync committee duties from the beacon node, and will try again', {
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
