// The JSON-RPC methods that wallets and libraries use. geth 1.17.11 gives the same responses.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { fromHex } from '@lodestar/utils'
import {
  AbiCoder,
  getCreateAddress,
  HDNodeWallet,
  keccak256,
  parseEther,
  type TransactionRequest,
  toBeHex,
  toQuantity,
} from 'ethers'
import { type ExecutionClient, startExecutionClient } from '#devnet/chain/execution/client.ts'
import { CHAIN_ID, MNEMONIC } from '#devnet/chain/execution/constants.ts'
import { Engine } from '#devnet/chain/execution/engine.ts'
import { jsonRpc } from '#devnet/chain/execution/json-rpc.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'

const GWEI = 10n ** 9n
const root = HDNodeWallet.fromPhrase(MNEMONIC, undefined, "m/44'/60'/0'/0")
const word = (value: number): string => toBeHex(value, 32).slice(2)

const CODES = {
  /** Logs the first three words of its input as topics. */
  logger: '6040356020355f355f5fa300',
  /** Stores its input. Storing 0 gives gas back. */
  store: '5f355f5500',
  /** Reverts with its input. */
  reverter: '365f5f37365ffd',
  /** Calls itself as often as its input says, and then fills four slots. Reverts if the inner call fails. */
  deep: '5f358015601e57600190035f525f5f60205f5f305af1601c575f5ffd5b005b60015f5560016001556001600255600160035500',
  endless: '5b5f56',
  /** Returns the balance of its caller. */
  mirror: '33315f5260205ff3',
} as const

type Json = Record<string, string>
type Receipt = Json & { readonly logs: readonly Json[] }

