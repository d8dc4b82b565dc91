import type { Pool } from '#client/network-state.ts'
import { getPools } from '#client/pool-lifecycle.ts'
import { type BalanceProof, computeReserves, type ProvenPool, type Reserves } from '#client/proof-of-reserves.ts'
import type { Overview } from '#client/queries.ts'
import { formatRoughDuration } from '#common/text.ts'
import { Hero } from '../components/hero.tsx'
import { Members, PoolLink, TransactionLink, ValidatorLink } from '../components/links.tsx'
import { LookUp } from '../components/look-up.tsx'
import { TableHead } from '../components/table-head.tsx'
import { formatAmount, formatCount, formatDateTime, formatFixed, NO_LOGS_MESSAGE, parseId } from '../format.ts'
import { readLastBalanceProof } from '../last-proof.ts'
import { getStageName } from '../stages.ts'
import { useChainRead } from '../state.ts'
import { formatTermEnd } from '../terms.ts'

const TITLE = 'Proof of reserves'
/** Pools on one page of the table. */
const PAGE_SIZE = 25
const UNIT = 10n ** 18n

function Line({ name, note, amount, isSum = false }: { name: string; note?: string; amount: string; isSum?: boolean }) {
  return (
    <tr class={isSum ? 'sum' : undefined}>
      <th scope="row">
        {name} {note !== undefined && <small>{note}</small>}
      </th>
      <td>{amount}</td>
    </tr>
  )
}

type Report = { readonly proof: BalanceProof; readonly sums: Reserves; readonly overview: Overview }

/** Shows each step from the proven balances to the price. */
function Ledger({ proof, sums, overview }: Report) {
  const countPools = (wanted: ProvenPool['kind']) => proof.pools.filter(({ kind }) => kind === wanted).length
  const formatSigned = (wei: bigint) => `${wei < 0n ? '' : '+'}${formatFixed(wei)}`
  return (
    <table class="ledger">
      <caption>From the validators to the price, in ETH</caption>
      <tbody>
        <Line
          name="In validators"
          note={formatCount(countPools('validator'), 'pool')}
          amount={formatFixed(sums.validators)}
        />
        <Line
          name="In the entry queue"
          note={formatCount(countPools('deposit'), 'pool')}
          amount={formatSigned(sums.deposits)}
        />
        {countPools('unread') > 0 && (
          <Line
            name="In other pools"
            note={`${formatCount(countPools('unread'), 'pool')}, known only as a sum`}
            amount={formatSigned(sums.unread)}
          />
        )}
        <Line
          name="In the contract"
          note="free, allocated to pools, or for withdrawals"
          amount={formatSigned(proof.inContract)}
        />
        <Line name={`Proven on ${formatDateTime(proof.time)}`} amount={formatFixed(sums.proven)} isSum={true} />
        <Line name="Since then" note="deposits and bonds, less paid requests" amount={formatSigned(sums.since)} />
        <Line
          name="The reserve"
          note="rewards that are not in the price yet"
          amount={`−${formatFixed(overview.reserve)}`}
        />
        <Line name="Backing all stakes now" amount={formatFixed(sums.backing)} isSum={true} />
        <Line name="All shares" note="one wbETH is one share" amount={`÷ ${formatFixed(overview.totalShares)}`} />
        <Line
          name="The price of 1 wbETH"
          amount={formatFixed((sums.backing * UNIT) / overview.totalShares)}
          isSum={true}
        />
      </tbody>
    </table>
  )
}

function Verdict({ proof, sums, overview }: Report) {
  if (sums.difference !== 0n) {
    return (
      <p class="card warning error">
        <strong>It does not add up.</strong> The contracts report {formatFixed(overview.totalAssets, 18)} ETH of stakes.
        Your node may be wrong: try another one before you stake.
      </p>
    )
  }
  const isComplete = proof.pools.every(({ kind }) => kind !== 'unread')
  return (
    <p class="card ready done">
      <strong>{isComplete ? 'It adds up, to the wei.' : 'The contracts’ own sum adds up.'}</strong>{' '}
      {isComplete
        ? 'The contracts report the same total as this page has computed.'
        : 'This page could not read every pool’s balance, and so did not check them.'}
    </p>
  )
}

/** With more transactions than this, their list is collapsed. */
const MAX_LISTED_TRANSACTIONS = 2

