// The limits on the download of a beacon state. A state of mainnet has 280 to 450 MB, so no fixed timeout suits both a
// slow line and a node that hangs.
import { getFetchErrorMessage } from '#common/errors.ts'
import { BeaconError } from '#ethereum/ports/beacon.ts'
import { getSlotDurationMs, type SlotSchedule } from '#ethereum/spec/slots.ts'

/** Bounds the memory that a node can make us use. */
export const MAX_STATE_BYTES = 1_000_000_000
/** The minimum speed, 1 Mbit/s. */
const MIN_BYTES_PER_MS = 125
/** How far a download may fall behind the minimum speed. */
const MAX_LAG_MS = 300_000
/** How long a node may send nothing. It may have to rebuild and serialize the state before the first byte. */
const MAX_SILENCE_MS = 120_000
/** How often the speed is checked and the progress is reported. */
const TICK_MS = 15_000
/** An operator's task counts as hanging after three epochs, and the state still has to be opened. */
const OPERATOR_EPOCHS = 2.75

/**
 * Returns the milliseconds in which an operator has to get a state: 17.6 minutes on mainnet. A chain with very short
 * epochs still leaves time for a second node if the first one is silent.
 */
export const getOperatorTimeLimitMs = (spec: SlotSchedule): number =>
  Math.max(2 * MAX_SILENCE_MS, OPERATOR_EPOCHS * spec.slotsPerEpoch * getSlotDurationMs(spec, Date.now()))

/** Takes a sentence for a person who waits. A quick download reports nothing. */
export type OnProgress = (sentence: string) => void

export type DownloadOptions = {
  /** Ends the download after this many milliseconds, however fast it is. */
  readonly timeLimitMs?: number | undefined
  readonly onProgress?: OnProgress | undefined
}

/** Returns a copy of a response whose body is counted while it is read. */
export type Meter = (response: Response) => Response

/**
 * Runs the download of a beacon state, and ends it if it is too large or too slow.
 * @param download Must give `signal` to its request, and read the response through `meter`.
 * @throws BeaconError TIMEOUT if it is too slow, MALFORMED if it is too large, or UNREACHABLE if it breaks off. Each has
 *   `data.receivedBytes`. An error of `download` before the first byte is passed on.
 */
export async function limitDownload<T>(
  download: (meter: Meter, signal: AbortSignal) => Promise<T>,
  { timeLimitMs = Number.POSITIVE_INFINITY, onProgress }: DownloadOptions = {},
): Promise<T> {
  const stop = new AbortController()
  const progress = { receivedBytes: 0, totalBytes: 0, elapsedMs: 0, silentMs: 0 }

  const fail = (code: BeaconError['code'], problem: string): void => {
    const message = `the beacon state download ${problem} (${describeProgress(progress)})`
    stop.abort(new BeaconError(code, message, { receivedBytes: progress.receivedBytes }))
  }

  // Time is counted in ticks, so that a clock that is set, or a machine that stalls, ends no download.
  const timer = setInterval(() => {
    progress.elapsedMs += TICK_MS
    progress.silentMs += TICK_MS

    const problem = findSlowness(progress, timeLimitMs)
    if (problem === undefined) onProgress?.(`downloading a beacon state: ${describeProgress(progress)}`)
    else fail('TIMEOUT', problem)
  }, TICK_MS)

  const meter: Meter = (response) => {
    if (response.body === null) return response
    progress.totalBytes = response.headers.has('content-encoding') ? 0 : Number(response.headers.get('content-length'))

    const counter = new TransformStream<Uint8Array, Uint8Array>({
      transform(chunk, output) {
        progress.receivedBytes += chunk.length
        progress.silentMs = 0
        if (progress.receivedBytes <= MAX_STATE_BYTES) return output.enqueue(chunk)
        fail('MALFORMED', 'is larger than any real state')
        output.error(stop.signal.reason)
      },
    })
    return new Response(response.body.pipeThrough(counter, { signal: stop.signal }), response)
  }

  try {
    return await download(meter, stop.signal)
  } catch (error) {
    if (progress.receivedBytes > 0) fail('UNREACHABLE', `was interrupted: ${getFetchErrorMessage(error)}`)
    // The signal keeps its first reason, so a limit that has ended the download is what is reported.
    stop.signal.throwIfAborted()
    throw error
  } finally {
    clearInterval(timer)
  }
}

/** `totalBytes` is what the node has announced, or 0. It is only shown. */
type Progress = Readonly<Record<'receivedBytes' | 'totalBytes' | 'elapsedMs' | 'silentMs', number>>

function findSlowness({ receivedBytes, elapsedMs, silentMs }: Progress, timeLimitMs: number): string | undefined {
  if (silentMs >= MAX_SILENCE_MS) return 'has stalled: check the beacon node, or use another one'

  const advice = 'use a beacon node with a faster connection'
  if (elapsedMs - receivedBytes / MIN_BYTES_PER_MS >= MAX_LAG_MS) return `is slower than 1 Mbit/s: ${advice}`
  return elapsedMs >= timeLimitMs ? `takes longer than an operator can wait: ${advice}` : undefined
}

function describeProgress({ receivedBytes, totalBytes, elapsedMs }: Progress): string {
  const sizes = totalBytes > 0 ? [receivedBytes, totalBytes] : [receivedBytes]
  return `${sizes.map((bytes) => (bytes / 1e6).toFixed(1)).join(' of ')} MB after ${elapsedMs / 1_000} s`
}
