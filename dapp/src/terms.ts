import { getTermEnd } from '#client/reads/pool-lifecycle.ts'
import { isClosed, type Pool } from '#client/rules/network-state.ts'
import { formatDate, formatDateTime } from './format.ts'
import { store } from './state.ts'

function findTermEnd(pool: Pool): { readonly time: number; readonly hasPassed: boolean } | undefined {
  const network = store.network.value
  const overview = store.overview.value
  if (network === undefined || overview === undefined) return undefined

  const time = getTermEnd(network, overview, pool)
  return time === undefined ? undefined : { time, hasPassed: time <= overview.time }
}

/** Says when the term of a pool's members ends. */
export function describeTerm(pool: Pool): string {
  const end = findTermEnd(pool)
  if (end === undefined) return 'lasts until the pool ends'
  return end.hasPassed ? 'ends when the next cluster has the key' : `ends ${formatDateTime(end.time)}`
}

/** Like `describeTerm`, but short enough for a table. */
export function formatTermEnd(pool: Pool): string {
  if (pool.members.length === 0 || isClosed(pool)) return '–'

  const end = findTermEnd(pool)
  if (end === undefined) return 'with the pool'
  return end.hasPassed ? 'any time now' : formatDate(end.time)
}