function Explanation({ proof }: Pick<Report, 'proof'>) {
  const links = proof.transactions.map((hash) => (
    <p key={hash} class="note">
      Proof in <TransactionLink hash={hash} />
    </p>
  ))
  return (
    <section class="card">
      <h2>How it is proven</h2>
      <p class="note">
        Anybody can send a proof of all validators’ balances. The contracts check it against Ethereum’s own block roots,
        so there is no oracle. This page reads the balances out of the last proof, and adds them up in your browser.
      </p>
      <p class="note">The page trusts its node. Rewards and losses since that proof are not in these figures yet.</p>
      {links.length <= MAX_LISTED_TRANSACTIONS ? (
        links
      ) : (
        <details>
          <summary>{links.length} transactions</summary>
          {links}
        </details>
      )}
    </section>
  )
}

type Row = readonly [counted: ProvenPool, pool: Pool]

function PoolRow({ row: [{ kind, amount }, pool] }: { readonly row: Row }) {
  return (
    <tr>
      <td>
        <PoolLink id={pool.id} /> <small>{pool.isSlashed ? 'Slashed' : getStageName(pool.stage)}</small>
      </td>
      <td>{pool.validatorIndex === undefined ? '–' : <ValidatorLink index={pool.validatorIndex} />}</td>
      <td class="wide-only">
        <Members ids={pool.members} />
      </td>
      <td class="wide-only">{formatTermEnd(pool)}</td>
      <td>
        {amount === undefined ? 'in the sum' : formatFixed(amount)} {kind === 'deposit' && <small>its deposit</small>}
      </td>
    </tr>
  )
}

function Pools({
  proof,
  rows,
  page,
}: {
  readonly proof: BalanceProof
  readonly rows: readonly Row[]
  readonly page: number
}) {
  const pages = Math.ceil(proof.pools.length / PAGE_SIZE)
  return (
    <section class="card">
      <table>
        <caption>Every pool in that proof</caption>
        <TableHead
          names={['Pool', 'Validator', 'Cluster', 'Term ends', 'Proven, ETH']}
          wideOnly={['Cluster', 'Term ends']}
        />
        <tbody>
          {rows.map((row) => (
            <PoolRow key={row[0].id} row={row} />
          ))}
        </tbody>
      </table>
      <p class="note">
        Stage, cluster and term are the current ones. Newer pools are under <a href="#network">Network</a>.
      </p>
      {pages > 1 && (
        <>
          <nav class="row" aria-label="Pages">
            {page > 1 && <a href={`#reserves/${page - 1}`}>Previous</a>}
            <span class="note">
              Page {page} of {pages}
            </span>
            {page < pages && <a href={`#reserves/${page + 1}`}>Next</a>}
          </nav>
          <LookUp
            label="Go to a pool"
            placeholder="Its number"
            toUrlFragment={(typed) => (parseId(typed) === undefined ? undefined : `#pools/${typed}`)}
            invalidMessage="Enter the number of a pool, such as 12."
          />
        </>
      )}
    </section>
  )
}

/** Shows the pools of the last balance proof, and adds them up to the share price. `subject` is a page number. */
export function ReservesScreen({ subject }: { readonly subject: string }) {
  const report = useChainRead(async (network, view, overview) => {
    const proof = await readLastBalanceProof(network, view, overview).catch(() => NO_LOGS_MESSAGE)
    if (proof === undefined) return 'There is no balance proof yet. Operators submit one every day or two.'
    if (typeof proof === 'string') return proof
    const page = Math.max(1, Math.min(parseId(subject) ?? 1, Math.ceil(proof.pools.length / PAGE_SIZE)))
    const pagePools = proof.pools.slice((page - 1) * PAGE_SIZE, page * PAGE_SIZE)
    const ids = pagePools.map(({ id }) => id)
    const [pools, { netDeposits }] = await Promise.all([getPools(view, ids), view.read('stakingPool', 'cashPosition')])
    const rows = pagePools.flatMap((proven, index): Row[] =>
      pools[index] === undefined ? [] : [[proven, pools[index]]],
    )
    return { proof, overview, page, rows, sums: computeReserves(proof, overview, netDeposits) }
  })
  if (typeof report !== 'object') return <Hero title={TITLE}>{report ?? 'Reading the chain …'}</Hero>
  const { proof, sums, overview } = report
  return (
    <>
      <section class="hero">
        <h1>{TITLE}</h1>
        <p class="growing">
          {formatAmount(sums.proven, 2)} <span class="unit">ETH</span>
        </p>
        <p>were proven from Ethereum itself, {formatRoughDuration(overview.time - proof.time)} ago.</p>
      </section>
      <div class="columns">
        <section class="card">
          <Ledger {...report} />
        </section>
        <div class="stack">
          <Verdict {...report} />
          <Explanation proof={proof} />
        </div>
      </div>
      {proof.pools.length > 0 && <Pools {...report} />}
    </>
  )
}
