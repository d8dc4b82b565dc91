import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { BrowserProvider } from 'ethers'
import { network } from 'hardhat'
import { getInterface } from '#client/abi/contracts.ts'
import { openNetwork } from '#client/network.ts'
import type { NetworkState } from '#client/rules/network-state.ts'
import { toAddress, toPoolId, toProducerId } from '#common/parse.ts'
import { NetworkStore } from '#operator/adapters/chain/network-store.ts'
import { openStore, type SqliteStore } from '#operator/adapters/store/sqlite.ts'
import { ChainError } from '#rpc/errors.ts'
import { toRefusedError } from '#rpc/revert.ts'
import { SimulatedChain } from '#test/support/adapters/simulated-chain.ts'
import { NO_QUEUE, SMALL, startNetwork } from '#test/support/network/network.ts'

function newStore(t: TestContext): SqliteStore {
  const dir = mkdtempSync(join(tmpdir(), 'open-pools-feed-'))
  const store = openStore(join(dir, 'state.sqlite'))
  t.after(() => {
    store.close()
    rmSync(dir, { recursive: true, force: true })
  })
  return store
}

/** All contracts on a chain of their own, which the test follows. */
async function begin(t: TestContext) {
  const connection = await network.create()
  t.after(() => connection.close())

  const fixture = await startNetwork(connection, { parameters: SMALL, rules: NO_QUEUE })
  const chain = new SimulatedChain(connection, fixture.addresses.registry)
  const provider = new BrowserProvider(connection.provider as never)
  const register = async () => (await fixture.register(1, { checksIn: false }))[0] ?? assert.fail()

  const mine = async (blocks = 1): Promise<void> => {
    for (let i = 0; i < blocks; i++) await fixture.ethereum.mine()
  }

  return {
    fixture,
    chain,
    provider,
    store: newStore(t),
    helpers: { register, mine, time: connection.networkHelpers.time },
  }
}

const listIds = ({ producers }: NetworkState): readonly number[] => [...producers.keys()]

test('NetworkFeed matches the contracts after each step in the lifecycle of producers and pools', async (t) => {
  const { fixture, chain, store, helpers } = await begin(t)
  const { producers, clusters, pools, parameters } = fixture
  await fixture.launch({ producers: 17 })
  chain.operators.push(...fixture.members.map(({ operator }) => toAddress(operator)))
  chain.final = await helpers.time.latestBlock()

  const feed = await chain.follow(store)

  /** Takes a step, and makes it final. So the next step's events are the only ones that count. */
  const after = async (step: () => Promise<unknown>): Promise<NetworkState> => {
    const before = feed.head.state
    await step()
    await feed.poll()

    const state = await chain.all('latest')
    assert.notDeepEqual(state, before, String(step))
    assert.deepEqual(feed.head.state, state, String(step))

    chain.final = feed.head.number
    await helpers.mine()
    await feed.poll()
    assert.deepEqual(feed.final.state, state, String(step))
    return state
  }

  const toNextCluster = async (): Promise<void> => {
    await after(() => fixture.advance({ epochs: parameters.term + 1n }))
    await after(() => clusters.requestDraw(1))
    await after(() => fixture.draw())
  }

  await fixture.stake(parameters.maxPoolSize + parameters.bond)
  await after(() => fixture.requestPool())
  await after(() => fixture.draw())
  await after(() => fixture.completeDkg(1))
  await after(() => fixture.deposit(1))
  await after(() => fixture.requestPool())
  await after(() => fixture.activate([1]))
  await after(async () => producers.connect(await fixture.as(fixture.addresses.pools)).penalize([1], 10n ** 17n, 2))
  await after(() => producers.addBond(1, { value: 10n ** 16n }))
  await after(async () => producers.connect(await fixture.as(fixture.getMember(2).owner)).leaveNetwork(2))
  await after(() => fixture.draw())
  await toNextCluster()
  await after(() => pools.expire(2))
  await after(() => fixture.endTerm(1))
  await toNextCluster()
  await after(() => producers.withdrawBond(2))
  await fixture.wait({ epochs: parameters.deadline + 1n })
  await after(() => fixture.exitPool(1))
  await fixture.wait({ days: 30 })

  const last = await after(() => fixture.report(1))
  assert.deepEqual(
    [...last.pools.values()].map(({ stage }) => stage),
    ['closed', 'expired'],
  )

  // Amounts are too large for JSON's numbers.
  const saved = new NetworkStore({
    store,
    identity: chain.rpc.identity,
    registry: toAddress(fixture.addresses.registry),
  }).read()?.state
  assert.deepEqual(saved?.producers.get(toProducerId(1))?.penalties, last.producers.get(toProducerId(1))?.penalties)
  assert.equal(saved?.pools.get(toPoolId(1))?.amount, parameters.maxPoolSize / 10n ** 9n)
})

