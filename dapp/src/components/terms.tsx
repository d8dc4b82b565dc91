import type { Penalty } from '#client/ledger/penalties.ts'
import { type DrawObstacle, findDrawObstacle, type PaidTerm } from '#client/reads/producers.ts'
import type { Pool, ProducerRecord } from '#client/rules/network-state.ts'
import type { ProducerId } from '#common/ids.ts'
import { formatRoughDuration } from '#common/text.ts'
import { formatDate, formatDateTime, formatFixed, formatFullTime, formatMegabytes, formatPercent } from '../format.ts'
import { explainMissingLogs } from '../old-logs.ts'
import { READ_INTERVAL, type TermHistory } from '../producer-history.ts'
import { store } from '../state.ts'
import { describeTerm } from '../terms.ts'
import { Fact } from './fact.tsx'
import { PoolLink } from './links.tsx'
import { TableHead } from './table-head.tsx'

const ADVICE: Readonly<Record<DrawObstacle, string>> = {
  left: 'It has left, and gets no new seats.',
  penalties: 'Its penalties exceed half a bond, so it cannot check in. Top up the bond.',
  noCheckIn: 'Its operator checks in automatically while it is ready. Start it, and run “openpools status”.',
  young: 'A new producer has to wait before its first draw. Keep its operator running.',
}

/** Shows when a producer last checked in, and whether draws can take it. Its owner gets advice. */
export function DrawStatus({ producer, isOwn }: { readonly producer: ProducerRecord; readonly isOwn: boolean }) {
  const network = store.network.value
  const overview = store.overview.value
  if (network === undefined || overview === undefined || overview.isWoundDown) return null

  const { checkedIn, eligible } = producer
  // A check-in after a gap counts for draws from the next second on.
  const obstacle = findDrawObstacle(network, producer, overview.time + 1)
  return (
    <>
      <dl class="facts">
        <Fact name="Last check-in">{checkedIn === undefined ? 'never' : formatDateTime(checkedIn)}</Fact>
        <Fact name="Can be drawn">
          {obstacle === undefined
            ? `yes, until ${formatDateTime(eligible.until)}`
            : obstacle === 'young'
              ? `from ${formatDateTime(eligible.from)}`
              : 'no'}
        </Fact>
      </dl>
      {isOwn && obstacle !== undefined && (
        <p class={obstacle === 'young' || obstacle === 'left' ? 'note' : 'error'}>{ADVICE[obstacle]}</p>
      )}
    </>
  )
}

const describeSeat = (pool: Pool, id: ProducerId): string =>
  pool.members.includes(id) ? describeTerm(pool) : 'is drawn, and waiting for its share'

/** Shows the pools that a producer serves, and when each term ends. */
export function Seats({ producer, seats }: { readonly producer: ProducerRecord; readonly seats: readonly Pool[] }) {
  if (seats.length === 0) {
    return (
      <p class="note">
        It has no seat
        {producer.left === undefined &&
          store.overview.value?.isWoundDown !== true &&
          ' now. It can be drawn when a pool is created or a term ends'}
        .
      </p>
    )
  }

  return (
    <table>
      <caption>Seats</caption>
      <TableHead names={['Pool', 'Term']} />
      <tbody>
        {seats.map((pool) => (
          <tr key={pool.id}>
            <td>
              <PoolLink id={pool.id} />{' '}
              {pool.isSlashed && (
                <small>
                  <strong class="error">Slashed</strong>
                </small>
              )}
            </td>
            <td>{describeSeat(pool, producer.id)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}

/** Shows the pay of a producer's last terms, and lets the user search further back. */
export function PaidTerms({ history }: { readonly history: TermHistory | null | undefined }) {
  if (history === undefined) return <p class="note">Reading the logs …</p>
  if (history === null) return <p class="note">{explainMissingLogs()}</p>

  const { terms, earlier } = history
  return (
    <>
      {terms.length > 0 && <PaidTermsTable terms={terms} />}
      {terms.length > 0 && (
        <p class="note">
          Each term’s pay has the price of its day. Unclaimed pay is bETH, so it has gained and lost since then.
        </p>
      )}
      {terms.length === 0 && earlier === undefined && (
        <p class="note">
          No term has been paid yet. A term is paid when it ends, by participation and by what its pool has earned.
        </p>
      )}
      {earlier !== undefined && <EarlierTerms {...earlier} />}
      <p class="note">Seats and paid terms can be up to {formatRoughDuration(READ_INTERVAL)} old.</p>
    </>
  )
}

function EarlierTerms({ searchedSeconds, bytes, isLoading, load }: NonNullable<TermHistory['earlier']>) {
  const hasSearched = searchedSeconds > 0
  return (
    <>
      <p class="note">
        {hasSearched
          ? `Searched: the terms that began in the last ${formatRoughDuration(searchedSeconds)}.`
          : 'To find its paid terms, the page has to search the logs of all pools.'}
      </p>
      <button type="button" class="quiet" aria-disabled={isLoading} onClick={load}>
        {isLoading
          ? 'Reading the logs …'
          : `Load ${hasSearched ? 'earlier' : 'paid'} terms (${formatMegabytes(bytes)})`}
      </button>
    </>
  )
}

function PaidTermsTable({ terms }: { readonly terms: readonly PaidTerm[] }) {
  return (
    <table>
      <caption>Recent paid terms</caption>
      <TableHead names={['Pool', 'Participation', 'Pay, ETH']} />
      <tbody>
        {terms.map(({ poolId, time, participation, ether }) => (
          <tr key={`${poolId}/${time}`}>
            <td>
              <PoolLink id={poolId} />
              <br />
              <span class="note">paid on {formatDate(time)}</span>
            </td>
            <td>{formatPercent(participation)}</td>
            <td>{formatFixed(ether)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}

/** Shows what was taken from a bond, and why. */
export function Penalties({ penalties }: { readonly penalties: readonly Penalty[] | undefined }) {
  if (penalties === undefined || penalties.length === 0) return null
  return (
    <table>
      <caption>Penalties</caption>
      <TableHead names={['Reason', 'ETH']} />
      <tbody>
        {penalties.map(({ time, reason, amount }) => (
          <tr key={`${time}${reason}`}>
            <td class="why">
              {reason}
              <br />
              <span class="note">{formatFullTime(time)}</span>
            </td>
            <td>{formatFixed(amount, 4)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}
