import { computeScale } from '../scale.ts'

const WIDTH = 600
const HEIGHT = 160

type Point = readonly [x: number, y: number]

type Props = {
  /** Says what is shown, with its unit. */
  readonly title: string
  /** In the order of x. */
  readonly points: readonly Point[]
  readonly formatX: (x: number) => string
  /** Where to draw a vertical marker. */
  readonly markerX?: number
}

/** A line chart. Its labels are HTML, not SVG, so that they do not stretch with it. */
export function Chart({ title, points, formatX, markerX }: Props) {
  const from = points[0]?.[0] ?? 0
  const to = points.at(-1)?.[0] ?? 0
  if (from === to) return null

  const { marks, digits } = computeScale(points.map(([, value]) => value))
  const [lowest = 0, highest = 1] = [marks[0], marks.at(-1)]
  const x = (value: number) => (((value - from) / (to - from)) * WIDTH).toFixed(1)
  const y = (value: number) => (((highest - value) / (highest - lowest)) * HEIGHT).toFixed(1)
  const line = points.map(([at, value]) => `${x(at)} ${y(value)}`).join(' L ')
  return (
    <figure class="chart">
      <figcaption>{title}</figcaption>
      <div class="marks">
        {marks.toReversed().map((mark) => (
          <span key={mark}>{mark.toFixed(digits).replace('-', '−')}</span>
        ))}
      </div>
      <svg
        viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
        preserveAspectRatio="none"
        role="img"
        aria-label={`${title}, ${formatX(from)} to ${formatX(to)}`}
      >
        <path class="area" d={`M 0 ${y(0)} L ${line} L ${WIDTH} ${y(0)} Z`} />
        <path class="grid" d={marks.map((mark) => `M 0 ${y(mark)} H ${WIDTH}`).join(' ')} />
        {markerX !== undefined && <path class="marker" d={`M ${x(markerX)} 0 V ${HEIGHT}`} />}
        <path class="line" d={`M ${line}`} />
      </svg>
      <p class="row">
        <span>{formatX(from)}</span>
        <span class="wide-only">{formatX((from + to) / 2)}</span>
        <span>{formatX(to)}</span>
      </p>
    </figure>
  )
}
