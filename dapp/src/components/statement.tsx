// The parts that an account's and a producer's statement have in common.
import { useSignal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { formatHistoryCsv } from '#client/ledger/csv.ts'
import type { HistoryProgress } from '#client/ledger/progress.ts'
import { type AccountHistory, ESTIMATE_NOTICE, type ProducerHistory } from '#client/ledger/rows.ts'
import { downloadFile } from '../download.ts'
import { formatCount, formatFixed, formatFullTime } from '../format.ts'
import { isVisibleGain, type PeriodState, type Statement } from '../statement.ts'
import { TableHead } from './table-head.tsx'

/** The rows that are shown before the user clicks "Show all". */
const INITIAL_ROWS = 14

export function PeriodChoice({ period: { year, years, isLoading } }: { readonly period: PeriodState }) {
  return (
    <p class="period">
      <label class="period">
        Period
        <select
          value={String(year.value ?? '')}
          onChange={({ currentTarget }) => {
            year.value = currentTarget.value === '' ? undefined : Number(currentTarget.value)
          }}
        >
          <option value="">All time</option>
          {years.map((option) => (
            <option key={option} value={String(option)}>
              {option}
            </option>
          ))}
        </select>
      </label>
      {isLoading && <span class="note">Reading the logs …</span>}
    </p>
  )
}

export function ScanProgress({ progress }: { readonly progress: HistoryProgress | undefined }) {
  if (progress === undefined) return null

  const { done, remaining, warning } = progress
  return (
    <p class="card note">
      {`Reading the logs: ${formatCount(done, 'request')} done, about ${remaining.toLocaleString('en')} left. ${warning ?? ''}`}
    </p>
  )
}

/** A row of the table. Amounts are in wei. */
export type TableLine = {
  readonly time: number
  readonly type: string
  readonly amount?: bigint
  /** In place of `amount`, for a reward or a loss. It gets more digits, and is left out if it is tiny. */
  readonly gain?: bigint
  readonly note?: string | undefined
  readonly balance?: bigint | undefined
}

function TableRow({ line: { time, type, amount, gain, note, balance } }: { readonly line: TableLine }) {
  const name = type === 'reward' && gain !== undefined && gain < 0n ? 'loss' : type
  return (
    <tr>
      <td>
        {name.charAt(0).toUpperCase() + name.slice(1)}{' '}
        <small>
          <time dateTime={new Date(time * 1_000).toISOString()}>{formatFullTime(time)}</time>
        </small>
      </td>
      <td>
        {gain !== undefined && formatFixed(gain, 8)}
        {amount !== undefined && formatFixed(amount)} {note !== undefined && <small>{note}</small>}
      </td>
      <td>{balance !== undefined && formatFixed(balance)}</td>
    </tr>
  )
}

type TableProps = Statement<AccountHistory | ProducerHistory> & {
  /** Whether the user has chosen another period, which has not been read yet. */
  readonly isOutdated: boolean
  readonly caption: string
  /** One for each row of `history`. */
  readonly lines: readonly TableLine[]
  /** Says what the file is for. */
  readonly children: ComponentChildren
}

/** Shows a statement, the latest row first, and offers it as a CSV file. */
export function StatementTable({ caption, history, year, isOutdated, lines, children }: TableProps) {
  const showsAll = useSignal(false)
  // For all time, the opening is 0, and the closing repeats the last balance.
  const listed = (year === undefined ? lines.slice(1, -1) : lines)
    .filter(({ gain }) => gain === undefined || isVisibleGain(gain))
    .reverse()

  const subject = 'producerId' in history ? `producer-${history.producerId}` : 'history'
  const fileName = `open-pools-${subject}${year === undefined ? '' : `-${year}`}.csv`
  return (
    <>
      <table>
        <caption>{caption}</caption>
        <TableHead names={['Event', 'Amount', 'Balance']} />
        <tbody>
          {(showsAll.value ? listed : listed.slice(0, INITIAL_ROWS)).map((line, index) => (
            <TableRow key={listed.length - index} line={line} />
          ))}
        </tbody>
      </table>
      {!history.isExact && <p class="note">{ESTIMATE_NOTICE}</p>}
      <div class="buttons">
        {!showsAll.value && listed.length > INITIAL_ROWS && (
          <button
            type="button"
            onClick={() => {
              showsAll.value = true
            }}
          >
            Show all {listed.length}
          </button>
        )}
        <button
          type="button"
          disabled={isOutdated}
          onClick={() => downloadFile(fileName, 'text/csv', formatHistoryCsv(history))}
        >
          Download as CSV
        </button>
        <span class="note">{children}</span>
      </div>
    </>
  )
}
