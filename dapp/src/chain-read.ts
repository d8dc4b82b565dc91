// A component's own reads of the chain, beside those that `store` has for all screens.
import { useSignal, useSignalEffect } from '@preact/signals'
import { useEffect, useRef } from 'preact/hooks'
import type { BlockView, Network } from '#client/network.ts'
import type { Overview } from '#client/reads/queries.ts'
import { findReading, getMoment, setReading } from './freshness.ts'
import { explainReadError, store } from './state.ts'

type ChainRead<T> = (network: Network, view: BlockView, overview: Overview) => Promise<T>

/** The state of a read's runs on one node. Times are chain times in seconds. */
type Runs = {
  readonly network: Network
  isRunning: boolean
  isOutdated: boolean
  notBefore: number
  /** The time of the block from which the latest result is. */
  resultTime: number | undefined
  input: unknown
  condition: string
}

const NO_RUNS = {
  isRunning: false,
  isOutdated: false,
  notBefore: 0,
  resultTime: undefined,
  input: undefined,
  condition: '',
}

/** Returns a text that changes with each event that a warning reports, so that no figure lags behind its warning. */
const describeCondition = ({ lastProvenSnapshotId, hasUnprovenSlashing, isWoundDown }: Overview): string =>
  [lastProvenSnapshotId, hasUnprovenSlashing, isWoundDown].join()

/**
 * Runs `read` after each refresh while the component is mounted, and returns its latest result. Runs on one node never
 * overlap: strangers can make a read last longer than a refresh, and its runs would then pile up on the node. If a run
 * fails or is late, the page says how old the result is.
 * @param minInterval Minimum seconds of chain time between two runs, for expensive reads. A balance proof, a slashing
 *   and a wind-down cut it short.
 * @param input A change of this value starts a run without waiting for `minInterval`.
 * @returns Undefined until the first run on the present node has finished.
 */
export function useChainRead<T>(read: ChainRead<T>, minInterval = 0, input?: unknown): T | undefined {
  const result = useSignal<{ readonly network: Network; readonly value: T } | undefined>(undefined)
  const reruns = useSignal(0)
  const latestInput = useSignal(input)
  const latestRuns = useRef<Runs | undefined>(undefined)

  const replaceRuns = (runs?: Runs) => {
    if (latestRuns.current !== undefined) setReading(latestRuns.current, undefined)
    latestRuns.current = runs
  }

  useEffect(() => {
    latestInput.value = input
  }, [input])
  useEffect(() => () => replaceRuns(), [])
  useSignalEffect(() => {
    const network = store.network.value
    const view = store.view.value
    const overview = store.overview.value
    const rerunCount = reruns.value
    const inputValue = latestInput.value
    // The wallet's node does not wait for a run on the public node, which could hold its answers back.
    if (latestRuns.current?.network !== network) replaceRuns(network && { ...NO_RUNS, network })

    const runs = latestRuns.current
    if (runs === undefined || view === undefined || overview === undefined) return

    const condition = describeCondition(overview)
    const isUnchanged = inputValue === runs.input && condition === runs.condition
    if (minInterval > 0 && overview.time < runs.notBefore && isUnchanged) return
    runs.isOutdated = runs.isRunning
    if (runs.isRunning) return
    Object.assign(runs, { isRunning: true, input: inputValue, condition, notBefore: overview.time + minInterval })

    const waiting = findReading(runs) ?? { blockTime: runs.resultTime, waitingSince: getMoment() }
    const isWanted = () => runs === latestRuns.current
    setReading(runs, waiting)
    read(runs.network, view, overview)
      .then((value) => {
        if (!isWanted()) return
        runs.resultTime = overview.time
        result.value = { network: runs.network, value }
        setReading(runs, undefined)
      })
      .catch((error: unknown) => {
        runs.notBefore = 0
        if (isWanted()) setReading(runs, { ...waiting, error: explainReadError(error) })
      })
      .finally(() => {
        runs.isRunning = false
        if (runs.isOutdated && isWanted()) reruns.value = rerunCount + 1
      })
  })
  return result.value?.network === store.network.value ? result.value?.value : undefined
}
