import * as Plot from '@observablehq/plot'
import { DOMParser } from 'linkedom'
import { escapeHtml } from '#cli/page/markdown.ts'

export interface Chart {
  readonly title: string
  /** Shown under the title. */
  readonly note: string
  /** For screen readers. */
  readonly description: string
  readonly plot: Plot.PlotOptions
}

const WIDTH = 760
const HEIGHT = 460

/** Colours that can be told apart without red and green, for light and for dark mode. */
const STYLE = `
  :root {
    --paper: #ffffff; --ink: #1f2328; --grey: #59636e;
    --blue: #0b62b8; --orange: #b3470a; --purple: #7a3fa8; --green: #087a5c;
    font-family: system-ui, sans-serif; color: var(--grey);
  }
  svg { font-size: 12px }
  [aria-label='y-grid'] line { stroke-opacity: 0.22 }
  @media (prefers-color-scheme: dark) {
    :root {
      --paper: #0d1117; --ink: #e6edf3; --grey: #9aa4af;
      --blue: #62b0ff; --orange: #ff9a57; --purple: #cf9bff; --green: #4fd6ae;
    }
  }
`
export const CURVE = { strokeWidth: 2.25 } as const
/** For what the curves are compared with. */
export const DASHED = { strokeWidth: 1.25, strokeDasharray: '5 4' } as const
/** Keeps text readable where a line crosses it. */
export const HALO = { fill: 'currentColor', stroke: 'var(--paper)', strokeWidth: 4 } as const

/** Draws a curve with its name to the right of its last point. */
export const namedCurve = (name: string, points: readonly (readonly number[])[], colour: string): Plot.Markish => [
  Plot.line(points, { ...CURVE, stroke: colour }),
  Plot.text(points.slice(-1), { text: () => name, fill: colour, textAnchor: 'start', dx: 6 }),
]

/** Renders a chart as an SVG file. The same chart always gives the same text. */
export function renderSvg({ title, note, description, plot }: Chart): string {
  const drawing = Plot.plot({
    document: new DOMParser().parseFromString('<html></html>', 'text/html'),
    width: WIDTH,
    height: HEIGHT,
    marginTop: 84,
    marginRight: 124,
    marginBottom: 52,
    marginLeft: 80,
    ...plot,
    x: { labelAnchor: 'center', labelArrow: 'none', labelOffset: 42, ...plot.x },
    y: { labelAnchor: 'center', labelArrow: 'none', labelOffset: 68, grid: true, ...plot.y },
  })
    // Plot numbers its ids through all calls, and the last digits of a position may differ between machines.
    .outerHTML.replace(/plot-clip-\d+/g, 'clip')
    .replace(/\d+\.\d{6,}/g, (number: string) => Number(number).toFixed(2))
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${HEIGHT}" role="img">
<title>${escapeHtml(title)}</title>
<desc>${escapeHtml(description)}</desc>
<style>${STYLE}</style>
<rect width="100%" height="100%" rx="6" fill="var(--paper)"/>
<text x="16" y="26" font-size="15" font-weight="600" fill="var(--ink)">${escapeHtml(title)}</text>
<text x="16" y="46" font-size="12" fill="currentColor">${escapeHtml(note)}</text>
${drawing}
</svg>
`
}
