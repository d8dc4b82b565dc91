import { BASELINE, BASELINE_LEVERAGE, KEY_YEARS } from '#client/economics/assumptions.ts'
import { BLOBS_PER_BLOCK } from '#client/economics/custody.ts'
import { DAYS_PER_YEAR, type ModelNetwork, toModelNetwork } from '#client/economics/network.ts'
import {
  computeExcessEarnings,
  computeExcessReturn,
  computeExitFeeDays,
  computeFirstYearShare,
  computeProducerGas,
  computeStakerYield,
  findBreakEvenLeverage,
  getMaxStakerLeverage,
} from '#client/economics/producer.ts'
import { readParameters } from '#deploy/parameters.ts'
import { GENERATED_NOTICE, renderPage, renderTable } from '../docs/markdown.ts'
import { computeHarm } from './blocking.ts'
import { atLeastOnce, computeOdds, everCaptured, type Odds, toNumber } from './capture.ts'
import { PEERS, type Peer, peerReturn, returnWithRpl } from './peers.ts'
import { oddsChart } from './plots/odds.ts'
import { returnsChart } from './plots/returns.ts'
import { slashingsChart } from './plots/slashings.ts'
import { renderSvg } from './plots/svg.ts'
import { chance, percent, plain, rounded } from './show.ts'
import {
  coveredByBonds,
  coveredSlashing,
  lossesOfAll,
  missedIncome,
  slashingLoss,
  slashingPenalty,
} from './slashing.ts'
import { capRows, custodyRows, growthRows, launchRows, lossRows, type Rows } from './tables.ts'

export const PAGE = 'docs/economics.md'

/** Returns the generated page of the model's results, and its plots, by their paths. */
export function renderEconomicsFiles(): Readonly<Record<string, string>> {
  const network = toModelNetwork(readParameters('mainnet'))
  const page = renderPage([
    '# Results of the economic model',
    `For mainnet's parameters. [Economics](../economics.md) has the assumptions and the sources. ${GENERATED_NOTICE}`,
    '## Return on a bond',
    'Per year, on top of the APR of a liquid staking token.',
    renderRows(returnRows(network)),
    '![Return on a bond over the staked ETH per bonded ETH, beside other networks](returns.svg)',
    '## A growing network',
    'Means of the first three years. Stakers deposit evenly, and withdraw 30% of their ETH a year.',
    renderRows(growthRows(network)),
    '## The first year',
    'A network that begins with all its ETH, bonds included, and then keeps its size.',
    renderRows(launchRows(network)),
    '## Blob data on the beacon node',
    `With full pools and ${BLOBS_PER_BLOCK} blobs per block. The count does not fall, so the most seats of a year decide.`,
    renderRows(custodyRows(network)),
    '## Pay after missed duties',
    renderRows(capRows(network)),
    '## Losses if all pools are slashed',
    'With 10 staked ETH per bonded ETH, and in a full network.',
    renderRows(lossRows(network)),
    '![ETH that a slashed pool loses over its size, beside the penalty of its members](slashings.svg)',
    '## Odds of an attacker',
    renderRows(listOdds(network)),
    '![Odds that one owner can get a pool slashed or has its key, over its share of all producers](odds.svg)',
    '## Other figures',
    renderRows(listOtherFigures(network)),
  ])
  return {
    'docs/reference/economics.md': page,
    'docs/reference/returns.svg': renderSvg(returnsChart(network)),
    'docs/reference/slashings.svg': renderSvg(slashingsChart(network)),
    'docs/reference/odds.svg': renderSvg(oddsChart()),
  }
}

function renderRows([head = [], ...rows]: Rows): string {
  return renderTable(head, rows)
}

function listOdds(network: ModelNetwork): Rows {
  const { clusterSize, termDays } = network
  const draws = Math.round((KEY_YEARS * DAYS_PER_YEAR) / termDays)
  const drawsPerYear = Math.ceil(DAYS_PER_YEAR / termDays)
  const shares = [0.1, 0.2, 1 / 3]
  const perDraw = (outcome: keyof Odds) =>
    shares.map((share) => chance(toNumber(computeOdds(clusterSize, share)[outcome])))
  return [
    ['share of all producers', ...shares.map((share) => percent(share, 0))],
    ['can block a drawn cluster', ...perDraw('blocked')],
    ['can get its pool slashed', ...perDraw('slashable')],
    [
      `can keep a double vote from one of a year’s ${drawsPerYear} draws`,
      ...shares.map((share) => chance(toNumber(atLeastOnce(computeOdds(clusterSize, share).slashable, drawsPerYear)))),
    ],
    ['has its key', ...perDraw('captured')],
    [`has the key in one of ${draws} terms`, ...shares.map((share) => chance(everCaptured(clusterSize, share, draws)))],
    [
      'rewards that it can destroy by vetoes',
      ...shares.map((share) => percent(computeHarm(network, share).byVetoes, 0)),
    ],
    ['the same if it also idles', ...shares.map((share) => percent(computeHarm(network, share).byIdling, 0))],
  ]
}

