import type { Departure, Rotations, Stage, WithPools } from '../context.ts'
import { describeFinality, formatTimeUntil } from '../report/waits.ts'
import { until } from '../wait.ts'
import { createEventReader } from '../watch/events.ts'

/** How many attestations of the new cluster must be included to show that it has taken over. */
const ATTESTATIONS_AFTER = 2

/** Says what the first pool's rotation waits for. */
async function describeRotation(context: WithPools): Promise<string> {
  const { next, termStart, latestDrawEpoch } = await context.contracts.clusters.cluster(context.pools[0]?.poolId ?? 0)
  if (next.length > 0)
    return describeFinality(context, 'the draw', Number(latestDrawEpoch)) ?? 'the members reshare the key'

  const time = formatTimeUntil(context, Number(termStart + context.profile.parameters.term))
  return time === undefined ? 'the next cluster is drawn as soon as its seed is final' : `the term ends ${time}`
}

/**
 * The stage of the devnet scenario that tests a rotation. When a cluster's term ends, it reshares the validator key to
 * a newly drawn cluster, and one transaction records the result and pays the old members. The new shares sign from the
 * `takeover` epoch on, and the validator has to keep attesting under the same public key.
 */
export const termStage: Stage<WithPools & Departure, Rotations> = {
  name: 'a term ends, the key is reshared',
  timeoutSeconds: 260,
  async run(context, signal) {
    const { contracts, leaver, slotsPerEpoch, screen, provider } = context
    const { payroll, clusters } = contracts
    const terms = createEventReader(provider, (from) => clusters.queryFilter(clusters.filters.TermBegun(), from))
    const payments = createEventReader(provider, (from) => payroll.queryFilter(payroll.filters.TermPaid(), from))
    const listRotated = async () =>
      (await terms()).flatMap(({ args }) => {
        const pool = context.pools.find(({ poolId }) => poolId === Number(args.poolId))
        const next = { takeover: Number(args.takeover), members: args.members.map(Number) }
        // `takeover` is 0 for a pool's first cluster, which generated the key and so replaced nobody.
        return pool === undefined || next.takeover === 0 ? [] : [{ ...pool, ...next }]
      })
    const takenOver = await until(async () => {
      const [first] = await listRotated()
      const paid = (await payments()).length

      if (first === undefined) {
        screen.status(await describeRotation(context))
        return undefined
      }

      const head = (await context.beacon.header('head'))?.slot ?? 0
      const epoch = Math.floor(head / slotsPerEpoch)
      const since = context.duties.attestationsSince({ validator: first.validatorIndex, epoch: first.takeover, head })
      const progress =
        epoch < first.takeover
          ? `from epoch ${first.takeover} on`
          : `${since.included} of ${since.due} attestations since`
      screen.status(`pool ${first.poolId} has a new cluster, ${progress}; terms paid: ${paid}`)
      return since.included >= ATTESTATIONS_AFTER && paid > 0 ? { ...first, ...since, paid } : undefined
    }, signal)

    const rotated = await listRotated()

    for (const { poolId, publicKey, members } of rotated) {
      const currentKey = await contracts.pools.publicKey(poolId)
      if (publicKey !== currentKey)
        throw new Error(`expected pool ${poolId} to keep its key ${publicKey}, got ${currentKey}`)
      if (leaver.producerIds.some((id) => members.includes(id)))
        throw new Error(`expected pool ${poolId} to have a cluster without ${leaver.name}`)
    }

    const pools = await Promise.all(
      context.pools.map(async (pool) => ({ ...pool, members: (await clusters.getMembers(pool.poolId)).map(Number) })),
    )
    const { poolId, takeover, due, included, paid } = takenOver
    const summary = `pool ${poolId} has a new cluster since epoch ${takeover}: ${included} of ${due} attestations; terms paid: ${paid}`
    return { added: { pools, rotated: rotated.map((pool) => pool.poolId), takeoverEpoch: takeover }, summary }
  },
}
