import { computeThreshold } from '#client/rules/cluster.ts'

/** The diagram is drawn around (0, 0), in a square that reaches this far in each direction. */
const EXTENT = 120
const RING_RADIUS = 100
const MAX_MEMBER_RADIUS = 17

type Point = { readonly x: number; readonly y: number }

/** Returns the positions of a cluster's members on the ring, clockwise from the top. */
function layOutRing(size: number): readonly Point[] {
  return Array.from({ length: size }, (_, index) => {
    const angle = (2 * Math.PI * index) / size
    return { x: RING_RADIUS * Math.sin(angle), y: -RING_RADIUS * Math.cos(angle) }
  })
}

/** Draws the ring, a spoke from each of `spokes` to the center, and the validator there. */
function Validator({ spokes }: { readonly spokes: readonly Point[] }) {
  return (
    <>
      <circle class="ring" r={RING_RADIUS} />
      <path class="spokes" d={spokes.map(({ x, y }) => `M 0 0 L ${x} ${y}`).join(' ')} />
      <circle class="halo" r="48" />
      <circle class="validator" r="36" />
      <path class="ether" d="M 0 -22 L 13.5 0.5 L 0 8.5 L -13.5 0.5 Z M -13.5 4 L 0 12 L 13.5 4 L 0 23 Z" />
    </>
  )
}

const VIEW_BOX = `${-EXTENT} ${-EXTENT} ${2 * EXTENT} ${2 * EXTENT}`

/** Shows a pool's cluster: the validator in the center, and around it a link to each producer that holds a share. */
export function ClusterDiagram({ members }: { readonly members: readonly number[] }) {
  const points = layOutRing(members.length)
  // In a large cluster the circles shrink, so that neighbors do not overlap.
  const radius = Math.min(MAX_MEMBER_RADIUS, (0.9 * Math.PI * RING_RADIUS) / members.length)
  return (
    <figure class="cluster">
      <svg viewBox={VIEW_BOX}>
        <title>The pool’s cluster</title>
        <Validator spokes={points} />
        {points.map(({ x, y }, index) => (
          <a key={members[index]} href={`#producers/${members[index]}`} aria-label={`Producer ${members[index]}`}>
            <circle class="member" cx={x} cy={y} r={radius} />
            <text x={x} y={y}>
              {members[index]}
            </text>
          </a>
        ))}
      </svg>
      <figcaption>
        Each producer holds one share of the validator’s key. Any {computeThreshold(members.length)} of the{' '}
        {members.length} can sign.
      </figcaption>
    </figure>
  )
}

/** The illustration has a cluster of mainnet's size, in which these members are offline. */
const EXAMPLE_SIZE = 16
const EXAMPLE_OFFLINE = [2, 7, 8, 13]

/** Illustrates a distributed validator that keeps signing while some members are offline. It shows no real pool. */
export function ClusterIllustration() {
  const points = layOutRing(EXAMPLE_SIZE)
  const online = points.filter((_, index) => !EXAMPLE_OFFLINE.includes(index))
  return (
    <figure class="cluster">
      <svg viewBox={VIEW_BOX} aria-hidden="true">
        <Validator spokes={online} />
        {points.map((point, index) => (
          <circle key={index} class={online.includes(point) ? 'member' : 'offline'} cx={point.x} cy={point.y} r="11" />
        ))}
      </svg>
      <figcaption>One validator, many block producers. Two thirds are enough to sign.</figcaption>
    </figure>
  )
}
