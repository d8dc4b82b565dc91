import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { type ParamType, toBeHex } from 'ethers'
import { getInterface } from '#client/contracts.ts'
import { readDeployment } from '#client/deployment.ts'
import { parsePool } from '#client/views.ts'
import type { PoolId, ProducerId } from '#common/ids.ts'
import { decodeOperators, decodePools, parseNonce, prepareDrawView } from '#operator/signer/chain/abi.ts'
import { createJsonRpcChain, DEPLOYMENT_TTL_MS } from '#operator/signer/chain/json-rpc-chain.ts'
import type { SignerChain } from '#operator/signer/chain/port.ts'
import { RpcRefusal, rpcServer } from '#test/support/adapters/json-rpc.ts'
import { until } from '#test/support/adapters/wait.ts'
import { filledRoot, withCode } from '#test/support/operator/signer.ts'
import { DEPLOYMENT } from '#test/support/signer-chain.ts'

const { registry } = DEPLOYMENT.addresses
let last = 0

/** Returns a value of an ABI type. All numbers differ, so a field that is read from a wrong offset shows. */
function filled(type: ParamType): unknown {
  if (type.isTuple()) return Object.fromEntries(type.components.map((field) => [field.name, filled(field)]))
  if (type.isArray()) return [filled(type.arrayChildren), filled(type.arrayChildren)]
  if (type.name === 'registry') return registry
  if (type.name === 'stage') return 2n
  if (type.type === 'bool') return false
  if (type.type === 'string') return 'an address'
  last += 1
  if (type.type.startsWith('uint')) return BigInt(last)
  return toBeHex(last, { address: 20, bytes: 48, bytes4: 4 }[type.type] ?? 32)
}

const fillOutputs = (contract: 'registry' | 'views', method: string) =>
  getInterface(contract).getFunction(method)?.outputs.map(filled) ?? []
const deployment = getInterface('registry').encodeFunctionResult('deployment', fillOutputs('registry', 'deployment'))
const [[view]] = fillOutputs('views', 'pools') as [[Parameters<typeof parsePool>[0]]]
const [producers] = fillOutputs('views', 'producers') as [{ readonly operator: string }[]]

const header = (number: number) => ({
  number: toBeHex(number),
  hash: filledRoot(number),
  timestamp: toBeHex(10_000 + number),
})

function call({ data }: { readonly data: string }): string {
  if (getInterface('registry').parseTransaction({ data })?.name === 'deployment') return deployment

  const parsed = getInterface('views').parseTransaction({ data })
  if (parsed?.name === 'producers') return getInterface('views').encodeFunctionResult('producers', [producers])
  if (parsed?.name !== 'pools') return toBeHex(1, 32)
  return getInterface('views').encodeFunctionResult('pools', [
    [...parsed.args[0]].map((poolId) => ({ ...view, poolId })),
  ])
}

async function client(test: TestContext, changes: Parameters<typeof rpcServer>[0] = {}): Promise<string> {
  const server = rpcServer({
    eth_chainId: () => '0x1',
    eth_getBlockByNumber: (tag: string) => header({ finalized: 10, latest: 20 }[tag] ?? Number(tag)),
    eth_call: call,
    ...changes,
  })
  await server.start()
  test.after(() => server.stop())
  return server.url
}

