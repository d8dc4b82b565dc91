import { hash } from 'node:crypto'
import { listIds } from '#client/network-state.ts'
import type { ProducerId } from '#common/ids.ts'
import { toProducerId } from '#common/parse.ts'
import { readParameters } from '#deploy/parameters.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import { createPeerAddress } from '#operator/adapters/p2p/identity.ts'
import { privateKeyToAddress } from '#operator/protocol/messages/ecdsa.ts'
import { hashPublicShares } from '#operator/protocol/messages/public-shares.ts'
import { type PlantedPool, type PlantedProducer, plantPools, plantProducers } from '#test/support/network/planted.ts'
import { type Member, signCheckIn } from '#test/support/network/signing.ts'
import { type BenchChain, SLOT_MS } from '../seats/beacon.ts'
import { type BenchPool, getOtherOperatorKey } from '../seats/pools.ts'
import { CHAIN_ID, type CrowdExecution } from './execution.ts'

const { bond, maxLeverage, maxPoolSize, clusterSize, term } = readParameters('mainnet')

export const PRODUCERS = 10_000
/** As many full pools as the bonds allow. */
export const POOLS = Number((BigInt(PRODUCERS) * bond * maxLeverage) / maxPoolSize)
/** Epochs of the chain. The first terms are over. */
export const EPOCHS = Number(term) + 100
/** The first pools have their terms behind them. One of them has an event in each slot. */
const ENDING = 64

const hashToNumber = (name: string, below: number): number => hash('sha256', name, 'buffer').readUInt32BE() % below

/** Returns a cluster that is drawn at random. */
export function drawCluster(name: number | string): readonly ProducerId[] {
  const members = new Set<ProducerId>()
  for (let nonce = 0; members.size < clusterSize; nonce++)
    members.add(toProducerId(1 + hashToNumber(`${name}/${nonce}`, PRODUCERS)))
  return [...members]
}

function plantedPool(chain: BenchChain, id: number): PlantedPool {
  const pool = { id, members: drawCluster(id), validator: chain.validatorAt(id - 1) }
  if (id > ENDING) return { ...pool, termStart: EPOCHS - hashToNumber(`term ${id}`, Number(term) - 100) }
  return id % 2 === 0 ? { ...pool, termStart: 0 } : { ...pool, termStart: EPOCHS - 8, next: drawCluster(`next ${id}`) }
}

/** Returns whether the bench sends events about a pool. */
export const isEnding = (poolId: number): boolean => poolId <= ENDING

/** Plants all producers and pools. Each producer has a peer id of its own, at this address. */
export async function seedNetwork(execution: CrowdExecution, chain: BenchChain, address: string): Promise<void> {
  const producers: PlantedProducer[] = []

  for (const id of listIds<ProducerId>(PRODUCERS)) {
    const operator = privateKeyToAddress(getOtherOperatorKey(id))
    const seed = hash('sha256', `peer ${id}`, 'buffer')
    producers.push({ id, operator, peerAddress: await createPeerAddress({ address, seed, operator }) })
  }

  await plantProducers(execution, producers, PRODUCERS)
  await plantPools(
    execution,
    listIds<number>(POOLS).map((id) => plantedPool(chain, id)),
    POOLS,
  )
}

/** Gives pools the keys that the bench has made. */
export function seedKeys(execution: CrowdExecution, chain: BenchChain, pools: readonly BenchPool[]): Promise<void> {
  const planted = pools.map(({ id, publicKey, tweak, group }) => ({
    ...plantedPool(chain, id),
    keys: { groupKey: group.publicKey, publicKey, tweak, publicSharesHash: hashPublicShares(group.publicShares) },
  }))
  return plantPools(execution, planted, POOLS)
}

type Events = { readonly slot: number; readonly nth: number; readonly checkingIn: readonly ProducerId[] }

/** Makes the block of a slot: producers check in, and a term ends or a draw is requested. */
export async function emitEvents(
  execution: CrowdExecution,
  chain: BenchChain,
  { slot, nth, checkingIn }: Events,
): Promise<void> {
  const { addresses, send } = execution
  const members = checkingIn.map((id) => ({ operatorKey: bytesToHex(getOtherOperatorKey(id)) }) as Member)
  const judge = { chainId: BigInt(CHAIN_ID), verifyingContract: addresses.producers }
  await execution.beginSlot(slot)
  await send(addresses.ceremonies, [
    'producers',
    'checkIn',
    ...signCheckIn(judge, members, (chain.genesisTimeMs + slot * SLOT_MS) / 1_000),
  ])

  const poolId = nth + 1

  if (isEnding(poolId)) {
    await send(
      addresses.ceremonies,
      poolId % 2 === 0
        ? ['clusters', 'requestDraw', poolId]
        : ['clusters', 'beginTerm', poolId, chain.genesisValidatorsRoot],
    )
  }

  await execution.endSlot(slot)
}