test('NetworkFeed reads the finalized state at a first start, and catches up after a restart', async (t) => {
  const { chain, store, helpers } = await begin(t)
  for (let i = 0; i < 3; i++) await helpers.register()
  chain.final = await helpers.time.latestBlock()
  await helpers.register()

  const first = await chain.follow(store)
  assert.deepEqual(listIds(first.final.state), [1, 2, 3])
  assert.deepEqual(listIds(first.head.state), [1, 2, 3, 4])
  assert.equal(await first.poll(), false, 'nothing has moved')

  // More blocks than are followed one by one.
  await helpers.register()
  for (let i = 0; i < 150; i++) await helpers.mine()

  const restarted = await chain.follow(store)
  assert.deepEqual(listIds(restarted.final.state), [1, 2, 3])
  assert.deepEqual(listIds(restarted.head.state), [1, 2, 3, 4, 5])

  chain.final = await helpers.time.latestBlock()
  await helpers.mine()
  await restarted.poll()
  assert.deepEqual(listIds(restarted.final.state), [1, 2, 3, 4, 5])
})

test('NetworkFeed undoes everything from a reorganized branch, including its producers', async (t) => {
  const { fixture, chain, store, helpers } = await begin(t)
  await helpers.register()

  const feed = await chain.follow(store)
  const common = await fixture.save()
  const orphaned = await helpers.register()
  await helpers.register()
  await feed.poll()
  assert.deepEqual(listIds(feed.head.state), [1, 2, 3])
  assert.equal(feed.head.state.producers.get(toProducerId(2))?.operator, orphaned.operator.toLowerCase())

  await helpers.mine(3)
  await fixture.producers.connect(await fixture.as(orphaned.owner)).leaveNetwork(2)
  await feed.poll()

  await common()
  await helpers.mine()

  const other = await helpers.register()
  await feed.poll()
  assert.deepEqual(listIds(feed.head.state), [1, 2])
  assert.equal(feed.head.state.producers.get(toProducerId(2))?.operator, other.operator.toLowerCase())

  // In a block that is lower than the producer's last change on the branch before.
  await fixture.producers.connect(await fixture.as(other.owner)).leaveNetwork(2)
  await feed.poll()
  assert.deepEqual(feed.head.state, await chain.all('latest'))
  assert.notEqual(feed.head.state.producers.get(toProducerId(2))?.left, undefined)
})

test('NetworkFeed finds logs that the client served late when their block is finalized', async (t) => {
  const { chain, store, helpers } = await begin(t)
  const feed = await chain.follow(store)
  await helpers.register()
  chain.answer = (method) => (method === 'eth_getLogs' ? [] : undefined)
  await feed.poll()
  assert.deepEqual(listIds(feed.head.state), [])

  chain.answer = () => undefined
  chain.final = await helpers.time.latestBlock()
  await helpers.mine()
  await feed.poll()
  assert.deepEqual(listIds(feed.head.state), [1])
  assert.deepEqual(listIds(feed.final.state), [1])
})

test('NetworkFeed sees each change of a pool with a held share, even if the client loses logs', async (t) => {
  const { fixture, chain, helpers } = await begin(t)
  await fixture.launch({ pools: 1 })
  chain.operators.push(...fixture.members.map(({ operator }) => toAddress(operator)))
  chain.final = await helpers.time.latestBlock()

  const feed = await chain.follow(newStore(t))
  chain.answer = (method) => (method === 'eth_getLogs' ? [] : undefined)
  chain.held = [{ poolId: toPoolId(1) }]
  fixture.beacon.exit(await fixture.pools.publicKey(1))
  await helpers.mine(2)
  await fixture.report(1)
  chain.final = await helpers.time.latestBlock()
  await helpers.mine()
  await feed.poll()
  for (const { state } of [feed.final, feed.head]) assert.equal(state.pools.get(toPoolId(1))?.stage, 'exiting')
})