describe('createJsonRpcChain', () => {
  it('encodes and decodes the views about a draw as ethers does', async (test) => {
    const queries = [
      { contract: 'clusters', method: 'getDraw', args: [7] },
      { contract: 'producers', method: 'turnout', args: [5, 6, 1, 4_000] },
    ] as const

    for (const query of queries) {
      const { contract, method, args } = query
      const outputs = getInterface(contract).getFunction(method)?.outputs ?? []
      const values = outputs.map(filled)
      const named = Object.assign(
        {},
        ...outputs.map(({ name }, at) => (name === '' ? values[at] : { [name]: values[at] })),
      )

      const eth_call = ({ to, data }: { readonly to: string; readonly data: string }): string => {
        if (to === registry) return deployment
        assert.deepEqual([to, data], [addresses[contract], getInterface(contract).encodeFunctionData(method, args)])
        return getInterface(contract).encodeFunctionResult(method, values)
      }

      const chain = createJsonRpcChain({ urls: [await client(test, { eth_call })], registry })
      const { addresses } = await chain.getDeployment()
      assert.deepEqual(await chain.read(query as never), named)
    }
  })

  it('reads the deployment, pools and operators as ethers does', async (test) => {
    const chain = createJsonRpcChain({ urls: [await client(test)], registry })
    const {
      addresses,
      chain: facts,
      parameters,
    } = await readDeployment(async (_, data) => call({ data }) as never, registry)
    const { genesisTime, secondsPerSlot, slotsPerEpoch, genesisForkVersion, genesisValidatorsRoot } = facts
    const expected = {
      addresses,
      genesisTime,
      secondsPerSlot,
      slotsPerEpoch,
      genesisForkVersion,
      genesisValidatorsRoot,
    }
    assert.deepEqual(await chain.getDeployment(), {
      chainId: 1n,
      ...expected,
      attemptLength: parameters.attemptLength,
    })

    const { head } = await chain.getBlocks()
    assert.equal(head.slot, Math.floor((10_020 - genesisTime) / secondsPerSlot))

    const ids = Array.from({ length: 33 }, (_, at) => (at + 1) as PoolId)
    assert.deepEqual(
      await chain.getPools(ids, head),
      ids.map((id) => parsePool(view, id)),
    )
    assert.deepEqual(
      await chain.getOperators([1, 2] as ProducerId[]),
      producers.map(({ operator }) => operator),
    )
  })

  it('takes the slot from a header that names it', async (test) => {
    const url = await client(test, { eth_getBlockByNumber: () => ({ ...header(30), slotNumber: '0x7' }) })
    assert.equal((await createJsonRpcChain({ urls: [url], registry }).getBlocks()).head.slot, 7)
  })

  it('never uses a single false answer about the deployment', async (test) => {
    const chainIds = ['0x2']
    const eth_chainId = () => chainIds.shift() ?? '0x1'
    const chain = createJsonRpcChain({ urls: [await client(test, { eth_chainId })], registry })
    const now = test.mock.method(performance, 'now', () => 0)
    await assert.rejects(chain.getDeployment(), withCode('MALFORMED'))
    assert.equal((await chain.getDeployment()).chainId, 1n)

    chainIds.push('0x2')
    now.mock.mockImplementation(() => DEPLOYMENT_TTL_MS)
    await assert.rejects(chain.getDeployment(), withCode('MALFORMED'))
    assert.equal((await chain.getDeployment()).chainId, 1n)
  })

  it('recovers without a restart if a client has reported a false deployment for a while', async (test) => {
    let chainId = '0x2'
    const chain = createJsonRpcChain({ urls: [await client(test, { eth_chainId: () => chainId })], registry })
    const now = test.mock.method(performance, 'now', () => 0)
    assert.equal((await chain.getDeployment()).chainId, 2n)

    chainId = '0x1'
    assert.equal((await chain.getDeployment()).chainId, 2n, 'is still cached')

    now.mock.mockImplementation(() => DEPLOYMENT_TTL_MS)
    assert.equal((await chain.getDeployment()).chainId, 1n)
  })

  it('rejects a finalized block from the future, and follows another client instead', async (test) => {
    const timestamp = toBeHex(Math.floor(Date.now() / 1_000) + 86_400)
    const wrong = await client(test, { eth_getBlockByNumber: () => ({ ...header(30), timestamp }) })
    await assert.rejects(createJsonRpcChain({ urls: [wrong], registry }).getBlocks(), {
      code: 'MALFORMED',
      message: /clock/,
    })

    const chain = createJsonRpcChain({ urls: [wrong, await client(test)], registry, getFallbackWaitMs: () => 0 })
    assert.equal((await chain.getBlocks()).finalized?.number, 10)
  })

  it('reads the nonce of an account at the head', async (test) => {
    const eth_getTransactionCount = (account: string, tag: string) =>
      account === registry && tag === 'latest' ? '0x2a' : null
    assert.equal(
      await createJsonRpcChain({ urls: [await client(test, { eth_getTransactionCount })], registry }).getNonce(
        registry,
      ),
      42,
    )
  })

  it('returns undefined for a pruned state, and calls by number if a block hash is refused', async (test) => {
    const eth_call = (request: { readonly data: string }, block: unknown) =>
      block === 'latest' || block === '0x14' ? call(request) : new RpcRefusal(-32_000, 'missing trie node')
    const chain = createJsonRpcChain({ urls: [await client(test, { eth_call })], registry })
    const { head, finalized = head } = await chain.getBlocks()
    const ids = [1 as PoolId]
    assert.equal(await chain.getPools(ids, finalized), undefined)
    assert.equal((await chain.getPools(ids, head))?.length, 1)
    await assert.rejects(chain.getPools(ids, { ...head, hash: filledRoot(1) }), withCode('BEHIND'))
  })

  it('rejects responses that are truncated, oversized or not hex', async (test) => {
    for (const [answer, code] of [
      [deployment.slice(0, 1_000), 'MALFORMED'],
      [{}, 'MALFORMED'],
      [`0x${'00'.repeat(2 ** 21)}`, 'UNREACHABLE'],
    ] as const) {
      const chain = createJsonRpcChain({ urls: [await client(test, { eth_call: () => answer })], registry })
      await assert.rejects(chain.getDeployment(), withCode(code))
    }
  })

  it('does not take a failing client for one without a finalized block, nor a revert for a pruned state', async (test) => {
    let refusal = new RpcRefusal(-32_000, 'finalized block not found')
    const url = await client(test, {
      eth_getBlockByNumber: (tag: string) => (tag === 'finalized' ? refusal : header(20)),
      eth_call: (request: { readonly data: string }, block: unknown) =>
        typeof block === 'string' ? call(request) : refusal,
    })
    const chain = createJsonRpcChain({ urls: [url], registry })
    const { head, finalized } = await chain.getBlocks()
    assert.equal(finalized, undefined)

    refusal = new RpcRefusal(3, 'execution reverted')
    await assert.rejects(chain.getBlocks(), withCode('REFUSED'))
    await assert.rejects(chain.getPools([1 as PoolId], head), withCode('REFUSED'))
  })

  it('reports a timeout, and an empty list of clients', async (test) => {
    const withoutClients = createJsonRpcChain({ urls: [], registry })
    await assert.rejects(withoutClients.getDeployment(), withCode('UNREACHABLE'))
    await assert.rejects(withoutClients.getBlocks(), withCode('UNREACHABLE'))

    const chain = createJsonRpcChain({ urls: [await client(test)], registry })
    test.mock.method(AbortSignal, 'timeout', () => AbortSignal.abort())
    await assert.rejects(chain.getDeployment(), withCode('TIMEOUT'))
  })
})

