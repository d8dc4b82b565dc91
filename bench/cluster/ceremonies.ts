import type { PoolId, ProducerId } from '../../client/ids.ts'
import { toAddress, toEpoch, toRoot } from '../../ethereum/core/parse.ts'
import type { BeaconNode } from '../../ethereum/core/ports/beacon.ts'
import type { Clock } from '../../ethereum/core/ports/clock.ts'
import type { Log } from '../../ethereum/core/ports/log.ts'
import { startCeremonies } from '../../operator/ceremonies/service.ts'
import type { Network } from '../../operator/core/ports/network.ts'
import { aggregateSignatures, verifyEach, verifySignature } from '../../operator/protocol/bls/signatures.ts'
import { verifyEcdsa } from '../../operator/protocol/messages/ecdsa.ts'
import type { Signer } from '../../operator/signer/open.ts'
import { poolWith, producerWith } from '../../test/support/network-state.ts'
import type { NetworkState, Pool, Producer } from '../../upkeep/core/network.ts'
import { type ChainFollower, CONTRACTS, type ContractAddresses, type Contracts } from '../../upkeep/core/ports/chain.ts'
import type { Card, Notice, Registered } from './protocol.ts'
import { benchSpec } from './spec.ts'

/** The number of the draw that completes each cluster. */
export const ROUND = 1
/** Epochs of half an attempt: more than any takes here. */
const DEADLINE_EPOCHS = 10

export const ADDRESSES = Object.fromEntries(
  CONTRACTS.map((name, at) => [name, toAddress(`0x${(at + 1).toString(16).padStart(40, '0')}`)]),
) as ContractAddresses

/** The shipped ceremonies over real keys, disk and network; the chain is what the bench says. */
export function startBenchCeremonies(options: {
  readonly self: ProducerId
  readonly members: readonly Card[]
  readonly slotMs: number
  readonly signer: Signer
  readonly network: Network
  readonly clock: Clock
  readonly log: Log
  readonly tell: (notice: Notice) => void
  readonly signal: AbortSignal
}) {
  const { self, members, signer, network, clock, log, tell, signal } = options
  const spec = benchSpec({ genesisTimeMs: 0, slotMs: options.slotMs })
  const producers = new Map<ProducerId, Producer>(members.map((card) => [card.id, producerWith(card)]))
  const drawnAt = new Map<PoolId, number>()
  const listeners = new Set<Parameters<ChainFollower['onChange']>[0]>()
  let state: NetworkState = { producers, pools: new Map() }
  const view = () => ({ head: state, finalized: state, headBlock: 1, finalizedBlock: 1, finalizedTimestamp: 0 })
  const change = (pool: Pool): void => {
    state = { ...state, pools: new Map(state.pools).set(pool.id, pool) }
    for (const listener of [...listeners]) listener(view())
  }
  const beacon: Pick<BeaconNode, 'spec'> = { spec }
  const contracts: Pick<Contracts, 'chainId' | 'addresses' | 'send'> & {
    readonly parameters: Pick<Contracts['parameters'], 'ceremonyDeadline' | 'deadline'>
  } = {
    chainId: 1n,
    addresses: ADDRESSES,
    parameters: { ceremonyDeadline: DEADLINE_EPOCHS, deadline: 20 * DEADLINE_EPOCHS },
    send: async ({ args: [poolId, key, result] }) => {
      const [groupKey, { publicShares }] = [key as readonly string[], result as { readonly publicShares: `0x${string}` }]
      tell({ kind: 'completed', poolId: poolId as PoolId, groupKey: `0x${groupKey.map((word) => word.slice(2)).join('')}`, publicShares })
      return { status: 'included', hash: toRoot(`0x${'00'.repeat(32)}`), blockNumber: 1, gasUsed: 0n }
    },
  }
  startCeremonies(
    {
      self,
      clock,
      network,
      log,
      beacon: beacon as BeaconNode,
      contracts: contracts as Contracts,
      chain: {
        view,
        onChange: (listener) => {
          listeners.add(listener)
          return () => listeners.delete(listener)
        },
      },
      secrets: signer.ceremony,
      rotationSecrets: signer.rotation,
      termEvidence: { argumentsFor: async () => undefined },
      operatorKey: signer.operatorKey,
      signingKey: signer.signingKey,
      verifyEcdsa,
      scheme: { verify: verifySignature, verifyEach, aggregate: aggregateSignatures },
      disputes: { raise: async () => {} },
      restoredIn: undefined,
      observer: {
        onProgress: () => {},
        onEnded: () => {},
        onSigned: ({ poolId }) => tell({ kind: 'signed', poolId, afterMs: performance.now() - (drawnAt.get(poolId) ?? Number.NaN) }),
      },
    },
    signal,
  )
  return {
    draw(poolId: PoolId): void {
      drawnAt.set(poolId, performance.now())
      const ids = members.map(({ id }) => id)
      const since = toEpoch(Math.floor(clock.now() / (spec.slotsPerEpoch * spec.slotDurationMs)))
      const ceremony = { round: ROUND, isRotation: false, members: ids, since }
      change(poolWith({ id: poolId, requested: since, clusterStage: 'ceremony', ceremony }))
    },
    registered({ poolId, publicKey }: Registered): void {
      const pool = state.pools.get(poolId)
      if (pool?.ceremony === undefined) return
      change({
        ...pool,
        members: pool.ceremony.members,
        clusterStage: 'serving',
        groupKey: publicKey,
        terms: [{ round: ROUND, from: toEpoch(0) }],
        ceremony: undefined,
      })
    },
  }
}
