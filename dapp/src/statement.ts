// Reads an account's or a producer's history for a screen, in the period that the user has chosen.
import { type Signal, useSignal, useSignalEffect } from '@preact/signals'
import { useEffect, useRef } from 'preact/hooks'
import { ClientError } from '#client/errors.ts'
import type { HistoryOptions } from '#client/ledger/books.ts'
import type { HistoryProgress } from '#client/ledger/progress.ts'
import type { AccountHistory, ProducerHistory } from '#client/ledger/rows.ts'
import { includesWindDown } from '#client/ledger/wind-down.ts'
import type { BlockView, Network } from '#client/network.ts'
import { useChainRead } from './chain-read.ts'
import { getLogInterval, orExplanation } from './old-logs.ts'
import { publicHistory, store } from './state.ts'

/** The smallest reward that a table or a chart shows, in wei. The CSV file has all of them. */
export const MIN_VISIBLE_GAIN = 10n ** 10n
/** A scan with fewer requests left is over before anyone could read its progress. */
const MIN_SHOWN_REQUESTS = 10

export const isVisibleGain = (wei: bigint): boolean => wei >= MIN_VISIBLE_GAIN || wei <= -MIN_VISIBLE_GAIN

/** A history for a year in UTC, or for all time. */
export type Statement<History> = {
  readonly history: History
  readonly year: number | undefined
  /** Whether the network was wound down by the end of the period. */
  readonly hasWindDown: boolean
}

/** Why there is no statement, for the user. */
type Problem = { readonly problem: string; readonly isAboutLogs: boolean }

export type PeriodState = {
  /** Undefined for all time. */
  readonly year: Signal<number | undefined>
  /** The years to choose from, the latest first. */
  readonly years: readonly number[]
  /** Whether the screen still shows an earlier choice. */
  readonly isLoading: boolean
}

type ReadHistory<History> = (network: Network, view: BlockView, options: HistoryOptions) => Promise<History>

type StatementOptions = {
  /** The account or the producer, for which the chosen period is remembered. */
  readonly subject: string
  readonly usesPublicNode?: boolean
  /** Seconds between two reads. */
  readonly interval?: number
  /** A change of this text starts a read without waiting for `interval`. */
  readonly input?: string
}

const getYear = (seconds: number): number => new Date(seconds * 1_000).getUTCFullYear()

const toPeriod = (year: number | undefined) =>
  year === undefined ? {} : { from: Date.UTC(year, 0) / 1_000, until: Date.UTC(year + 1, 0) / 1_000 }

/** Keeps the chosen year in the tab's history entry, so that it survives a reload, but not a later visit. */
function useYear(subject: string): Signal<number | undefined> {
  const kept: unknown = history.state?.[subject]
  const year = useSignal(typeof kept === 'number' ? kept : undefined)
  useSignalEffect(() => {
    if (year.value !== history.state?.[subject]) history.replaceState({ ...history.state, [subject]: year.value }, '')
  })
  return year
}

/** Turns the errors that are no failure of the node into a text. */
function toProblem(error: unknown): Problem {
  if (error instanceof ClientError && error.code !== 'NO_ANSWER') return { problem: error.message, isAboutLogs: false }
  throw error
}

/** `result` is undefined until the first read has ended, and `progress` unless a long scan is running. */
export function useStatement<History extends AccountHistory | ProducerHistory>(
  readHistory: ReadHistory<History>,
  { subject, usesPublicNode = false, interval = 0, input = '' }: StatementOptions,
) {
  const year = useYear(subject)
  const progress = useSignal<HistoryProgress | undefined>(undefined)
  const firstTime = useRef<number | undefined>(undefined)
  const isMounted = useRef(true)
  useEffect(
    () => () => {
      isMounted.current = false
    },
    [],
  )

  const result = useChainRead(
    async (ownNetwork, view, overview): Promise<Statement<History> | Problem> => {
      const chosen = year.peek()
      const network = usesPublicNode ? (publicHistory.value ?? ownNetwork) : ownNetwork

      const onProgress = (latest: HistoryProgress) => {
        if (!isMounted.current) throw new Error('the screen is closed')
        if (latest.remaining >= MIN_SHOWN_REQUESTS || progress.peek() !== undefined) progress.value = latest
      }

      const reading = readHistory(network, view, { ...toPeriod(chosen), overview, onProgress })
        .then(async (history) => {
          const hasWindDown = overview.isWoundDown && (await includesWindDown(network, view, history))
          return { history, year: chosen, hasWindDown }
        }, toProblem)
        .finally(() => {
          progress.value = undefined
        })
      // A scan that was left behind says nothing about the node.
      await reading.catch(() => undefined)
      if (!isMounted.current) return { problem: '', isAboutLogs: false }

      const found = await orExplanation(reading, network === ownNetwork ? 'own' : 'public')
      if (typeof found === 'string') return { problem: found, isAboutLogs: true }
      if ('history' in found && chosen === undefined) firstTime.current = found.history.rows[1]?.time
      return found
    },
    getLogInterval(interval),
    `${year.value} ${input}`,
  )

  const now = store.overview.value?.time ?? 0
  const firstYear = Math.min(getYear(firstTime.current ?? store.history.value[0]?.time ?? now), year.value ?? Infinity)
  const period: PeriodState = {
    year,
    years: Array.from({ length: getYear(now) - firstYear + 1 }, (_, index) => getYear(now) - index),
    isLoading: result !== undefined && 'year' in result && result.year !== year.value,
  }
  return { result, progress: progress.value, period }
}
