import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, it } from 'node:test'
import { toBeHex, ZeroHash } from 'ethers'
import { network } from 'hardhat'
import type { NetworkConnection } from 'hardhat/types/network'
import { getInterface } from '#client/abi/contracts.ts'
import { listIds } from '#client/rules/network-state.ts'
import { toAddress, toPoolId, toProducerId } from '#common/parse.ts'
import type { Store } from '#common/store.ts'
import { MAX_IDLE_FINALIZATIONS, type NetworkFeed } from '#operator/adapters/chain/network-feed.ts'
import { SAMPLED_PRODUCERS, sampleProducers } from '#operator/adapters/chain/operator-scope.ts'
import { createPeerAddress } from '#operator/adapters/p2p/identity.ts'
import { PEER_SEED, SimulatedChain } from '#test/support/adapters/simulated-chain.ts'
import { partialMock } from '#test/support/mock.ts'
import { type Network, startNetwork } from '#test/support/network/network.ts'
import { plantPools, plantProducers } from '#test/support/network/planted.ts'
import { newProducer } from '#test/support/network/signing.ts'

const PRODUCERS = 320
const POOLS = 20
/** A member of pool 7, whose next cluster is that of pool 9. */
const SELF = 100
const getOperator = (id: number) => toAddress(toBeHex(0x1000 + id, 20))
const getCluster = (pool: number) => listIds<number>(16 * pool, 16 * pool - 15)
const sorted = (ids: Iterable<number>) => [...new Set(ids)].sort((a, b) => a - b)
const others = sampleProducers(getOperator(SELF), PRODUCERS)

