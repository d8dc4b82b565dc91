import { BASELINE, BONDS, REWARD_RATES } from '#client/economics/assumptions.ts'
import type { ModelNetwork } from '#client/economics/network.ts'
import { computeExcessReturn, getMaxStakerLeverage } from '#client/economics/producer.ts'
import { PEERS, peerReturn } from '../peers.ts'
import { percent, plain } from '../show.ts'
import type { Chart, Line } from './svg.ts'

const COLOURS = [3, 1, 2] as const
const EITHER = new Intl.ListFormat('en-GB', { type: 'disjunction' })

/** A producer's return over the stakers' ETH that came, beside what peers pay. */
export function returnsChart(network: ModelNetwork): Chart {
  const full = getMaxStakerLeverage(network)
  const own = REWARD_RATES.map((rewards, index): Line => {
    const leverages = Array.from({ length: Math.floor(full) }, (_, i) => i + 1)
    const points = leverages.map(
      (leverage) =>
        [leverage, computeExcessReturn(network, { bond: network.bond, leverage }, { ...BASELINE, rewards })] as const,
    )
    return { name: `${plain(rewards * 100)} % rewards`, points, named: 'behind', colour: COLOURS[index] ?? 1 }
  })
  return {
    title: 'What a producer earns beyond a liquid staking token',
    note: `Gas at ${BASELINE.gasPrice} gwei. Dashed: other networks at ${percent(BASELINE.rewards, 2)} rewards, each with the best bond of ${EITHER.format(BONDS.map(String))} ETH.`,
    description:
      'The yearly return on a bond rises in proportion to the stakers’ ETH for each bonded ETH. Dashed lines show other networks.',
    panels: [
      {
        x: {
          label: 'stakers’ ETH for each bonded ETH',
          from: 0,
          to: full,
          ticks: [1, 5, 10, 15, 20, full],
          scale: 'linear',
          show: (value) => (value === full ? `${plain(value)} (full)` : plain(value)),
        },
        y: {
          label: 'return on the bond, a year',
          from: 0,
          to: 0.06,
          ticks: [0, 0.01, 0.02, 0.03, 0.04, 0.05, 0.06],
          scale: 'linear',
          show: (value) => percent(value, 0),
        },
        lines: [...peerLines(full), ...own],
      },
    ],
  }
}

function peerLines(full: number): readonly Line[] {
  return PEERS.map((peer) => {
    const best = Math.max(...BONDS.map((bond) => peerReturn(peer, bond, BASELINE) ?? 0))
    // Names stand where no curve passes: high ones to the left, low ones to the right.
    const named = best > 0.022 ? 'first' : 'last'
    return {
      name: peer.name,
      points: [
        [0, best],
        [full, best],
      ],
      dashed: true,
      named,
    }
  })
}
