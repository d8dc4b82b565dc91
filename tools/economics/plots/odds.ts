import * as Plot from '@observablehq/plot'
import { computeOdds, PRODUCERS, toNumber } from '../capture.ts'
import { plain } from '../show.ts'
import { type Chart, CURVE } from './svg.ts'

const SIZES = [
  { size: 7, colour: 'var(--purple)' },
  { size: 10, colour: 'var(--green)' },
  { size: 16, colour: 'var(--blue)' },
  { size: 24, colour: 'var(--orange)' },
] as const
const SHARES = Array.from({ length: 50 }, (_, i) => (i + 1) / 100)
const OUTCOMES = [
  { outcome: 'slashable', title: 'more than f members: it can get the pool slashed' },
  { outcome: 'captured', title: 't members: it has the key' },
] as const

const tickFormat = (value: number): string => `${plain(Number((value * 100).toPrecision(3)))}%`

/** The odds that one owner can get a pool slashed or captures its key, over its share of all producers. */
export function oddsChart(): Chart {
  const curves = SIZES.map(({ size, colour }, index) => {
    const points = OUTCOMES.flatMap(({ outcome, title }) =>
      SHARES.map((share) => ({ title, share, odds: toNumber(computeOdds(size, share)[outcome]) })),
    )
    return [
      Plot.line(points, { ...CURVE, fx: 'title', x: 'share', y: 'odds', stroke: colour, clip: true }),
      // Plot's own legend is HTML, which an SVG file cannot hold.
      Plot.text([`━ ${size} members`], { frameAnchor: 'bottom-right', dy: 16 * (index - SIZES.length), fill: colour }),
    ]
  })
  return {
    title: 'One owner in a random cluster',
    note: `The odds of one draw among ${plain(PRODUCERS)} producers.`,
    description:
      'Both odds rise steeply with the share of producers that one owner has. Larger clusters are harder to capture, and harder to get slashed while the owner has less than a third.',
    plot: {
      marginRight: 24,
      fx: { domain: OUTCOMES.map(({ title }) => title), label: null, padding: 0.13 },
      x: { label: 'share of producers that one owner has', domain: [0, 0.5], ticks: 5, tickFormat },
      y: { label: 'odds of one draw', type: 'log', domain: [1e-6, 1], ticks: 6, tickFormat },
      marks: [Plot.axisFx({ fontWeight: 600, fill: 'var(--ink)' }), curves],
    },
  }
}