test('NetworkFeed rejects a client that reports more producers than fit in memory', async (t) => {
  const { chain, store, helpers } = await begin(t)
  chain.final = await helpers.time.latestBlock()

  const word = (value: bigint): string => value.toString(16).padStart(64, '0')
  const data = getInterface('views').encodeFunctionData('lastIds')

  for (const last of [2n ** 32n - 1n, 2n ** 256n - 1n]) {
    chain.answer = (method, [call]) =>
      method === 'eth_call' && (call as { readonly data: string }).data === data
        ? `0x${word(last)}${word(1n)}`
        : undefined
    await assert.rejects(chain.follow(store), { code: 'MALFORMED' })
  }
})

test('NetworkFeed uses the saved state or the head while the client lacks the finalized state', async (t) => {
  const { chain, store, helpers } = await begin(t)
  await helpers.register()
  chain.final = await helpers.time.latestBlock()
  await chain.follow(store)
  await helpers.register()
  chain.final = await helpers.time.latestBlock()

  const { hash } = (await chain.rpc.getBlock(chain.final)) ?? {}
  await helpers.mine(2)

  chain.answer = (method, [, at]) => {
    const beganBeforeRestore =
      (at as { readonly blockHash?: string } | undefined)?.blockHash === hash || at === `0x${chain.final?.toString(16)}`
    if (method === 'eth_call' && beganBeforeRestore)
      throw new ChainError('REFUSED', 'missing trie node', { rpcCode: -32_000 })
  }

  const restarted = await chain.follow(store)
  assert.deepEqual(listIds(restarted.final.state), [1, 2])
  assert.deepEqual(listIds(restarted.head.state), [1, 2])

  await helpers.mine()
  await restarted.poll()
  assert.equal(chain.log.lines.length, 1, 'it says once that the state is forgotten')

  const restored = await chain.follow(newStore(t))
  assert.deepEqual(listIds(restored.head.state), [1, 2])

  chain.answer = () => undefined
  chain.final = await helpers.time.latestBlock()
  await helpers.mine()
  await restarted.poll()
  assert.deepEqual(listIds(restarted.final.state), [1, 2])

  await restored.poll()
  assert.deepEqual(restored.final.state, await chain.all(chain.final))
})

test('NetworkFeed starts and follows the head if the finalized block is in the middle of the deployment', async (t) => {
  const { fixture, chain, store, helpers, provider } = await begin(t)
  const { deploymentBlock } = await openNetwork(provider, fixture.addresses.registry)
  chain.final = deploymentBlock - 1

  const early = await chain.follow(store)
  await helpers.register()
  chain.final = deploymentBlock + 1
  await early.poll()

  const late = await chain.follow(newStore(t))
  assert.deepEqual(listIds(early.head.state), [1])
  assert.deepEqual(listIds(late.head.state), [1])

  chain.final = await helpers.time.latestBlock()
  await helpers.mine()
  await Promise.all([early.poll(), late.poll()])
  assert.deepEqual(listIds(early.final.state), [1])
  assert.deepEqual(listIds(late.final.state), [1])
})

test("NetworkFeed yields a pool's duties with an empty store, even if the client lacks the finalized state", async (t) => {
  const { fixture, chain, helpers } = await begin(t)
  await fixture.launch({ pools: 1 })
  chain.operators.push(...fixture.members.map(({ operator }) => toAddress(operator)))
  chain.final = await helpers.time.latestBlock()
  await helpers.mine(2)

  const head = await chain.rpc.getBlock('latest')

  chain.answer = (method, [, at]) => {
    const isRetained = at === 'latest' || (at as { readonly blockHash?: string } | undefined)?.blockHash === head?.hash
    if (method === 'eth_call' && !isRetained)
      throw new ChainError('REFUSED', 'historical state is not available', { rpcCode: -32_000 })
  }

  const feed = await chain.follow(newStore(t))
  const pool = feed.final.state.pools.get(toPoolId(1))
  assert.deepEqual(pool?.validatorIndex, (await fixture.getValidator(1)).index)
  assert.deepEqual(pool?.terms, [{ drawId: 1, from: 0 }])
  assert.deepEqual(feed.final.block.number, chain.final)
  assert.deepEqual(feed.head.state, await chain.all('latest'))
})