describe('NetworkFeed in a large network', () => {
  let connection: NetworkConnection
  let net: Network
  let restore: () => Promise<void>
  let chain: SimulatedChain
  let feed: NetworkFeed
  let store: Store
  /** The views that were called, each with the number of ids that it got last. */
  let calls: string[]

  before(async () => {
    connection = await network.create()
    net = await startNetwork(connection)

    const producers = listIds<number>(PRODUCERS).map((id) => ({ id, operator: getOperator(id), peerAddress: '' }))
    await plantProducers(net, producers, PRODUCERS)

    const getNextCluster: Readonly<Record<number, readonly number[]>> = { 3: getCluster(4), 7: getCluster(9) }
    const pools = listIds<number>(POOLS).map((id) => ({
      id,
      members: getCluster(id),
      validator: id,
      termStart: 0,
      ...(getNextCluster[id] && { next: getNextCluster[id] }),
    }))
    await plantPools(net, pools, POOLS)
    await net.ethereum.mine(100)
    restore = await net.save()
  })
  after(() => connection.close())
  beforeEach(async () => {
    await restore()

    const rows = new Map<string, string>()
    store = partialMock({
      get: (_: string, key: string) => rows.get(key),
      put: (_: string, key: string, text: string) => rows.set(key, text),
    })
    chain = new SimulatedChain(connection, net.addresses.registry)
    chain.operators.push(getOperator(SELF))
    chain.final = await net.networkHelpers.time.latestBlock()
    calls = []

    chain.answer = (method, [call]) => {
      const parsed =
        method === 'eth_call' ? getInterface('views').parseTransaction(call as { readonly data: string }) : null
      if (parsed !== null && parsed.args.length > 0) calls.push(`${parsed.name} ${parsed.args.at(-1).length}`)
    }

    feed = await chain.follow(store)
  })

  /** Returns the calls that a step makes the feed send. */
  async function callsAfter(step: () => Promise<unknown>): Promise<readonly string[]> {
    await step()
    calls = []
    await feed.poll()
    return calls
  }

  const move = async (id: number) =>
    net.producers.connect(await net.as(getOperator(id))).setPeerAddress(id, 'elsewhere')
  const endTerm = async (pool: number) =>
    net.clusters.connect(await net.as(net.addresses.ceremonies)).beginTerm(pool, ZeroHash)

  async function finalize(): Promise<void> {
    chain.final = await net.networkHelpers.time.latestBlock()
    await net.ethereum.mine()
    await feed.poll()
  }

  const known = () => [feed.head, feed.final].map(({ state }) => [[...state.pools.keys()], [...state.producers.keys()]])
  const both = (pools: readonly number[], producers: readonly number[]) =>
    Array(2).fill([pools, sorted([...producers, ...others])])

  it('reads only its own pools, their members and a sample of other producers at the start', () => {
    assert.deepEqual(known(), both([7], [...getCluster(7), ...getCluster(9)]))

    const read = (name: string) =>
      calls.reduce((sum, call) => sum + (call.startsWith(`${name} `) ? Number(call.split(' ')[1]) : 0), 0)
    assert.equal(read('pools'), 1)
    assert.deepEqual(read('poolsFor'), POOLS)
    assert.ok(read('producers') <= 1 + 32 + SAMPLED_PRODUCERS)
  })

  it("reads nothing after an unrelated producer's event, and keeps the same state object after another pool's", async () => {
    const { state } = feed.head
    const outsider = getCluster(1).find((id) => !state.producers.has(toProducerId(id))) ?? assert.fail()
    assert.deepEqual(await callsAfter(() => move(outsider)), [])
    assert.deepEqual(await callsAfter(() => endTerm(3)), ['poolsFor 1'])
    assert.ok(feed.head.state.pools === state.pools && feed.head.state.producers === state.producers)

    await finalize()
    assert.deepEqual(await callsAfter(() => move(SELF + 1)), ['producers 1'])
    assert.equal(feed.head.state.producers.get(toProducerId(SELF + 1))?.peerAddress, 'elsewhere')
  })

  it("adds a new seat and all its members after the pool's event", async () => {
    await plantPools(net, [{ id: 3, members: getCluster(3), next: getCluster(7), validator: 3, termStart: 0 }], POOLS)
    await net.ethereum.mine(200)
    await callsAfter(() => endTerm(3))
    await finalize()
    assert.deepEqual(known(), both([3, 7], [...getCluster(7), ...getCluster(9)]))
  })

  it('keeps a pool and its former members while it holds a share, and drops them later', async () => {
    chain.held = [{ poolId: toPoolId(7), members: getCluster(7).map(toProducerId) }]
    await endTerm(7)
    await finalize()
    assert.deepEqual(known(), both([7], getCluster(7)))

    chain.held = []
    for (let finals = 0; finals < MAX_IDLE_FINALIZATIONS; finals++) await finalize()
    assert.deepEqual(known(), both([7], [SELF]))

    await finalize()
    assert.deepEqual(known(), both([], [SELF]))
  })

  it('finds the seats of a producer that was added to the data directory, even without a new finalized block', async () => {
    chain.operators.push(getOperator(1))
    feed = await chain.follow(store)
    assert.deepEqual(known(), both([1, 7], [1, 7, 9].flatMap(getCluster)))
  })

  it("reads a new producer once, and follows it only if it proves this node's peer id", async () => {
    const register = async (getPeerAddress: (operator: string) => Promise<string>) => {
      const [owner, operator, signature, key, proof] = newProducer(
        net.verifier(net.producers),
        net.stranger.address,
      ).registration
      return net.producers.register(owner, operator, signature, key, proof, await getPeerAddress(String(operator)), {
        value: net.parameters.bond,
      })
    }

    const provenFor = (operator: string) =>
      createPeerAddress({ address: '', seed: PEER_SEED, operator: toAddress(operator) })
    // An attacker copies what this node has registered.
    assert.deepEqual(await callsAfter(() => register(() => provenFor(getOperator(SELF)))), ['producers 1'])
    assert.deepEqual(await callsAfter(() => endTerm(3)), ['poolsFor 1'])

    await register(provenFor)
    await finalize()
    assert.deepEqual(known(), both([7], [...getCluster(7), ...getCluster(9), PRODUCERS + 2]))
  })
})

describe('sampleProducers', () => {
  it('returns all producers of a small network', () => {
    for (const last of [0, 1, SAMPLED_PRODUCERS]) assert.deepEqual(sampleProducers('a', last), listIds(last))
  })

  it('spreads over a large network, differs by seed, and changes little when the network grows', () => {
    const drawn = sampleProducers('a', 95_000)
    const shared = (ids: readonly number[]) => drawn.filter((id) => ids.includes(id)).length
    assert.equal(new Set(drawn).size, SAMPLED_PRODUCERS)
    assert.ok(drawn.some((id) => id < 20_000) && drawn.some((id) => id > 75_000) && drawn.every((id) => id <= 95_000))
    assert.equal(shared(sampleProducers('b', 95_000)), 0)
    assert.equal(shared(sampleProducers('a', 96_000)) >= 30, true)
    assert.deepEqual(sampleProducers('a', Math.max(...drawn)), drawn)
  })
})
