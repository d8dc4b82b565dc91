import { BoundedMap } from '#common/bounded-map.ts'
import type { Clock } from '#common/clock.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { Log } from '#common/log.ts'
import type { Store } from '#common/store.ts'

const MINUTE_MS = 60_000
const STORE_NAMESPACE = 'incidents'
const DOUBLE_VOTE_KEY = 'doubleVoteAt'
/** The inclusion of duties is judged over an hour, now and `CONFIRMATION_MINUTES` ago. */
const INCLUSION_MINUTES = 60
const CONFIRMATION_MINUTES = 5
const MAX_SPLIT_EPOCHS = 8

export type Inclusion = { readonly included: number; readonly missed: number }

/** What recently went wrong in duties. Times are Unix milliseconds. */
export type Incidents = {
  /** When a double vote was last suspected. */
  readonly doubleVoteAt: number | undefined
  /** When a chain split was seen, once for each of the latest such epochs. */
  readonly chainSplitsAt: readonly number[]
  /** The chain's verdicts on duties in the last hour, and in the hour that ended five minutes ago. */
  readonly inclusion: readonly [latest: Inclusion, earlier: Inclusion]
}

export type IncidentLog = {
  doubleVoteSuspected(): void
  chainSplit(epoch: number): void
  /** Records whether a duty made it on chain. Call it once for each duty. */
  dutyJudged(isIncluded: boolean): void
  read(): Incidents
}

type Sources = { readonly clock: Pick<Clock, 'now'>; readonly store: Pick<Store, 'get' | 'put'>; readonly log: Log }

/** Remembers incidents for the findings, because most producers run no Prometheus that would remember them. */
export function createIncidentLog({ clock, store, log }: Sources): IncidentLog {
  const stored = store.get(STORE_NAMESPACE, DOUBLE_VOTE_KEY)
  let doubleVoteAt = stored === undefined ? undefined : Number(stored)
  const splits = new BoundedMap<number, number>(MAX_SPLIT_EPOCHS)
  const verdictsByMinute = new BoundedMap<number, Inclusion>(INCLUSION_MINUTES + CONFIRMATION_MINUTES + 1)
  const getMinute = (): number => Math.floor(clock.now() / MINUTE_MS)

  const sumHourUntil = (lastMinute: number): Inclusion => {
    const sum = { included: 0, missed: 0 }

    for (let minute = lastMinute - INCLUSION_MINUTES; minute <= lastMinute; minute++) {
      sum.included += verdictsByMinute.get(minute)?.included ?? 0
      sum.missed += verdictsByMinute.get(minute)?.missed ?? 0
    }

    return sum
  }

  return {
    doubleVoteSuspected() {
      doubleVoteAt = clock.now()

      // The warning must survive a restart. But a duty has called this, and a full disk must not fail that duty.
      try {
        store.put(STORE_NAMESPACE, DOUBLE_VOTE_KEY, String(doubleVoteAt))
      } catch (error) {
        log.warn('cannot store the time of a possible double vote', { reason: getErrorMessage(error) })
      }
    },
    chainSplit: (epoch) => void splits.set(epoch, clock.now()),
    dutyJudged(isIncluded) {
      const minute = getMinute()
      const { included = 0, missed = 0 } = verdictsByMinute.get(minute) ?? {}
      verdictsByMinute.set(minute, isIncluded ? { included: included + 1, missed } : { included, missed: missed + 1 })
    },
    read: () => ({
      doubleVoteAt,
      chainSplitsAt: [...splits.values()],
      inclusion: [sumHourUntil(getMinute()), sumHourUntil(getMinute() - CONFIRMATION_MINUTES)],
    }),
  }
}
