import type { ModelNetwork } from '#client/economics/network.ts'
import { plain } from '../show.ts'
import { slashingLoss, slashingPenalty } from '../slashing.ts'
import type { Chart, Line } from './svg.ts'

/** Balances of a validator that Ethereum credits, ETH. */
const BALANCES = [32, 64, 128, 256, 512, 1_024, 2_048] as const
const SLASHED = [
  { together: 0.0001, name: '0.01 % slashed', colour: 1 },
  { together: 0.01, name: '1 % slashed', colour: 2 },
  { together: 0.05, name: '5 % slashed', colour: 3 },
] as const
const MAX_LOSS = 1_000
const MIN_LOSS = 0.05

/** ETH that a slashing costs over the size of the pool, beside what the cluster pays for it. */
export function slashingsChart(network: ModelNetwork): Chart {
  const charge = slashingPenalty(network)
  const losses = SLASHED.map(({ together, name, colour }): Line => {
    return {
      name,
      colour,
      named: 'behind',
      points: BALANCES.map((balance) => [balance, slashingLoss({ balance, together })]),
    }
  })
  return {
    title: 'What a slashing costs',
    note: 'By the part of all staked ETH that is slashed with the pool. Dashed: what its cluster pays, and a full pool.',
    description: `The loss grows with the pool and with the ETH slashed at the same time. The cluster pays ${plain(charge)} ETH. A pool holds at most ${plain(network.maxPoolSize)} ETH.`,
    panels: [
      {
        x: { label: 'ETH in the pool', from: 32, to: 2_048, ticks: BALANCES, scale: 'log', show: plain },
        y: {
          label: 'ETH lost',
          from: MIN_LOSS,
          to: MAX_LOSS,
          ticks: [0.1, 1, 10, 100, 1_000],
          scale: 'log',
          show: plain,
        },
        lines: [
          {
            name: `charge: ${plain(charge)} ETH`,
            dashed: true,
            named: 'behind',
            points: [
              [32, charge],
              [2_048, charge],
            ],
          },
          {
            name: `a full pool: ${plain(network.maxPoolSize)} ETH`,
            dashed: true,
            named: 'last',
            points: [
              [network.maxPoolSize, MIN_LOSS],
              [network.maxPoolSize, MAX_LOSS * 0.6],
            ],
          },
          ...losses,
        ],
      },
    ],
  }
}
