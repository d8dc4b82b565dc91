// Judges once, for all screens, whether the page's figures are current. A figure expires unless something renews it.
// Old figures never block an action: a user must be able to withdraw, and each call is simulated before it is signed.
import { computed, signal } from '@preact/signals'
import { isBlockStale } from '#client/network.ts'

/** Milliseconds for which figures count as current without a renewal: five slots. */
export const LIFETIME_MS = 60_000
const TICK_MS = 1_000

/** A moment on both of the browser's clocks. The first can be set back, and the second can stop during sleep. */
export type Moment = { readonly wall: number; readonly steady: number }

export const getMoment = (): Moment => ({ wall: Date.now(), steady: performance.now() })

/** Returns the milliseconds since a moment. */
export const getElapsed = ({ wall, steady }: Moment): number => Math.max(Date.now() - wall, performance.now() - steady)

/** The state of one source of figures: the latest block, or a screen's own read. */
type Reading = {
  /** The timestamp (seconds) of the block whose figures are shown. Undefined while there are none. */
  readonly blockTime: number | undefined
  /** Since when newer figures are awaited. */
  readonly waitingSince: Moment
  /** Whether `blockTime` should be close to the computer's clock. */
  readonly isRealTime?: boolean
  /** Why the last attempt to renew the figures failed. */
  readonly error?: string | undefined
}

const readings = signal<ReadonlyMap<object, Reading>>(new Map())
const ticks = signal(0)
setInterval(() => ticks.value++, TICK_MS)

export const findReading = (source: object): Reading | undefined => readings.peek().get(source)

/** Records the state of a source. Undefined if its figures are current, or no longer shown. */
export function setReading(source: object, reading: Reading | undefined): void {
  const next = new Map(readings.peek())
  if (reading === undefined) next.delete(source)
  else next.set(source, reading)
  readings.value = next
}

/** Why figures could not be read. It stays until that same read succeeds. */
export const readError = computed(() => [...readings.value.values()].find(({ error }) => error !== undefined)?.error)

const isExpired = ({ blockTime = 0, waitingSince, isRealTime, error }: Reading): boolean =>
  error !== undefined || getElapsed(waitingSince) > LIFETIME_MS || (isRealTime === true && isBlockStale(blockTime))

/** The block time (seconds) of the oldest figures that have expired. Undefined while all are current. */
export const expiredBlockTime = computed(() => {
  // Reading the signal makes this run again as time passes.
  void ticks.value

  const times = [...readings.value.values()].filter(isExpired).flatMap(({ blockTime }) => blockTime ?? [])
  return times.length === 0 ? undefined : Math.min(...times)
})
