import * as Plot from '@observablehq/plot'
import type { ModelNetwork } from '#client/economics/network.ts'
import { plain } from '../show.ts'
import { slashingLoss, slashingPenalty } from '../slashing.ts'
import { type Chart, DASHED, HALO, namedCurve } from './svg.ts'

/** Balances of a validator that Ethereum credits, ETH. */
const BALANCES = [32, 64, 128, 256, 512, 1_024, 2_048] as const
const SLASHED = [
  { together: 0.0001, name: '0.01% slashed', colour: 'var(--blue)' },
  { together: 0.01, name: '1% slashed', colour: 'var(--orange)' },
  { together: 0.05, name: '5% slashed', colour: 'var(--purple)' },
] as const

/** ETH that a slashing costs over the size of the pool, beside what the cluster pays for it. */
export function slashingsChart(network: ModelNetwork): Chart {
  const charge = slashingPenalty(network)
  const losses = SLASHED.map(({ together, name, colour }) => {
    const points = BALANCES.map((balance) => [balance, slashingLoss({ balance, together })])
    return namedCurve(name, points, colour)
  })
  return {
    title: 'What a slashing costs',
    note: 'By the part of all staked ETH that is slashed with the pool. Dashed: what its cluster pays, and a full pool.',
    description: `The loss grows with the pool and with the ETH slashed at the same time. The cluster pays ${plain(charge)} ETH. A pool holds at most ${plain(network.maxPoolSize)} ETH.`,
    plot: {
      x: { label: 'ETH in the pool', type: 'log', base: 2, ticks: BALANCES, tickFormat: (value) => plain(value) },
      y: {
        label: 'ETH lost',
        type: 'log',
        domain: [0.05, 1_000],
        ticks: [0.1, 1, 10, 100, 1_000],
        tickFormat: (value) => plain(value),
      },
      marks: [
        Plot.ruleY([charge], DASHED),
        Plot.text([`charge: ${plain(charge)} ETH`], { y: charge, frameAnchor: 'right', textAnchor: 'start', dx: 6 }),
        Plot.ruleX([network.maxPoolSize], DASHED),
        Plot.text([`a full pool: ${plain(network.maxPoolSize)} ETH`], {
          ...HALO,
          x: network.maxPoolSize,
          frameAnchor: 'top',
          textAnchor: 'end',
          dx: -6,
          dy: 6,
        }),
        losses,
      ],
    },
  }
}