describe('a signer with two execution clients', { concurrency: true }, () => {
  type Answers = Parameters<typeof rpcServer>[0]
  const syncedHeader = (number: number) => ({ ...header(number), timestamp: toBeHex(Math.floor(Date.now() / 1_000)) })
  const HEALTHY: Answers = {
    eth_chainId: () => '0x1',
    eth_call: call,
    eth_getBlockByNumber: (tag: string) => syncedHeader({ finalized: 10, latest: 20 }[tag] ?? Number(tag)),
    eth_getTransactionCount: () => '0x0',
  }
  const SECOND_HEAD = 99
  const BUSY = new RpcRefusal(-32_005, 'busy')

  /** Returns answers in which `replace` can put its own result in place of each healthy one. */
  const intercept = (replace: (method: string, params: readonly unknown[]) => unknown): Answers =>
    Object.fromEntries(
      Object.entries(HEALTHY).map(([method, answer]) => [
        method,
        (...params: never[]) => replace(method, params) ?? answer(...params),
      ]),
    )

  async function connect(test: TestContext, first: Answers, { secondChainId = '0x1', waitMs = 0 } = {}) {
    const secondRequests: string[] = []
    const second = intercept((method) => {
      secondRequests.push(method)
      return { eth_getBlockByNumber: syncedHeader(SECOND_HEAD), eth_chainId: secondChainId }[method]
    })
    const urls = [await client(test, { ...HEALTHY, ...first }), await client(test, second)]
    const chain = createJsonRpcChain({
      urls,
      registry,
      getFallbackWaitMs: () => waitMs,
      assertNetwork: ({ chainId }) => assert.notEqual(chainId, 5n),
    })
    return { chain, secondRequests, readHead: async () => (await chain.getBlocks()).head.number }
  }

  /** A new function of the signer's port does not compile without its case. */
  const READINGS: Readonly<Record<keyof SignerChain, (chain: SignerChain) => Promise<unknown>>> = {
    getDeployment: (chain) => chain.getDeployment(),
    getBlocks: (chain) => chain.getBlocks(),
    getPools: async (chain) => chain.getPools([1 as PoolId], (await chain.getBlocks()).finalized ?? assert.fail()),
    getOperators: (chain) => chain.getOperators([1, 2] as ProducerId[]),
    getNonce: (chain) => chain.getNonce(registry),
    read: (chain) => chain.read({ contract: 'clusters', method: 'getDraw', args: [7] }),
  }
  const isViewCall = (method: string, [request]: readonly unknown[]) =>
    method === 'eth_call' && Object(request).to !== registry

  for (const [name, read] of Object.entries(READINGS)) {
    it(`does not ask the second for ${name} after one failure and a revert of the first`, async (test) => {
      const failures = [BUSY]
      const revert = new RpcRefusal(3, 'execution reverted')
      const first = intercept((...request) => failures.pop() ?? (isViewCall(...request) ? revert : undefined))
      const { chain, secondRequests } = await connect(test, first)

      await read(chain).catch(({ message }: Error) => assert.match(message, /reverted/))

      assert.deepEqual(secondRequests, [])
    })
  }

  it('does not ask the second for a state that the first has pruned', async (test) => {
    const pruned = new RpcRefusal(-32_000, 'missing trie node')
    const { chain, secondRequests } = await connect(
      test,
      intercept((...request) => (isViewCall(...request) ? pruned : undefined)),
    )

    assert.equal(await READINGS.getPools(chain), undefined)
    assert.deepEqual(secondRequests, [])
  })

  const FAULTS: Readonly<Record<string, Answers>> = {
    'keeps failing': intercept(() => BUSY),
    'lacks the deployment': { eth_call: () => '0x' },
    'is not on the keys’ chain': { eth_chainId: () => '0x5' },
    'is stale, although it claims the higher head': { eth_getBlockByNumber: () => header(200) },
  }

  for (const [fault, answers] of Object.entries(FAULTS)) {
    it(`follows the second if the first ${fault}`, async (test) => {
      assert.equal(await (await connect(test, answers)).readHead(), SECOND_HEAD)
    })

    it(`does not ask the second during the wait if the first ${fault}`, async (test) => {
      const { readHead, secondRequests } = await connect(test, answers, { waitMs: Number.POSITIVE_INFINITY })

      await readHead().catch(() => undefined)

      assert.deepEqual(secondRequests, [])
    })
  }

  for (const [name, read] of Object.entries(READINGS)) {
    const isHarmless = name === 'getNonce'

    it(`${isHarmless ? 'asks' : 'does not ask'} the second for ${name} during the wait`, async (test) => {
      const first = intercept((...request) => (name !== 'getPools' || isViewCall(...request) ? BUSY : undefined))
      const { chain, secondRequests } = await connect(test, first, { waitMs: Number.POSITIVE_INFINITY })

      await (isHarmless ? read(chain) : assert.rejects(read(chain), /busy/))

      assert.equal(secondRequests.length > 0, isHarmless)
    })
  }

  it('returns to the first after its outage, even if the second has claimed another chain', async (test) => {
    let isDown = true
    const { readHead } = await connect(
      test,
      intercept(() => (isDown ? BUSY : undefined)),
      { secondChainId: '0x2' },
    )
    assert.equal(await readHead(), SECOND_HEAD)

    isDown = false

    await until('the first client is followed', async () => (await readHead()) === 20)
  })

  it('stays with a stale first client if the second is on another chain', async (test) => {
    const { readHead } = await connect(test, { eth_getBlockByNumber: () => header(20) }, { secondChainId: '0x2' })
    assert.equal(await readHead(), 20)
  })
})

describe('the decoders of the signer', () => {
  it('refuse another pool, or another number of items, than was asked for', () => {
    const pools = getInterface('views').encodeFunctionResult('pools', [[{ ...view, poolId: 1 }]])
    for (const ids of [[2], [1, 2]]) assert.throws(() => decodePools(pools, ids as PoolId[]), withCode('MALFORMED'))
  })

  it('refuse an overlong list before they read its items', () => {
    const list = `${toBeHex(32, 32)}${toBeHex(1_000_000, 32).slice(2)}`
    assert.throws(
      () => decodeOperators(list, 1),
      ({ cause }: Error) => /at most/.test(String(cause)),
    )
  })

  it('refuse a quantity that is not hex, and a view that is not about a draw', () => {
    for (const nonce of [1, '1', '', ['0x1']]) assert.throws(() => parseNonce(nonce), withCode('MALFORMED'))
    assert.throws(() => prepareDrawView('pools', []), withCode('REFUSED'))
  })
})
