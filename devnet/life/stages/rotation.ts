import { until } from '../wait.ts'
import { eventsSoFar } from '../watch/events.ts'
import type { AfterDuties, Rotations, Stage } from '../world.ts'

/** Attestations of a pool by its new cluster that show that this one carries on. */
const ATTESTATIONS_AFTER = 2

/** A pool's key rotates to a cluster without the producer that leaves. Duties go on meanwhile. */
export const rotationStage: Stage<AfterDuties, Rotations> = {
  name: 'a key rotates, members are paid',
  seconds: 220,
  async run(world, signal) {
    const { contracts, leaver, slotsPerEpoch, screen, provider } = world
    const { rotations, payroll, clusters } = contracts
    const left = world.pools.filter(({ members }) => members.includes(leaver.producerId))
    const completions = eventsSoFar(provider, (from) => rotations.queryFilter(rotations.filters.RotationCompleted(), from))
    const sheets = eventsSoFar(provider, (from) => payroll.queryFilter(payroll.filters.SheetPaid(), from))
    const rotated = async () =>
      (await completions()).flatMap(({ args }) => {
        const pool = left.find(({ poolId }) => poolId === Number(args.poolId))
        return pool === undefined ? [] : [{ ...pool, takeover: Number(args.takeover) }]
      })
    const carriesOn = await until(async () => {
      const [done, paid] = [await rotated(), (await sheets()).length]
      const [first] = done
      if (first === undefined) {
        screen.status(`pools of ${leaver.name} that get another member: ${left.length}; pay sheets: ${paid}`)
        return undefined
      }
      const head = (await world.beacon.header('head'))?.slot ?? 0
      const epoch = Math.floor(head / slotsPerEpoch)
      const since = world.duties.attestationsSince({ validator: first.validatorIndex, epoch: first.takeover, head })
      const when = epoch < first.takeover ? `from epoch ${first.takeover} on` : `${since.included} of ${since.due} attestations since`
      screen.status(`pool ${first.poolId} has a new cluster, ${when}; pay sheets: ${paid}`)
      return since.included >= ATTESTATIONS_AFTER && paid > 0 ? { ...first, ...since, paid } : undefined
    }, signal)

    const pools = await Promise.all(
      world.pools.map(async (pool) => ({ ...pool, members: (await clusters.clusterOf(pool.poolId)).map(Number) })),
    )
    const done = await rotated()
    for (const { poolId, publicKey } of done) {
      const now = await contracts.pools.publicKey(poolId)
      if (publicKey !== now) throw new Error(`expected pool ${poolId} to keep its key ${publicKey}, got ${now}`)
    }
    const { poolId, takeover, due, included, paid } = carriesOn
    const summary = `pool ${poolId} has a new cluster since epoch ${takeover}: ${included} of ${due} attestations; ${paid} pay ${paid === 1 ? 'sheet' : 'sheets'}`
    return { added: { pools, rotated: done.map((one) => one.poolId) }, summary }
  },
}
