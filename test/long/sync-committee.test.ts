import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { toEpoch } from '#common/parse.ts'
import { until } from '../support/adapters/wait.ts'
import { type ChainCluster, ignoringErrors, startChainCluster } from '../support/processes/chain-cluster.ts'

/** Blocks in which the cluster's signatures must be. */
const BLOCKS = 8
/** It attests once in an epoch. */
const AGGREGATES = 2
const PAUSE_MS = 200

describe('a cluster in the sync committee', { timeout: 600_000 }, () => {
  let cluster: ChainCluster
  before(async () => {
    cluster = await startChainCluster()
  })
  after(() => cluster?.stop())

  /**
   * Notes the slots of contributions and aggregates that the chain has verified. Only the cluster uses
   * the API: the chain's own validators do not need it.
   */
  async function followAggregates({
    contributions,
    aggregates,
  }: Record<'contributions' | 'aggregates', Set<number>>): Promise<void> {
    const { getClient, routes } = await import('@lodestar/api')
    const { createBeaconConfig } = await import('@lodestar/config')
    const client = getClient(
      { baseUrl: cluster.chain.beaconUrl },
      { config: createBeaconConfig({}, new Uint8Array(32)) },
    )
    await client.events.eventstream({
      topics: [routes.events.EventType.contributionAndProof, routes.events.EventType.attestation],
      signal: cluster.signal,
      onEvent({ type, message }) {
        if (type === routes.events.EventType.contributionAndProof) contributions.add(message.message.contribution.slot)
        if (type === routes.events.EventType.attestation) aggregates.add(message.data.slot)
      },
    })
  }

  it('signs heads, and publishes contributions and aggregates, though a member is silent, and the chain has them', async () => {
    const { node, validatorIndex } = cluster
    const signed = new Set<number>()
    const aggregates = { contributions: new Set<number>(), aggregates: new Set<number>() }
    await followAggregates(aggregates)

    const areSigned = async (): Promise<boolean> => {
      await sleep(PAUSE_MS)

      const head = await node.getHeader('head')
      if (head === undefined) return false

      const epoch = toEpoch(Math.floor(head.slot / node.spec.slotsPerEpoch))
      // The head may be of a period that is over.
      const period = await node.getSyncPeriod(epoch, [validatorIndex]).catch(() => undefined)
      const positions = period?.duties[0]?.positions ?? []
      const included = await node.getIncludedSyncPositions(head.root)
      if (positions.length > 0 && positions.every((position) => included.includes(position))) signed.add(head.slot)
      return (
        signed.size >= BLOCKS && aggregates.contributions.size >= BLOCKS && aggregates.aggregates.size >= AGGREGATES
      )
    }

    await until(
      `${BLOCKS} blocks with all signatures of the cluster, and its aggregates`,
      ignoringErrors(areSigned),
      240_000,
    )
  })
})
