import type { ComponentChildren } from 'preact'
import { END_DATE_NOTICE, type Notice } from '#client/messages/notices.ts'
import type { Network } from '#client/network.ts'
import { canAnnualize, computeNetRate } from '#client/reads/price-history.ts'
import { computeLossCover, convertToAssets, type Overview } from '#client/reads/queries.ts'
import { formatRoughDuration } from '#common/text.ts'
import { isStake } from '../dust.ts'
import { formatAmount, formatPercent } from '../format.ts'
import { stakeValue, store } from '../state.ts'
import { ClusterIllustration } from './cluster-diagram.tsx'
import { type Tile, Tiles } from './hero.tsx'
import { DocumentLink } from './links.tsx'
import { LiveBalance } from './live-balance.tsx'
import { Notices } from './notices.tsx'

const DAY = 86_400
/**
 * The APR is averaged over this many days, or over the network's whole history if that is shorter. Over a week,
 * uneven gaps between balance proofs would show a steady 2.44% as anything from 2.09 to 2.84%.
 */
const APR_DAYS = 30

const STEPS: readonly Notice[] = [
  ['1. You stake ETH', 'You get bETH, whose balance grows with the rewards. You can transfer it at any time.'],
  [
    '2. A random cluster runs each validator',
    'Block producers, who have each posted a bond, generate its key together. None of them holds the whole key, and a new cluster is drawn for every term.',
  ],
  [
    '3. You withdraw without permission',
    'The contracts can take ETH out of validators even if every operator is gone. You then need a beacon node, and gas.',
  ],
]

const RISKS: readonly Notice[] = [
  ['No audit', 'These contracts have not been audited. A bug could lose all ETH, and no one could fix it.'],
  [
    'Slashing and other losses',
    'More than a third of a cluster can halt its validator or get it slashed, and two thirds can take its key. Stakers bear what the reserve and the producers’ bonds do not cover.',
  ],
  ['Long waits', 'A withdrawal can take months: in Ethereum’s queues, or during the pause after a mass slashing.'],
  END_DATE_NOTICE,
]

function getRateTile(network: Network, overview: Overview): Tile {
  // During a slashing pause, the past rate would hide a loss that is still to come.
  if (overview.isSlashingPaused) return ['APR', '–', 'unknown during the slashing pause']

  const rate = computeNetRate(store.history.value, APR_DAYS)
  if (rate === undefined) return ['APR', '–', 'available after two balance proofs']

  const note = `last ${formatRoughDuration(rate.days * DAY)}, after fees`
  return canAnnualize(network, rate)
    ? ['APR', formatPercent(rate.yearly), note]
    : ['Return', formatPercent(rate.growth), note]
}

/** Large totals lose their decimal, so that three figures fit side by side on a phone. */
const formatTotal = (wei: bigint): string => `${formatAmount(wei, wei < 10n ** 21n ? 1 : 0)} ETH`

function Statistics() {
  const network = store.network.value
  const overview = store.overview.value
  if (network === undefined || overview === undefined) return null

  const proofAge = formatRoughDuration(overview.time - overview.lastProofAt)
  const proofLink = (
    <a href="#reserves">{overview.lastProvenSnapshotId === 0n ? 'not proven yet' : `proven ${proofAge} ago`}</a>
  )
  const cover = computeLossCover(overview)
  const coveredPart = formatPercent(Number(cover) / Number(overview.totalAssets + overview.reserve))
  return (
    <Tiles
      tiles={[
        getRateTile(network, overview),
        ['Total staked', formatTotal(overview.totalAssets), proofLink],
        ['Loss cover', formatTotal(cover), `absorbs losses up to ${coveredPart}`],
      ]}
    />
  )
}

/** Shows a staker its balance, and everybody else what Open Pools is. */
function Headline() {
  const overview = store.overview.value
  const account = store.account.value

  if (overview === undefined || account === undefined || !isStake(stakeValue.value)) {
    return (
      <section class="headline">
        <h1>
          Liquid staking on <em>distributed validators</em>
        </h1>
        <p>
          Earn Ethereum’s staking rewards with a token that you can transfer at any time. Withdrawals can take months,
          and you can lose some or all of your stake.
        </p>
      </section>
    )
  }

  const unwrapped = convertToAssets(overview, account.shares)
  const holdings = [
    ...(isStake(unwrapped) ? [`${formatAmount(unwrapped)} bETH`] : []),
    ...(isStake(convertToAssets(overview, account.wrapped)) ? [`${formatAmount(account.wrapped)} wBondETH`] : []),
  ]
  return (
    <section class="headline">
      <h1>Your stake</h1>
      <LiveBalance />
      {holdings.length > 0 && <p>held as {holdings.join(' and ')}</p>}
    </section>
  )
}

function Differences() {
  const network = store.network.value
  const bond = network === undefined ? 'a bond' : `a bond of ${formatAmount(network.bond)}\u00a0ETH`
  return (
    <section class="differences" aria-label="What makes it different">
      <ClusterIllustration />
      <Notices
        notices={[
          ['No oracle', 'Validator balances are proven on chain, against Ethereum’s own block roots.'],
          ['No owner', 'There is no admin key, no upgrade and no vote. No one can change the contracts.'],
          ['No allow-list', `Anyone can run validators, with ${bond} that absorbs losses before you do.`],
        ]}
      />
    </section>
  )
}

type Props = {
  readonly tab: 'stake' | 'wrap'
  /** The form of that tab. */
  readonly children: ComponentChildren
}

/** The layout of the Stake and Wrap screens: the form, with what a newcomer should know beside and below it. */
export function Landing({ tab, children }: Props) {
  return (
    <>
      <div class="landing">
        <Headline />
        <Statistics />
        <form class="card">
          <nav class="tabs" aria-label="Forms">
            <a href="#stake" aria-current={tab === 'stake' ? 'page' : undefined}>
              Stake ETH
            </a>
            <a href="#wrap" aria-current={tab === 'wrap' ? 'page' : undefined}>
              Wrap or unwrap
            </a>
          </nav>
          {children}
        </form>
        <Differences />
      </div>
      <div class="columns stretch">
        <section class="card">
          <h2>How it works</h2>
          <Notices notices={STEPS} />
          <DocumentLink name="stakers">Read the staker guide</DocumentLink>
        </section>
        <section class="card">
          <h2>What can go wrong</h2>
          <Notices notices={RISKS} />
          <DocumentLink name="trust">Read the threat model</DocumentLink>
        </section>
      </div>
    </>
  )
}