function listOtherFigures(network: ModelNetwork): Rows {
  const { bond, maxPoolSize } = network
  const leverage = getMaxStakerLeverage(network)
  const earned = computeExcessEarnings(network, { bond, leverage }, BASELINE)
  const expensiveGas = { ...BASELINE, gasPrice: 10 }
  const formatPeerReturn = (name: string, peerBond: number, conditions = BASELINE) =>
    percent(peerReturn(getPeer(name), peerBond, conditions) ?? 0)
  const lostBond = lossesOfAll(network, leverage, 0.01).bonds * bond
  return [
    ['figure', 'value'],
    ['yearly pay of one bond in a full network, ETH', rounded(earned)],
    [
      `the same with ${BASELINE_LEVERAGE} staked ETH per bonded ETH`,
      rounded(computeExcessEarnings(network, { bond, leverage: BASELINE_LEVERAGE }, BASELINE), 1),
    ],
    ['part of that which a newcomer earns in its first year', percent(computeFirstYearShare(network), 0)],
    ['yearly gas of a producer, millions', rounded(computeProducerGas(network, BASELINE_LEVERAGE, BASELINE) / 1e6)],
    ['days of rewards that the exit fee takes', rounded(computeExitFeeDays(network, BASELINE.rewards), 1)],
    ['staked ETH per bonded ETH from which 40 ETH earn more than in Lido CSM', leveragesAbove(network, 'Lido CSM')],
    ['the same for its large validators', leveragesAbove(network, 'Lido CSM, large validators')],
    ['return of those on exactly 32 ETH', formatPeerReturn('Lido CSM, large validators', 32)],
    ['return at Rocket Pool with average RPL', percent(returnWithRpl(bond, BASELINE))],
    [
      'return on 10 ETH at 10 gwei, in a full network',
      percent(computeExcessReturn(network, { bond: 10, leverage }, expensiveGas)),
    ],
    ['the same in Lido CSM, identified', formatPeerReturn('Lido CSM, identified', 10, expensiveGas)],
    ['ETH that a full pool loses if slashed alone', rounded(slashingLoss({ balance: maxPoolSize, together: 0.0001 }))],
    ['ETH that its members pay', plain(slashingPenalty(network))],
    ['ETH slashed on all of Ethereum up to which that covers the loss', rounded(coveredSlashing(network))],
    ['ETH of rewards that the slashed pool misses', rounded(missedIncome(network, BASELINE.rewards))],
    ['part of Ethereum slashed up to which stakers lose no principal', percent(coveredByBonds(network, leverage))],
    ['years of pay that a bond loses if 1% of Ethereum is slashed', rounded(lostBond / earned)],
  ]
}

function getPeer(name: string): Peer {
  const peer = PEERS.find((peer) => peer.name === name)
  if (peer === undefined) throw new Error(`The model knows no peer named ${name}`)
  return peer
}

/** Stakers' ETH for each bonded ETH from which a bond of 40 ETH earns more here than at a peer. */
function leveragesAbove(network: ModelNetwork, name: string): string {
  const other = peerReturn(getPeer(name), 40, BASELINE) ?? 0
  const leverage = findBreakEvenLeverage(network, { bond: 40, other }, BASELINE)
  return leverage === undefined ? 'never' : plain(leverage)
}

function returnRows(network: ModelNetwork): Rows {
  const bonds = [4, 10, 40]
  const full = getMaxStakerLeverage(network)
  const own = [full, BASELINE_LEVERAGE].map((leverage) => [
    `**Open Pools, ${leverage === full ? 'full' : `${plain(leverage)} staked ETH per bonded ETH`}**`,
    ...bonds.map((bond) => percent(computeExcessReturn(network, { bond, leverage }, BASELINE))),
    percent(computeStakerYield(network, BASELINE.rewards), 2),
    'anybody',
  ])
  const peers = PEERS.map((peer) => [
    peer.name,
    ...bonds.map((bond) => {
      const paid = peerReturn(peer, bond, BASELINE)
      return paid === undefined ? '–' : percent(paid)
    }),
    peer.stakersPart === undefined
      ? '–'
      : percent(computeStakerYield({ ...network, fee: 1 - peer.stakersPart }, BASELINE.rewards), 2),
    peer.whoMayJoin,
  ])
  const head = ['', ...bonds.map((bond) => `bond of ${bond} ETH`), 'stakers get', 'open to']
  return [head, ...own, ...peers]
}
