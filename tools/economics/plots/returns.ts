import * as Plot from '@observablehq/plot'
import { BASELINE, BONDS, REWARD_RATES } from '#client/economics/assumptions.ts'
import type { ModelNetwork } from '#client/economics/network.ts'
import { computeExcessReturn, getMaxStakerLeverage } from '#client/economics/producer.ts'
import { PEERS, peerReturn } from '../peers.ts'
import { percent, plain } from '../show.ts'
import { type Chart, DASHED, HALO, namedCurve } from './svg.ts'

const COLOURS = ['var(--purple)', 'var(--blue)', 'var(--orange)'] as const
const EITHER = new Intl.ListFormat('en-GB', { type: 'disjunction' })

/** A producer's return over the stakers' ETH that came, beside what peers pay. */
export function returnsChart(network: ModelNetwork): Chart {
  const full = getMaxStakerLeverage(network)
  const own = REWARD_RATES.map((rewards, index) => {
    const leverages = Array.from({ length: Math.floor(full) }, (_, i) => i + 1)
    const points = leverages.map(
      (leverage) =>
        [leverage, computeExcessReturn(network, { bond: network.bond, leverage }, { ...BASELINE, rewards })] as const,
    )
    return namedCurve(`${plain(rewards * 100)}% rewards`, points, COLOURS[index] ?? 'var(--green)')
  })
  return {
    title: 'What a producer earns beyond a liquid staking token',
    note: `Gas at ${BASELINE.gasPrice} gwei. Dashed: other networks at ${percent(BASELINE.rewards, 2)} rewards, each with the best bond of ${EITHER.format(BONDS.map(String))} ETH.`,
    description:
      'The yearly return on a bond rises in proportion to the staked ETH per bonded ETH. Dashed lines show other networks.',
    plot: {
      x: {
        label: 'staked ETH per bonded ETH',
        domain: [0, full],
        ticks: [1, 5, 10, 15, 20, full],
        tickFormat: (value) => (value === full ? `${plain(value)} (full)` : plain(value)),
      },
      y: { label: 'return on the bond, a year', domain: [0, 0.06], ticks: 6, tickFormat: (value) => percent(value, 0) },
      marks: [own, PEERS.map(drawPeer)],
    },
  }
}

function drawPeer(peer: (typeof PEERS)[number]): Plot.Markish {
  const y = Math.max(...BONDS.map((bond) => peerReturn(peer, bond, BASELINE) ?? 0))
  // Names go where no curve passes: high ones to the left, low ones to the right.
  const place = y > 0.022 ? ({ frameAnchor: 'left', dx: 6 } as const) : ({ frameAnchor: 'right', dx: -6 } as const)
  return [Plot.ruleY([y], DASHED), Plot.text([peer.name], { ...HALO, ...place, y, dy: -9 })]
}
