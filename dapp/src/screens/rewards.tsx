import { useSignal } from '@preact/signals'
import { formatEther } from 'ethers'
import { type Gain, gains, type Movement, movements } from '../../../client/history.ts'
import type { Moment, Network } from '../../../client/network.ts'
import { day, eth, ethColumn, moment, NO_PAST } from '../format.ts'
import { Chart } from '../parts/chart.tsx'
import { ConnectFirst } from '../parts/connect-first.tsx'
import { save } from '../save.ts'
import { type Account, account, history, useReading } from '../state.ts'

/** The least that the table shows, in wei. */
const SHOWN = 10n ** 10n
/** Rows before the person asks for all. */
const ROWS = 14

/** One row for each gain, with all digits and times that any program reads. */
function csvOf(gains: readonly Gain[]): string {
  const rows = gains.map(({ time, gain, exitFee, balance }) =>
    [new Date(time * 1_000).toISOString(), formatEther(gain), formatEther(exitFee), formatEther(balance)].join(','),
  )
  return ['time (UTC),reward (ETH),exit fee (ETH),balance after it (ETH)', ...rows, ''].join('\r\n')
}

let last: { readonly key: string; readonly moved: Promise<readonly Movement[]> } | undefined

/** Looks through the events of the past again only after the account has moved some stake. */
function movementsOf(known: Network, at: Moment, { address, shares, wrapped }: Account): Promise<readonly Movement[]> {
  const key = `${address}/${shares}/${wrapped}`
  if (last?.key !== key) {
    const moved = movements(known, at, address)
    last = { key, moved }
    moved.catch(() => {
      last = undefined
    })
  }
  return last.moved
}

/** Shows what an account has earned. */
export function Rewards() {
  const isWhole = useSignal(false)
  const found = useReading(async (known, at, seen) => {
    const held = account.value
    if (held === undefined) return undefined
    const points = history.value
    // Many nodes that wallets use keep no old events. The rest of the page works without them.
    const moved = await movementsOf(known, at, held).catch(() => undefined)
    return { gains: moved && gains(points, moved, seen) }
  })
  if (found === undefined) {
    return (
      <>
        <section class="hero">
          <h1>Your rewards</h1>
        </section>
        <ConnectFirst>Connect a wallet to see what its stake has earned.</ConnectFirst>
      </>
    )
  }
  const rows = found.gains
  if (rows === undefined) {
    return (
      <>
        <section class="hero">
          <h1>Your rewards</h1>
        </section>
        <section class="card empty">
          <p>{NO_PAST}</p>
        </section>
      </>
    )
  }
  if (rows.length === 0) {
    return (
      <>
        <section class="hero">
          <h1>Your rewards</h1>
        </section>
        <section class="card empty">
          <p>Rewards appear here once you have staked.</p>
          <a href="#stake">Stake ETH</a>
        </section>
      </>
    )
  }
  const exitFees = rows.reduce((total, { exitFee }) => total + exitFee, 0n)
  const sum = rows.reduce((total, { gain }) => total + gain, -exitFees)
  const last = rows.at(-1)
  // The table leaves out rows that round to zero. The file has them.
  const shown = rows.filter(({ gain }) => gain >= SHOWN || gain <= -SHOWN).reverse()
  return (
    <>
      <section class="hero">
        <h1>You have earned</h1>
        <p class="growing">
          {eth(sum < 0n && sum > -1_000n ? 0n : sum, 6)} <span class="unit">ETH</span>
        </p>
        <p>
          since {day(rows[0]?.time ?? 0)}, after all fees but gas{exitFees > 0n && `, with ${eth(exitFees, 6)} ETH of exit fees taken off`}
        </p>
      </section>
      <section class="card">
        {shown.length === 0 && (
          <p class="note">Your first reward comes after the next count of all balances, once validators are active.</p>
        )}
        <Chart gains={rows} />
        <table hidden={shown.length === 0}>
          <caption>Every reward, in ETH{exitFees > 0n && ', before exit fees'}</caption>
          <thead>
            <tr>
              <th scope="col">Until</th>
              <th scope="col">Reward</th>
              <th scope="col">Balance</th>
            </tr>
          </thead>
          <tbody>
            {(isWhole.value ? shown : shown.slice(0, ROWS)).map((row) => (
              <tr key={row.time}>
                <td>{row === last ? 'Now' : <time dateTime={new Date(row.time * 1_000).toISOString()}>{moment(row.time)}</time>}</td>
                <td>{ethColumn(row.gain, 8)}</td>
                <td>{ethColumn(row.balance)}</td>
              </tr>
            ))}
          </tbody>
        </table>
        {!isWhole.value && shown.length > ROWS && (
          <button
            type="button"
            onClick={() => {
              isWhole.value = true
            }}
          >
            Show all {shown.length}
          </button>
        )}
        <button type="button" onClick={() => save('open-pools-rewards.csv', 'text/csv', csvOf(rows))}>
          Download as CSV
        </button>
      </section>
    </>
  )
}
