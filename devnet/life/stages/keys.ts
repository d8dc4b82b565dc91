import { statusOf } from '../operators.ts'
import { watchedOf, watchLines } from '../report/addresses.ts'
import { until } from '../wait.ts'
import type { Deployed, Stage } from '../world.ts'

/** Pools that the network keeps ready to be filled (`sparePools` of the devnet). */
export const SPARES = 2

/** Operators find each other. Clusters are drawn for the first pools, and make their keys. */
export const keysStage: Stage<Deployed, object> = {
  name: 'clusters are drawn and make keys',
  seconds: 200,
  async run(world, signal) {
    const { operators, screen, contracts } = world
    await until(async () => {
      const statuses = await Promise.all(operators.map(statusOf))
      const ready = statuses.filter((status) => status?.ready && status.peersConnected === operators.length - 1).length
      screen.status(`operators ready: ${ready} of ${operators.length}`)
      return ready === operators.length ? true : undefined
    }, signal)
    for (const line of watchLines(watchedOf(operators))) screen.note(line)
    await until(async () => {
      const [requested, made] = [await contracts.clusters.lastPoolId(), await contracts.pools.lastPoolId()]
      const ids = Array.from({ length: Number(made) }, (_, at) => at + 1)
      const proven = (await Promise.all(ids.map((id) => contracts.pools.pool(id)))).filter(({ isProven }) => isProven).length
      screen.status(`pools requested ${requested}, with a key ${made}, proven to pay the stakers ${proven} of ${SPARES}`)
      return proven >= SPARES ? true : undefined
    }, signal)
    const statuses = await Promise.all(operators.map(statusOf))
    const times = statuses.flatMap((status) => status?.dkgMs ?? []).sort((a, b) => a - b)
    const median = times[Math.floor(times.length / 2)] ?? 0
    return { added: {}, summary: `${SPARES} pools wait for ETH; key generation ${Math.round(median)} ms` }
  },
}
