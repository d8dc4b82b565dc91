import type { Log } from '../../../ethereum/core/ports/log.ts'
import { type CeremonyObserver, ceremonyKey } from '../../ceremonies/types.ts'
import type { CeremonyRecord } from '../status.ts'

const DURATIONS_KEPT = 100
/** Ended ceremonies that are shown. */
const ENDED_SHOWN = 10
/** The outcome of a ceremony whose result is on the chain. */
const REGISTERED = 'registered'

export type CeremonyStatistics = ReturnType<typeof createCeremonyStatistics>

/** Remembers how ceremonies went, for people to look at. */
export function createCeremonyStatistics(log: Log) {
  const ceremonies = new Map<string, CeremonyRecord>()
  const durations: number[] = []

  const set = (status: CeremonyRecord): void => {
    ceremonies.set(ceremonyKey(status), status)
    const ended = [...ceremonies.entries()].filter(([, { outcome }]) => outcome !== undefined)
    for (const [key] of ended.slice(0, -ENDED_SHOWN)) ceremonies.delete(key)
  }

  return {
    /** Returns the present ceremonies and the last ended ones, the oldest first. */
    ceremonies: (): readonly CeremonyRecord[] => [...ceremonies.values()],
    /**
     * Returns the milliseconds that ceremonies took until this node signed the result, the oldest
     * first.
     */
    durations: (): readonly number[] => durations,
    observer: {
      onProgress({ poolId, round, attempt }, progress) {
        const last = ceremonies.get(ceremonyKey({ poolId, round }))
        // An attempt goes on until its result is final.
        if (last?.outcome === REGISTERED && last.attempt === attempt) return
        set({ poolId, round, attempt, ...progress })
        const { stage, waitingFor } = progress
        log.debug('ceremony stage', { pool: poolId, round, stage, waitingFor })
      },
      onSigned({ poolId, round }, durationMs) {
        durations.push(Math.round(durationMs))
        if (durations.length > DURATIONS_KEPT) durations.shift()
        log.info('ceremony result signed', { pool: poolId, round, durationMs: Math.round(durationMs) })
      },
      onEnded({ poolId, round }, { registered, reason }) {
        const last = ceremonies.get(ceremonyKey({ poolId, round }))
        const outcome = registered ? REGISTERED : (reason ?? 'not registered')
        // Ended ceremonies are in the order of their ends.
        ceremonies.delete(ceremonyKey({ poolId, round }))
        if (last !== undefined) set({ ...last, outcome })
        log.info('ceremony ended', { pool: poolId, round, outcome })
      },
    } satisfies CeremonyObserver,
  }
}
