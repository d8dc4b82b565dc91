import { type BalanceProof, computeReserves, type ProvenPool, type Reserves } from '#client/reads/proof-of-reserves.ts'
import type { Overview } from '#client/reads/queries.ts'
import { formatRoughDuration } from '#common/text.ts'
import { useChainRead } from '../chain-read.ts'
import { Hero } from '../components/hero.tsx'
import { TransactionLink } from '../components/links.tsx'
import { PublicNodeNotice } from '../components/public-node.tsx'
import { formatAmount, formatCount, formatDateTime, formatFixed } from '../format.ts'
import { readLastBalanceProof } from '../last-proof.ts'
import { orExplanation } from '../old-logs.ts'
import { publicHistory } from '../state.ts'

const TITLE = 'Proof of reserves'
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
        <Line name="All shares" note="one wBondETH is one share" amount={`÷ ${formatFixed(overview.totalShares)}`} />
        <Line
          name="The price of wBondETH"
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
        The node may be wrong: try another one before you stake.
      </p>
    )
  }

  const isComplete = proof.pools.every(({ kind }) => kind !== 'unread')
  return (
    <p class="card ready done">
      <strong>{isComplete ? 'It adds up, to the wei.' : 'The contracts’ own sum adds up.'}</strong>{' '}
      {isComplete
        ? 'The contracts report the same total that this page computed.'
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
        Anyone can send a proof of all validators’ balances. The contracts check it against Ethereum’s own block roots,
        so there is no oracle. This page reads the balances from the last proof, and adds them up in your browser.
      </p>
      <p class="note">The page trusts its node. Rewards and losses since that proof are not in these figures yet.</p>
      <a href="#network">See each pool’s proven balance</a>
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

/** Adds the pools of the last balance proof up to the share price. */
export function ReservesScreen() {
  const report = useChainRead(async (network, view, overview) => {
    const fallback = publicHistory.value
    const ownProof = await orExplanation(readLastBalanceProof(network, view, overview))
    const isPublic = typeof ownProof === 'string' && fallback !== undefined
    const proof = isPublic ? await orExplanation(readLastBalanceProof(fallback, view, overview), 'public') : ownProof
    if (proof === undefined) return 'There is no balance proof yet. Operators submit one every day or two.'
    if (typeof proof === 'string') return proof

    const { netDeposits } = await view.read('stakingPool', 'cashPosition')
    return { proof, overview, isPublic, sums: computeReserves(proof, overview, netDeposits) }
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
      {report.isPublic && <PublicNodeNotice />}
      <div class="columns">
        <section class="card">
          <Ledger {...report} />
        </section>
        <div class="stack">
          <Verdict {...report} />
          <Explanation proof={proof} />
        </div>
      </div>
    </>
  )
}
