import { formatFullTime } from '../format.ts'
import { expiredBlockTime } from '../freshness.ts'

/** Says how old the figures are, on every screen, unless they are current. */
export function StaleNotice() {
  const time = expiredBlockTime.value
  if (time === undefined) return null
  return (
    <p class="card warning stale" role="status">
      {`These figures may be out of date: they are from ${formatFullTime(time)}, and the node has sent no newer ones. The page keeps trying. If this persists, check your connection and your clock, or use another node.`}
    </p>
  )
}