for (const failure of ['code 4444', 'null'] as const) {
  test(`NetworkFeed starts, and restarts after long downtime, with a client that has pruned blocks and logs (${failure})`, async (t) => {
    const { chain, store, helpers } = await begin(t)
    let oldest = 1

    chain.answer = (method, [param]) => {
      const number =
        method === 'eth_getLogs'
          ? (param as { readonly fromBlock?: string }).fromBlock
          : method === 'eth_getBlockByNumber' && param
      if (!number || !(Number(number) < oldest)) return undefined
      if (failure === 'null' && method !== 'eth_getLogs') return null
      throw new ChainError('REFUSED', 'pruned history unavailable', { rpcCode: 4444 })
    }

    await helpers.register()
    assert.deepEqual(listIds((await chain.follow(store)).head.state), [1], 'before anything is final')

    chain.final = await helpers.time.latestBlock()
    await chain.follow(store)
    await helpers.register()
    for (let i = 0; i < 140; i++) await helpers.mine()
    oldest = chain.final + 5
    // The beacon node has synced from a checkpoint, and reports no finality yet.
    chain.final = undefined
    assert.deepEqual(listIds((await chain.follow(store)).head.state), [1, 2])
  })
}

test('NetworkStore binds a data directory to one deployment on one chain', async (t) => {
  const { chain, store } = await begin(t)
  const identity = { chainId: 1n, genesis: `0x${'00'.repeat(32)}` as const }
  const registry = toAddress(`0x${'11'.repeat(20)}`)
  new NetworkStore({ store, identity: identity as never, registry })
  await assert.rejects(chain.follow(store), {
    code: 'OTHER_CHAIN',
    message: /chainId 1\b/,
  })

  const other = () =>
    new NetworkStore({ store, identity: identity as never, registry: toAddress(`0x${'22'.repeat(20)}`) })
  assert.throws(other, { code: 'OTHER_CHAIN', message: /registry 0x1111/ })
})

test('NetworkFeed says what to do if the saved block is ahead of the client, or not in its chain', async (t) => {
  const { chain, store, helpers } = await begin(t)
  chain.final = await helpers.time.latestBlock()
  await chain.follow(store)

  const saved = JSON.parse(store.get('network', 'final') ?? '') as { readonly block: object }

  for (const [change, code] of [
    [{ number: chain.final + 1_000 }, 'BEHIND'],
    [{ hash: `0x${'ab'.repeat(32)}` }, 'OTHER_CHAIN'],
  ] as const) {
    store.put('network', 'final', JSON.stringify({ ...saved, block: { ...saved.block, ...change } }))
    await assert.rejects(chain.follow(store), { code, message: /delete state\.sqlite/ })
  }
})

test('NetworkFeed stays cheap with a peer address that is not UTF-8, and thousands of events of one producer', async (t) => {
  const { fixture, chain, store, helpers } = await begin(t)
  const [one] = [await helpers.register(), await helpers.register()]
  const feed = await chain.follow(store)
  const data = fixture.producers.interface
    .encodeFunctionData('setPeerAddress', [one.id, 'xx'])
    .replace(/7878(0*)$/, 'fffe$1')
  await (await fixture.as(one.owner)).sendTransaction({ to: fixture.addresses.producers, data })

  const LOGS = 5_000

  chain.answer = (method) => {
    if (method !== 'eth_getLogs') return undefined

    const topic = fixture.producers.interface.getEvent('PeerAddressChanged').topicHash
    return Array.from({ length: LOGS }, (_, at) => ({
      address: fixture.addresses.producers.toLowerCase(),
      topics: [topic, `0x${'1'.padStart(64, '0')}`],
      data: '0x',
      blockNumber: '0xff',
      blockHash: `0x${'ab'.repeat(32)}`,
      logIndex: `0x${at.toString(16)}`,
      transactionHash: `0x${'ab'.repeat(32)}`,
      transactionIndex: '0x0',
    }))
  }

  chain.callCounts.clear()
  await feed.poll()
  assert.equal(feed.head.state.producers.get(toProducerId(1))?.peerAddress, '')
  assert.equal(feed.head.state.producers.get(toProducerId(2))?.peerAddress, '/ip4/127.0.0.1/tcp/9000')
  assert.equal(chain.callCounts.get('eth_getLogs'), 1)
  assert.equal(chain.callCounts.get('eth_call'), 2)
})

