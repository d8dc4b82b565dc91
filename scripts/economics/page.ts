import { ENTRY_QUEUE_DAYS, KEY_YEARS, USUAL } from './assumptions.ts'
import { everCaptured, numberOf, oddsOf } from './capture.ts'
import { costOf, yearlyGasOf } from './gas.ts'
import { DAYS_A_YEAR, type Network } from './network.ts'
import { PEERS, type Peer, peerReturn, returnWithRpl } from './peers.ts'
import { oddsChart } from './plots/odds.ts'
import { returnsChart } from './plots/returns.ts'
import { slashingsChart } from './plots/slashings.ts'
import { svgOf } from './plots/svg.ts'
import { earningsOf, firstYear, fullLeverage, leverageAbove, returnOf, slowLeverage, stakerYield, waitingPart } from './producer.ts'
import { chance, percent, plain, rounded } from './show.ts'
import { coveredSlashing, missedIncome, slashingCharge, slashingLoss } from './slashing.ts'

export const PAGE = 'docs/economics.md'

/** The plots of the page, by their files. */
export const plotsOf = (network: Network): Readonly<Record<string, string>> => ({
  'docs/economics/returns.svg': svgOf(returnsChart(network)),
  'docs/economics/slashings.svg': svgOf(slashingsChart(network)),
  'docs/economics/odds.svg': svgOf(oddsChart()),
})

/** Returns the figures of the page, by the names that it gives them (`scripts/docs/facts.ts`). */
export function figuresOf(network: Network): Readonly<Record<string, string>> {
  const { bond, poolMax, clusterSize, rotationDays } = network
  const full = fullLeverage(network)
  const slow = slowLeverage(network)
  const at = (leverage: number, own = bond, conditions = USUAL) => percent(returnOf(network, { bond: own, leverage }, conditions))
  const dear = { ...USUAL, gasPrice: 10 }
  const draws = Math.round((KEY_YEARS * DAYS_A_YEAR) / rotationDays)
  const odds = (share: number, outcome: 'captured' | 'blocked') => chance(numberOf(oddsOf(clusterSize, share)[outcome]))
  return {
    table: `\n\n${returnsTable(network)}\n\n`,
    atTen: at(10),
    atFull: at(full),
    full: plain(full),
    earned: rounded(earningsOf(network, { bond, leverage: full }, USUAL)),
    aboveCsm: leveragesAbove(network, 'Lido CSM'),
    aboveLarge: leveragesAbove(network, 'Lido CSM, large validators'),
    largeAtItsBond: percent(peerReturn(peerNamed('Lido CSM, large validators'), 32, USUAL) ?? 0),
    withRpl: percent(returnWithRpl(bond, USUAL)),
    dearHere: at(full, 10, dear),
    dearIdentified: percent(peerReturn(peerNamed('Lido CSM, identified'), 10, dear) ?? 0),
    dearCluster: percent(peerReturn(peerNamed('Lido CSM, identified cluster'), 10, dear) ?? 0),
    stakers: percent(stakerYield(network, USUAL.rewards), 2),
    waiting: percent(waitingPart(0.1, ENTRY_QUEUE_DAYS), 0),
    slow: plain(slow),
    atSlow: at(slow),
    gas: rounded(yearlyGasOf(network) / 1e6),
    gasPart: percent(costOf(yearlyGasOf(network), USUAL.gasPrice) / (poolMax * USUAL.rewards)),
    firstYear: percent(firstYear(network), 0),
    lostAlone: rounded(slashingLoss({ balance: poolMax, together: 0.0001 })),
    charge: plain(slashingCharge(network)),
    covered: rounded(coveredSlashing(network)),
    missed: rounded(missedIncome(network, USUAL.rewards)),
    capturedByFifth: odds(0.2, 'captured'),
    capturedByThird: odds(1 / 3, 'captured'),
    blockedByFifth: odds(0.2, 'blocked'),
    blockedByThird: odds(1 / 3, 'blocked'),
    draws: plain(draws),
    everByThird: percent(everCaptured(clusterSize, 1 / 3, draws), 0),
  }
}

function peerNamed(name: string): Peer {
  const peer = PEERS.find((one) => one.name === name)
  if (peer === undefined) throw new Error(`The model knows no peer named ${name}`)
  return peer
}

/** Stakers' ETH for each bonded ETH from which a bond of 40 ETH earns more here than at a peer. */
function leveragesAbove(network: Network, name: string): string {
  const other = peerReturn(peerNamed(name), 40, USUAL) ?? 0
  const leverage = leverageAbove(network, { bond: 40, other }, USUAL)
  return leverage === undefined ? 'never' : plain(leverage)
}

function returnsTable(network: Network): string {
  const bonds = [4, 10, 40]
  const full = fullLeverage(network)
  const own = [full, 10].map((leverage) => [
    `**Open Pools, ${leverage === full ? 'full' : `${plain(leverage)} stakers’ ETH for each bonded ETH`}**`,
    ...bonds.map((bond) => percent(returnOf(network, { bond, leverage }, USUAL))),
    percent(stakerYield(network, USUAL.rewards), 2),
    'anybody',
  ])
  const peers = PEERS.map((peer) => [
    peer.name,
    ...bonds.map((bond) => {
      const paid = peerReturn(peer, bond, USUAL)
      return paid === undefined ? '–' : percent(paid)
    }),
    peer.stakersPart === undefined ? '–' : percent(stakerYield({ ...network, fee: 1 - peer.stakersPart }, USUAL.rewards), 2),
    peer.whoMayJoin,
  ])
  const head = ['', ...bonds.map((bond) => `bond of ${bond} ETH`), 'stakers get', 'open to']
  return [head, ['---', '--:', '--:', '--:', '--:', '---'], ...own, ...peers].map((cells) => `| ${cells.join(' | ')} |`).join('\n')
}
