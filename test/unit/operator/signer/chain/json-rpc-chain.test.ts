import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { type ParamType, toBeHex } from 'ethers'
import { getInterface } from '#client/abi/contracts.ts'
import { parsePool } from '#client/abi/views.ts'
import { readDeployment } from '#client/deployment/deployment.ts'
import type { PoolId, ProducerId } from '#common/ids.ts'
import { decodeOperators, decodePools, parseNonce, prepareDrawView } from '#operator/signer/chain/abi.ts'
import { createJsonRpcChain, DEPLOYMENT_TTL_MS } from '#operator/signer/chain/json-rpc-chain.ts'
import type { SignerChain } from '#operator/signer/chain/port.ts'
import { RpcRefusal, rpcServer } from '#test/support/adapters/json-rpc.ts'
import { until } from '#test/support/adapters/wait.ts'
import { filledRoot } from '#test/support/operator/signer.ts'
import { DEPLOYMENT } from '#test/support/signer-chain.ts'

const { registry } = DEPLOYMENT.addresses
let last = 0

/** Returns a value of an ABI type. All numbers differ, so a field that is read from a wrong offset shows. */
function sampleValue(type: ParamType): unknown {
  if (type.isTuple()) return Object.fromEntries(type.components.map((field) => [field.name, sampleValue(field)]))
  if (type.isArray()) return [sampleValue(type.arrayChildren), sampleValue(type.arrayChildren)]
  if (type.name === 'registry') return registry
  if (type.name === 'stage') return 2n
  if (type.type === 'bool') return false
  if (type.type === 'string') return 'an address'
  last += 1
  if (type.type.startsWith('uint')) return BigInt(last)
  return toBeHex(last, { address: 20, bytes: 48, bytes4: 4 }[type.type] ?? 32)
}

const sampleOutputs = (contract: 'registry' | 'views', method: string) =>
  getInterface(contract).getFunction(method)?.outputs.map(sampleValue) ?? []
const deploymentResponse = getInterface('registry').encodeFunctionResult(
  'deployment',
  sampleOutputs('registry', 'deployment'),
)
const [[poolView]] = sampleOutputs('views', 'pools') as [[Parameters<typeof parsePool>[0]]]
const [producers] = sampleOutputs('views', 'producers') as [{ readonly operator: string }[]]

const header = (number: number) => ({
  number: toBeHex(number),
  hash: filledRoot(number),
  timestamp: toBeHex(10_000 + number),
})

/** Answers `eth_call` as the contracts would, with the sample values. */
function answerCall({ data }: { readonly data: string }): string {
  if (getInterface('registry').parseTransaction({ data })?.name === 'deployment') return deploymentResponse

  const parsed = getInterface('views').parseTransaction({ data })
  if (parsed?.name === 'producers') return getInterface('views').encodeFunctionResult('producers', [producers])
  if (parsed?.name !== 'pools') return toBeHex(1, 32)
  return getInterface('views').encodeFunctionResult('pools', [
    [...parsed.args[0]].map((poolId) => ({ ...poolView, poolId })),
  ])
}

type Answers = Parameters<typeof rpcServer>[0]
const POOL_IDS = [1 as PoolId]
const REVERTED = new RpcRefusal(3, 'execution reverted')
const PRUNED = new RpcRefusal(-32_000, 'missing trie node')

/** Starts an execution client on chain 1, with its head at block 20 and block 10 finalized. Returns its URL. */
async function startClient(test: TestContext, changes: Answers = {}): Promise<string> {
  const server = rpcServer({
    eth_chainId: () => '0x1',
    eth_getBlockByNumber: (tag: string) => header({ finalized: 10, latest: 20 }[tag] ?? Number(tag)),
    eth_call: answerCall,
    ...changes,
  })
  await server.start()
  test.after(() => server.stop())
  return server.url
}

/** Returns the signer's view of the chain through one such client. */
async function connect(test: TestContext, changes: Answers = {}): Promise<SignerChain> {
  return createJsonRpcChain({ urls: [await startClient(test, changes)], registry })
}