test('NetworkFeed does not blame the client if the finalized block is any of the deployment’s', async (t) => {
  const { chain, store, helpers } = await begin(t)
  const { deploymentBlock } = await chain.deployment()
  const lastBlock = await helpers.time.latestBlock()
  chain.operators.push(toAddress((await helpers.register()).operator))
  chain.final = deploymentBlock

  const running = await chain.follow(store)

  for (; chain.final <= lastBlock; chain.final++) {
    await helpers.mine()
    await running.poll()

    const started = await chain.follow(newStore(t))
    assert.deepEqual(listIds(running.head.state), [1])
    assert.deepEqual(listIds(started.head.state), [1])
    assert.deepEqual(chain.log.lines, [])
  }
})

const LOST_LOGS = {
  'answers with no logs': () => [],
  'refuses logs': () => Promise.reject(toRefusedError('eth_getLogs', { code: -32_601, message: 'no such method' })),
}

for (const [fault, answer] of Object.entries(LOST_LOGS)) {
  test(`NetworkFeed finds a seat before its draw is final, if the client ${fault}`, async (t) => {
    const { fixture, chain, store, helpers } = await begin(t)
    await fixture.launch({ producers: 17 })
    chain.operators.push(...fixture.members.map(({ operator }) => toAddress(operator)))
    chain.final = await helpers.time.latestBlock()

    const feed = await chain.follow(store)
    chain.answer = (method) => (method === 'eth_getLogs' ? answer() : undefined)
    await fixture.stake(fixture.parameters.maxPoolSize)
    await fixture.requestPool()
    await feed.poll()
    await fixture.draw()
    await feed.poll()

    const drawBlock = feed.head.number

    // A block takes at least two epochs to finalize.
    for (let slot = 0; slot < 64; slot++) {
      await helpers.mine()
      await feed.poll()
    }

    chain.final = drawBlock
    await helpers.mine()
    await feed.poll()
    assert.equal(feed.final.state.pools.get(toPoolId(1))?.ceremony?.drawId, 1)
  })
}

test('NetworkFeed starts on a client that has the logs of only 64 blocks, as a minimal Reth', async (t) => {
  const { chain, store, helpers } = await begin(t)
  chain.final = await helpers.time.latestBlock()
  chain.operators.push(toAddress((await helpers.register()).operator))
  await helpers.mine(80)

  const hashes = Array.from({ length: 17 }, (_, index) => chain.rpc.getBlock((chain.final ?? 0) + index))
  const pruned = new Set<unknown>((await Promise.all(hashes)).map((block) => block?.hash))

  chain.answer = (method, [filter]) => {
    if (method === 'eth_getLogs' && pruned.has(Object(filter).blockHash))
      throw toRefusedError(method, { code: 4444, message: 'pruned history unavailable' })
  }

  assert.deepEqual(listIds((await chain.follow(store)).head.state), [1])
})

test('NetworkFeed does not skip a finalized block because the client was busy', async (t) => {
  const { chain, store, helpers } = await begin(t)
  chain.final = await helpers.time.latestBlock()

  const feed = await chain.follow(store)
  await helpers.register()
  await feed.poll()
  chain.final = feed.head.number

  let refusals = 2

  chain.answer = (method) => {
    if (method === 'eth_call' && refusals-- > 0)
      throw toRefusedError(method, { code: -32_005, message: 'Too many requests' })
  }

  for (let polls = 0; polls < 5; polls++) {
    await helpers.mine()
    await feed.poll().catch(() => undefined)
  }

  assert.equal(feed.final.block.number, chain.final)
})