describe('JSON-RPC of the local execution client', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'json-rpc-'))
  const addresses = {} as Record<keyof typeof CODES, string>
  let client: ExecutionClient
  let accounts = 0
  const nextWallet = (): HDNodeWallet => root.deriveChild(accounts++)
  const rpc = <T = string>(method: string, ...params: unknown[]) =>
    jsonRpc(client.executionUrl)(method, params) as Promise<T>
  const getReceipt = (hash: string) => rpc<Receipt | null>('eth_getTransactionReceipt', hash)
  const getStatus = async (hash: string) => (await getReceipt(hash))?.status

  async function send(wallet: HDNodeWallet, request: TransactionRequest): Promise<string> {
    const fees = request.type === 0 ? {} : { maxFeePerGas: 3n * GWEI, maxPriorityFeePerGas: GWEI }
    const defaults = { chainId: CHAIN_ID, nonce: 0, to: root.address, gasLimit: 200_000, ...fees }
    return rpc('eth_sendRawTransaction', await wallet.signTransaction({ ...defaults, ...request }))
  }

  async function mine(): Promise<void> {
    const engine = new Engine(client)
    const parent = await rpc<Json>('eth_getBlockByNumber', 'latest', false)
    const head = fromHex(String(parent.hash))
    const zero = new Uint8Array(32)
    const attributes = {
      prevRandao: zero,
      feeRecipient: new Uint8Array(20),
      withdrawals: [],
      parentBeaconBlockRoot: zero,
    }
    const id = await engine.forkchoiceUpdated(
      { head, safe: head, finalized: head },
      { ...attributes, timestamp: Number(parent.timestamp) + 1 },
    )
    const { payload, requests } = await engine.getPayload(String(id))
    await engine.newPayload({
      executionPayload: payload,
      executionRequests: requests,
      blobKzgCommitments: [],
      parentRoot: zero,
    })
    await engine.forkchoiceUpdated({ head: payload.blockHash, safe: head, finalized: head })
    // The client indexes transactions shortly after it imports their block.
    for (const bytes of payload.transactions) while ((await getReceipt(keccak256(bytes))) === null) await sleep(10)
  }

  before(async () => {
    const [rpcPort = 0, enginePort = 0] = await reserveFreePorts({ host: '127.0.0.1', count: 2 })
    client = await startExecutionClient({
      dataDir,
      host: '127.0.0.1',
      rpcPort,
      enginePort,
      genesisTime: Math.floor(Date.now() / 1000) - 100,
    })
    await mine()

    const deployer = nextWallet()

    for (const [nonce, [name, code]] of Object.entries(CODES).entries()) {
      await send(deployer, { nonce, to: null, data: `0x60${toBeHex(code.length / 2).slice(2)}8060095f395ff3${code}` })
      addresses[name as keyof typeof CODES] = getCreateAddress({ from: deployer.address, nonce }).toLowerCase()
    }

    await mine()
  })

  after(async () => {
    await client?.stop()
    rmSync(dataDir, { recursive: true, force: true })
  })

  it('finds logs by every topic, by any block id, and through filters', async () => {
    const [a, b, c] = [1, 2, 3].map((value) => `0x${word(value)}`)
    const filters = [await rpc('eth_newFilter', { topics: [a, c] }), await rpc('eth_newBlockFilter')]
    const wallet = nextWallet()
    await send(wallet, { to: addresses.logger, data: `0x${word(1)}${word(2)}${word(3)}` })
    await send(wallet, { to: addresses.logger, data: `0x${word(1)}${word(3)}${word(3)}`, nonce: 1 })
    await mine()

    const { hash, number } = await rpc<Json>('eth_getBlockByNumber', 'latest', false)
    const found = async (query: object) =>
      (await rpc<Json[]>('eth_getLogs', query)).map(({ logIndex }) => Number(logIndex))
    for (const [topics, expected] of [
      [[a], [0, 1]],
      [[a, b], [0]],
      [[null, c], [1]],
      [
        [[], [b, c], c],
        [0, 1],
      ],
      [[a, null, b], []],
      [[a, null, null, null], []],
    ])
      assert.deepEqual(await found({ fromBlock: 'earliest', topics }), expected, JSON.stringify(topics))
    assert.deepEqual(await found({ blockHash: hash, address: [addresses.store, addresses.logger] }), [0, 1])
    assert.deepEqual(await found({ address: addresses.store }), [])
    assert.deepEqual(await found({ fromBlock: '0x0', toBlock: 'finalized' }), [])
    assert.deepEqual(await found({ fromBlock: 'safe' }), [0, 1])
    await assert.rejects(found({ fromBlock: number, toBlock: '0x1' }), /invalid block range/)
    await assert.rejects(found({ fromBlock: '0x0', toBlock: '0xffff' }), /beyond current head/)
    assert.deepEqual(await rpc('eth_getFilterChanges', filters[0]), await rpc('eth_getLogs', { topics: [a, c] }))
    assert.deepEqual(await rpc('eth_getFilterChanges', filters[0]), [])
    assert.deepEqual(await rpc('eth_getFilterChanges', filters[1]), [hash])
    assert.equal(await rpc('eth_uninstallFilter', filters[0]), true)
    await assert.rejects(rpc('eth_getFilterChanges', filters[0]), /filter not found/)
  })

  it('estimates gas within 4 % of the minimum: with refunds, inner calls, much calldata, and for a creation', async () => {
    for (const call of [
      { to: addresses.store, data: `0x${word(1)}` },
      { to: addresses.store, data: `0x${word(0)}` },
      { to: addresses.deep, data: `0x${word(20)}` },
      { to: addresses.store, data: `0x${word(0)}${'ff'.repeat(2_000)}` },
      { to: null, data: '0x60015f55' },
    ]) {
      const wallet = nextWallet()
      // As viem asks: with fees, a nonce and a type, and without gas.
      const fees = {
        maxFeePerGas: toQuantity(3n * GWEI),
        maxPriorityFeePerGas: toQuantity(GWEI),
        nonce: '0x0',
        type: '0x2',
      }
      const gasLimit = BigInt(await rpc('eth_estimateGas', { ...call, ...fees, from: wallet.address }, 'pending'))
      await assert.rejects(rpc('eth_call', { ...call, gas: toQuantity((gasLimit * 96n) / 100n) }))

      const hash = await send(wallet, { ...call, gasLimit })
      await mine()
      assert.equal(await getStatus(hash), '0x1')
    }

    assert.equal(
      Number(await rpc('eth_estimateGas', { from: nextWallet().address, to: root.address, value: '0x1' })),
      21_000,
    )
  })

  it('returns geth’s error and the revert data if a call or an estimate fails', async () => {
    const reason = `0x08c379a0${AbiCoder.defaultAbiCoder().encode(['string'], ['no']).slice(2)}`

    for (const method of ['eth_call', 'eth_estimateGas']) {
      await assert.rejects(rpc(method, { to: addresses.reverter, input: reason }), {
        code: 3,
        message: /execution reverted: no \("0x08c379a0/,
      })
      await assert.rejects(rpc(method, { to: addresses.reverter, data: '0x12345678' }), {
        code: 3,
        message: /execution reverted \("0x12345678"/,
      })
      await assert.rejects(rpc(method, { to: addresses.reverter }), { code: 3, message: /execution reverted/ })
      await assert.rejects(rpc(method, { from: root.address, to: addresses.store, value: '0x1' }), {
        code: -32_000,
        message: /insufficient funds/,
      })
      await assert.rejects(rpc(method, { to: addresses.endless, gas: '0x6000' }), {
        code: -32_000,
        message: /out of gas|exceeds allowance/,
      })
      await assert.rejects(rpc(method, { to: addresses.store }, '0xffff'), {
        code: -32_000,
        message: /header not found/,
      })
    }
  })

  for (const method of ['eth_call', 'eth_estimateGas']) {
    it(`${method} accepts equal \`data\` and \`input\`, as Foundry’s cast sends them`, async () => {
      const call = { to: addresses.reverter, data: '0xABCDEF12', input: '0xabcdef12' }
      await assert.rejects(rpc(method, call), { code: 3, message: /execution reverted \("0xabcdef12"/ })
    })

    it(`${method} refuses different \`data\` and \`input\`, unlike geth`, async () => {
      const call = { to: addresses.store, data: `0x${word(1)}`, input: `0x${word(2)}` }
      await assert.rejects(rpc(method, call), { code: -32_602, message: /differ/ })
    })
  }

  it('reads state at any block id, and supports a contract as sender and balance overrides', async () => {
    const { hash, number } = await rpc<Json>('eth_getBlockByNumber', 'latest', false)

    for (const block of ['pending', hash, { blockHash: hash }, { blockNumber: number }]) {
      assert.equal(await rpc('eth_getCode', addresses.store, block), `0x${CODES.store}`)
      assert.equal(await rpc('eth_getBalance', addresses.store, block), '0x0')
      assert.equal(
        await rpc('eth_call', { from: addresses.store, to: addresses.mirror }, block, {
          [addresses.store]: { balance: '0x7' },
        }),
        `0x${word(7)}`,
      )
    }

    assert.equal(await rpc('eth_call', { from: addresses.store, to: addresses.mirror }), `0x${word(0)}`)
    assert.equal(await rpc('eth_getBlockByNumber', '0xffff', false), null)
  })

  it('keeps building blocks while transactions are underpriced or have a nonce gap, and includes them later', async () => {
    const cheap = nextWallet()
    const early = nextWallet()
    const other = nextWallet()
    const underpriced = await send(cheap, { maxFeePerGas: 2n, maxPriorityFeePerGas: 1n })
    const behind = await send(cheap, { nonce: 1 })
    const beyondGap = await send(early, { nonce: 1 })
    const plain = await send(other, { type: 0, gasPrice: 2n * GWEI })
    await mine()
    assert.deepEqual(await Promise.all([underpriced, behind, beyondGap, plain].map(getStatus)), [
      undefined,
      undefined,
      undefined,
      '0x1',
    ])
    assert.equal((await rpc<Json>('eth_getTransactionByHash', underpriced)).blockNumber, null)
    assert.equal(await rpc('eth_getTransactionCount', early.address, 'pending'), '0x0')
    await assert.rejects(
      send(cheap, { maxFeePerGas: 3n, maxPriorityFeePerGas: 1n }),
      /replacement transaction underpriced/,
    )
    await Promise.all([send(cheap, {}), send(early, {})])
    await mine()
    assert.deepEqual(await Promise.all([underpriced, behind, beyondGap].map(getStatus)), [undefined, '0x1', '0x1'])
    assert.equal(await rpc('eth_getTransactionByHash', underpriced), null)
  })

  it('rejects transactions that can never be included, with geth’s messages', async () => {
    const wallet = nextWallet()
    await send(wallet, {})
    await mine()
    await send(wallet, { nonce: 1, value: parseEther('6000') })
    for (const [request, message] of [
      [{ nonce: 0, value: 1 }, /nonce too low/],
      [{ nonce: 1, value: parseEther('6000') }, /already known/],
      [{ gasLimit: 20_999 }, /intrinsic gas too low/],
      [{ gasLimit: 40_000, data: `0x${'ff'.repeat(1_000)}` }, /floor data gas/],
      [{ gasLimit: 40_000_000 }, /exceeds block gas limit/],
      [{ gasLimit: 2_000_000, data: `0x${'00'.repeat(131_000)}` }, /oversized data/],
      [{ value: parseEther('20000') }, /insufficient funds/],
      [{ value: parseEther('6000') }, /insufficient funds.*queued cost/],
      [{ maxPriorityFeePerGas: 0 }, /below minimum/],
      [{ maxFeePerGas: 10_000n * GWEI }, /exceeds the configured cap/],
      [{ chainId: 1 }, /invalid chain id/],
      [{ type: 0, gasPrice: GWEI, chainId: 0 }, /replay-protected/],
    ] as const)
      await assert.rejects(send(wallet, { nonce: 2, ...request }), { code: -32_000, message })
    await mine()
  })

  it('includes a delegation (EIP-7702), and drops the authority’s pending transaction whose nonce it used', async () => {
    const payer = nextWallet()
    const owner = nextWallet()
    await send(owner, { maxFeePerGas: 2n, maxPriorityFeePerGas: 1n })

    const authorizationList = [owner.authorizeSync({ address: addresses.logger, chainId: CHAIN_ID, nonce: 0 })]
    const hash = await send(payer, { type: 4, to: owner.address, authorizationList })
    await mine()
    assert.equal((await getReceipt(hash))?.logs[0]?.address, owner.address.toLowerCase())

    const next = await send(owner, { nonce: 1 })
    await mine()
    assert.equal(await getStatus(next), '0x1')
  })

  it('returns receipts that add up to the fees paid, and a fee history with percentiles', async () => {
    const wallet = nextWallet()
    const created = await send(wallet, { to: null, data: '0x60015f55' })
    const failed = await send(wallet, { nonce: 1, to: addresses.reverter, maxPriorityFeePerGas: 2n * GWEI })
    await mine()

    const receipts = await rpc<Receipt[]>('eth_getBlockReceipts', 'latest')
    assert.deepEqual(receipts, [await getReceipt(created), await getReceipt(failed)])
    assert.equal(receipts[0]?.contractAddress, getCreateAddress({ from: wallet.address, nonce: 0 }).toLowerCase())
    assert.equal(receipts[1]?.status, '0x0')

    const paid = receipts.reduce(
      (sum, { gasUsed = 0, effectiveGasPrice = 0 }) => sum + BigInt(gasUsed) * BigInt(effectiveGasPrice),
      0n,
    )
    assert.equal(BigInt(await rpc('eth_getBalance', wallet.address, 'latest')), parseEther('10000') - paid)
    assert.equal((await rpc<Json>('eth_getTransactionByHash', failed)).gasPrice, receipts[1]?.effectiveGasPrice)

    const history = await rpc<{ readonly oldestBlock: string; readonly reward: string[][] }>(
      'eth_feeHistory',
      '0x100',
      'latest',
      [10.5, 99],
    )
    assert.equal(history.oldestBlock, '0x0')
    assert.deepEqual(history.reward.at(-1)?.map(BigInt), [GWEI, 2n * GWEI])
    assert.ok(BigInt(await rpc('eth_gasPrice')) > BigInt(await rpc('eth_maxPriorityFeePerGas')))
  })
})