// The signer has its own small ABI codec, so these tests compare it with ethers.
describe('the signer’s ABI codec', () => {
  const readDeploymentWithEthers = () => readDeployment(async (_, data) => answerCall({ data }) as never, registry)

  for (const query of [
    { contract: 'clusters', method: 'getDraw', args: [7] },
    { contract: 'producers', method: 'turnout', args: [5, 6, 1, 4_000] },
  ] as const) {
    it(`calls ${query.contract}.${query.method} as ethers does`, async (test) => {
      const abi = getInterface(query.contract)
      const outputs = abi.getFunction(query.method)?.outputs ?? []
      const values = outputs.map(sampleValue)
      const requests: object[] = []
      const chain = await connect(test, {
        eth_call({ to, data }: { readonly to: string; readonly data: string }): string {
          if (to === registry) return deploymentResponse
          requests.push({ to, data })
          return abi.encodeFunctionResult(query.method, values)
        },
      })
      const { addresses } = await chain.getDeployment()

      const result = await chain.read(query as never)

      // A function returns either one unnamed struct or several named values.
      const isStruct = outputs[0]?.name === ''
      const expected = isStruct ? values[0] : Object.fromEntries(outputs.map(({ name }, at) => [name, values[at]]))
      assert.deepEqual(result, expected)
      assert.deepEqual(requests, [
        { to: addresses[query.contract], data: abi.encodeFunctionData(query.method, query.args) },
      ])
    })
  }

  it('decodes the deployment as ethers does', async (test) => {
    const chain = await connect(test)
    const expected = await readDeploymentWithEthers()

    assert.deepEqual(await chain.getDeployment(), {
      chainId: 1n,
      addresses: expected.addresses,
      genesisTime: expected.chain.genesisTime,
      secondsPerSlot: expected.chain.secondsPerSlot,
      slotsPerEpoch: expected.chain.slotsPerEpoch,
      genesisForkVersion: expected.chain.genesisForkVersion,
      genesisValidatorsRoot: expected.chain.genesisValidatorsRoot,
      attemptLength: expected.parameters.attemptLength,
    })
  })

  it('decodes pools as ethers does, even if they take more than one call', async (test) => {
    const chain = await connect(test)
    const { head } = await chain.getBlocks()
    const ids = Array.from({ length: 33 }, (_, at) => (at + 1) as PoolId)

    const pools = await chain.getPools(ids, head)

    const expected = ids.map((id) => parsePool(poolView, id))
    assert.deepEqual(pools, expected)
  })

  it('decodes the operators of producers as ethers does', async (test) => {
    const chain = await connect(test)

    const operators = await chain.getOperators([1, 2] as ProducerId[])

    const expected = producers.map(({ operator }) => operator)
    assert.deepEqual(operators, expected)
  })

  for (const [what, requestedIds] of Object.entries({ 'a different pool': [2], 'two pools': [1, 2] })) {
    it(`rejects a response with only pool 1 if it asked for ${what}`, () => {
      const response = getInterface('views').encodeFunctionResult('pools', [[{ ...poolView, poolId: 1 }]])

      assert.throws(() => decodePools(response, requestedIds as PoolId[]), { code: 'MALFORMED' })
    })
  }

  it('rejects an overlong list by its length, before it reads any item', () => {
    const offset = toBeHex(32, 32)
    const length = toBeHex(1_000_000, 32).slice(2)

    assert.throws(
      () => decodeOperators(`${offset}${length}`, 1),
      ({ cause }: Error) => /at most/.test(String(cause)),
    )
  })

  for (const nonce of [1, '1', '', ['0x1']]) {
    it(`rejects the nonce ${JSON.stringify(nonce)}, which is not a hex string`, () => {
      assert.throws(() => parseNonce(nonce), { code: 'MALFORMED' })
    })
  }

  it('refuses to encode a call that is not about a draw', () => {
    assert.throws(() => prepareDrawView('pools', []), { code: 'REFUSED' })
  })
})

describe('createJsonRpcChain', () => {
  describe('getDeployment', () => {
    // The signer asks twice, and only accepts two equal answers.
    it('rejects a single false answer about the chain id, and succeeds on the next call', async (test) => {
      const falseAnswers = ['0x2']
      const chain = await connect(test, { eth_chainId: () => falseAnswers.shift() ?? '0x1' })

      await assert.rejects(chain.getDeployment(), { code: 'MALFORMED' })

      assert.equal((await chain.getDeployment()).chainId, 1n)
    })

    it('also rejects a single false answer when it refreshes its cache', async (test) => {
      const falseAnswers: string[] = []
      const chain = await connect(test, { eth_chainId: () => falseAnswers.shift() ?? '0x1' })
      const now = test.mock.method(performance, 'now', () => 0)
      await chain.getDeployment()

      now.mock.mockImplementation(() => DEPLOYMENT_TTL_MS)
      falseAnswers.push('0x2')

      await assert.rejects(chain.getDeployment(), { code: 'MALFORMED' })
      assert.equal((await chain.getDeployment()).chainId, 1n)
    })

    it('drops a false deployment when its cache expires, without a restart', async (test) => {
      let reportedChainId = '0x2'
      const chain = await connect(test, { eth_chainId: () => reportedChainId })
      const now = test.mock.method(performance, 'now', () => 0)
      assert.equal((await chain.getDeployment()).chainId, 2n)

      reportedChainId = '0x1'
      assert.equal((await chain.getDeployment()).chainId, 2n, 'still cached')

      now.mock.mockImplementation(() => DEPLOYMENT_TTL_MS)
      assert.equal((await chain.getDeployment()).chainId, 1n)
    })

    for (const { flaw, response, code } of [
      { flaw: 'truncated', response: deploymentResponse.slice(0, 1_000), code: 'MALFORMED' },
      { flaw: 'not hex', response: {}, code: 'MALFORMED' },
      { flaw: 'oversized', response: `0x${'00'.repeat(2 ** 21)}`, code: 'UNREACHABLE' },
    ]) {
      it(`rejects a response that is ${flaw}`, async (test) => {
        const chain = await connect(test, { eth_call: () => response })

        await assert.rejects(chain.getDeployment(), { code })
      })
    }

    it('reports a timeout', async (test) => {
      const chain = await connect(test)
      test.mock.method(AbortSignal, 'timeout', () => AbortSignal.abort())

      await assert.rejects(chain.getDeployment(), { code: 'TIMEOUT' })
    })
  })

  describe('getBlocks', () => {
    const tomorrow = toBeHex(Math.floor(Date.now() / 1_000) + 86_400)
    const BLOCKS_FROM_TOMORROW = { eth_getBlockByNumber: () => ({ ...header(30), timestamp: tomorrow }) }
    const answerFinalizedWith = (refusal: RpcRefusal) => ({
      eth_getBlockByNumber: (tag: string) => (tag === 'finalized' ? refusal : header(20)),
    })

    it('derives a block’s slot from its timestamp', async (test) => {
      const chain = await connect(test)
      const { genesisTime, secondsPerSlot } = await chain.getDeployment()
      const timestamp = Number(header(20).timestamp)

      const { head } = await chain.getBlocks()

      assert.equal(head.slot, Math.floor((timestamp - genesisTime) / secondsPerSlot))
    })

    it('takes the slot from the header if the header has one', async (test) => {
      const chain = await connect(test, { eth_getBlockByNumber: () => ({ ...header(30), slotNumber: '0x7' }) })

      const { head } = await chain.getBlocks()

      assert.equal(head.slot, 7)
    })

    it('rejects a finalized block from the future', async (test) => {
      const chain = await connect(test, BLOCKS_FROM_TOMORROW)

      await assert.rejects(chain.getBlocks(), { code: 'MALFORMED', message: /clock/ })
    })

    it('falls back to the second client if the first reports a finalized block from the future', async (test) => {
      const urls = [await startClient(test, BLOCKS_FROM_TOMORROW), await startClient(test)]
      const chain = createJsonRpcChain({ urls, registry, getFallbackWaitMs: () => 0 })

      const { finalized } = await chain.getBlocks()

      assert.equal(finalized?.number, 10)
    })

    it('returns no finalized block if the client says that it has none', async (test) => {
      const chain = await connect(test, answerFinalizedWith(new RpcRefusal(-32_000, 'finalized block not found')))

      const { finalized } = await chain.getBlocks()

      assert.equal(finalized, undefined)
    })

    it('does not mistake a different error for a missing finalized block', async (test) => {
      const chain = await connect(test, answerFinalizedWith(REVERTED))

      await assert.rejects(chain.getBlocks(), { code: 'REFUSED' })
    })
  })

  describe('getPools', () => {
    /** A client that only has the state of its head, block 20, and cannot look it up by hash. */
    const HEAD_STATE_ONLY = {
      eth_call: (request: { readonly data: string }, block: unknown) =>
        block === 'latest' || block === toBeHex(20) ? answerCall(request) : PRUNED,
    }

    it('returns undefined for a block whose state is pruned', async (test) => {
      const chain = await connect(test, HEAD_STATE_ONLY)
      const { finalized = assert.fail() } = await chain.getBlocks()

      assert.equal(await chain.getPools(POOL_IDS, finalized), undefined)
    })

    it('calls by block number if the client refuses the block hash', async (test) => {
      const chain = await connect(test, HEAD_STATE_ONLY)
      const { head } = await chain.getBlocks()

      const pools = await chain.getPools(POOL_IDS, head)

      assert.equal(pools?.length, 1)
    })

    it('rejects an answer by block number if the client has a different block at that number', async (test) => {
      const chain = await connect(test, HEAD_STATE_ONLY)
      const { head } = await chain.getBlocks()
      const reorgedHead = { ...head, hash: filledRoot(1) }

      await assert.rejects(chain.getPools(POOL_IDS, reorgedHead), { code: 'BEHIND' })
    })

    it('does not mistake a revert for a pruned state', async (test) => {
      const revertCallsByHash = (request: { readonly data: string }, block: unknown) =>
        typeof block === 'string' ? answerCall(request) : REVERTED
      const chain = await connect(test, { eth_call: revertCallsByHash })
      const { head } = await chain.getBlocks()

      await assert.rejects(chain.getPools(POOL_IDS, head), { code: 'REFUSED' })
    })
  })

  it('reads the nonce of an account at the head', async (test) => {
    const account = registry
    const chain = await connect(test, {
      eth_getTransactionCount: (address: string, tag: string) =>
        address === account && tag === 'latest' ? toBeHex(42) : null,
    })

    assert.equal(await chain.getNonce(account), 42)
  })

  it('reports the chain as unreachable if it has no client', async () => {
    const chain = createJsonRpcChain({ urls: [], registry })

    await assert.rejects(chain.getDeployment(), { code: 'UNREACHABLE' })
    await assert.rejects(chain.getBlocks(), { code: 'UNREACHABLE' })
  })
})

// The second client is less trusted. The signer only falls back to it once the first has been faulty for a while.
describe('a signer with two execution clients', { concurrency: true }, () => {
  const FIRST_HEAD = 20
  const SECOND_HEAD = 99
  const WRONG_CHAIN_ID = 5n
  const BUSY = new RpcRefusal(-32_005, 'busy')
  const ENDLESS_WAIT = { fallbackWaitMs: Number.POSITIVE_INFINITY }
  const freshHeader = (number: number) => ({ ...header(number), timestamp: toBeHex(Math.floor(Date.now() / 1_000)) })
  const staleHeader = header
  const HEALTHY: Answers = {
    eth_chainId: () => '0x1',
    eth_call: answerCall,
    eth_getBlockByNumber: (tag: string) => freshHeader({ finalized: 10, latest: FIRST_HEAD }[tag] ?? Number(tag)),
    eth_getTransactionCount: () => '0x0',
  }

  /** Returns a client that answers with the result of `override`, or like a healthy one if that is undefined. */
  const healthyExcept = (override: (method: string, params: readonly unknown[]) => unknown): Answers =>
    Object.fromEntries(
      Object.entries(HEALTHY).map(([method, answer]) => [
        method,
        (...params: never[]) => override(method, params) ?? answer(...params),
      ]),
    )
  const isViewCall = (method: string, [request]: readonly unknown[]) =>
    method === 'eth_call' && Object(request).to !== registry

  /** Connects to a first client with these answers, and to a healthy second one. */
  async function connectToBoth(test: TestContext, first: Answers, { secondChainId = '0x1', fallbackWaitMs = 0 } = {}) {
    const requestsToSecond: string[] = []
    const second = healthyExcept((method) => {
      requestsToSecond.push(method)
      return { eth_getBlockByNumber: freshHeader(SECOND_HEAD), eth_chainId: secondChainId }[method]
    })
    const chain = createJsonRpcChain({
      urls: [await startClient(test, { ...HEALTHY, ...first }), await startClient(test, second)],
      registry,
      getFallbackWaitMs: () => fallbackWaitMs,
      assertNetwork: ({ chainId }) => assert.notEqual(chainId, WRONG_CHAIN_ID),
    })
    return { chain, requestsToSecond, readHead: async () => (await chain.getBlocks()).head.number }
  }

  /** A new function of the signer's port does not compile without its case. */
  const READS: Readonly<Record<keyof SignerChain, (chain: SignerChain) => Promise<unknown>>> = {
    getDeployment: (chain) => chain.getDeployment(),
    getBlocks: (chain) => chain.getBlocks(),
    getPools: async (chain) => chain.getPools(POOL_IDS, (await chain.getBlocks()).finalized ?? assert.fail()),
    getOperators: (chain) => chain.getOperators([1, 2] as ProducerId[]),
    getNonce: (chain) => chain.getNonce(registry),
    read: (chain) => chain.read({ contract: 'clusters', method: 'getDraw', args: [7] }),
  }

  for (const [name, read] of Object.entries(READS)) {
    it(`does not fall back for ${name} if the first is busy once and then answers, even with a revert`, async (test) => {
      const failures = [BUSY]
      const first = healthyExcept((...request) => failures.pop() ?? (isViewCall(...request) ? REVERTED : undefined))
      const { chain, requestsToSecond } = await connectToBoth(test, first)

      await read(chain).catch(({ message }: Error) => assert.match(message, /reverted/))

      assert.deepEqual(requestsToSecond, [])
    })
  }

  it('does not fall back for a state that the first has pruned', async (test) => {
    const first = healthyExcept((...request) => (isViewCall(...request) ? PRUNED : undefined))
    const { chain, requestsToSecond } = await connectToBoth(test, first)

    const pools = await READS.getPools(chain)

    assert.equal(pools, undefined)
    assert.deepEqual(requestsToSecond, [])
  })

  for (const [fault, first] of Object.entries<Answers>({
    'keeps failing': healthyExcept(() => BUSY),
    'lacks the deployment': { eth_call: () => '0x' },
    'is on the wrong chain': { eth_chainId: () => `0x${WRONG_CHAIN_ID}` },
    'is stale, although it claims the higher head': { eth_getBlockByNumber: () => staleHeader(200) },
  })) {
    it(`falls back after the wait if the first ${fault}`, async (test) => {
      const { readHead } = await connectToBoth(test, first, { fallbackWaitMs: 0 })

      assert.equal(await readHead(), SECOND_HEAD)
    })

    it(`does not fall back during the wait if the first ${fault}`, async (test) => {
      const { readHead, requestsToSecond } = await connectToBoth(test, first, ENDLESS_WAIT)

      await readHead().catch(() => undefined)

      assert.deepEqual(requestsToSecond, [])
    })
  }

  for (const name of ['getPools', 'getOperators', 'read'] as const) {
    it(`stays with a first client that serves blocks, even if ${name} fails for longer than the wait`, async (test) => {
      const first = healthyExcept((...request) => (isViewCall(...request) ? BUSY : undefined))
      const fallbackWaitMs = 100
      const { chain, readHead } = await connectToBoth(test, first, { fallbackWaitMs })
      await assert.rejects(READS[name](chain), /busy/)

      await sleep(2 * fallbackWaitMs)

      // On a busy machine, the first reading may not wait for the check that clears the fault.
      await until('the first client is followed', async () => (await readHead()) === FIRST_HEAD)
    })
  }

  it('refuses a second client whose deployment has other constants than the first one’s', async (test) => {
    const registryInterface = getInterface('registry')
    const parts = registryInterface.decodeFunctionResult('deployment', deploymentResponse)
    const [addresses, constants, ...rest] = parts.map((part) => part.toObject(true))
    const lie = registryInterface.encodeFunctionResult('deployment', [
      addresses,
      { ...constants, secondsPerSlot: 1 },
      ...rest,
    ])
    let isFirstDown = false
    const first = healthyExcept(() => (isFirstDown ? BUSY : undefined))
    const urls = [await startClient(test, first), await startClient(test, { ...HEALTHY, eth_call: () => lie })]
    const chain = createJsonRpcChain({ urls, registry, getFallbackWaitMs: () => 0 })
    await chain.getBlocks()

    isFirstDown = true

    await assert.rejects(chain.getBlocks(), /busy/)
  })

  const { getNonce, ...sensitiveReads } = READS

  for (const [name, read] of Object.entries(sensitiveReads)) {
    it(`fails ${name} during the wait rather than asking the second`, async (test) => {
      // `getPools` needs a block first, so only its own call fails.
      const first = healthyExcept((...request) => (name !== 'getPools' || isViewCall(...request) ? BUSY : undefined))
      const { chain, requestsToSecond } = await connectToBoth(test, first, ENDLESS_WAIT)

      await assert.rejects(read(chain), /busy/)

      assert.deepEqual(requestsToSecond, [])
    })
  }

  it('asks the second for a nonce even during the wait, because that read is harmless', async (test) => {
    const first = healthyExcept(() => BUSY)
    const { chain, requestsToSecond } = await connectToBoth(test, first, ENDLESS_WAIT)

    await getNonce(chain)

    assert.ok(requestsToSecond.includes('eth_getTransactionCount'))
  })

  it('returns to the first after its outage, even if the second has claimed a different chain', async (test) => {
    let isFirstDown = true
    const first = healthyExcept(() => (isFirstDown ? BUSY : undefined))
    const { readHead } = await connectToBoth(test, first, { secondChainId: '0x2' })
    assert.equal(await readHead(), SECOND_HEAD)

    isFirstDown = false

    await until('the first client is followed', async () => (await readHead()) === FIRST_HEAD)
  })

  it('stays with a stale first client if the second is on a different chain', async (test) => {
    const staleFirst = { eth_getBlockByNumber: () => staleHeader(FIRST_HEAD) }
    const { readHead } = await connectToBoth(test, staleFirst, { secondChainId: '0x2' })

    assert.equal(await readHead(), FIRST_HEAD)
  })
})
