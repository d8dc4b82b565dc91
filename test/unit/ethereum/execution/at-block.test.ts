import assert from 'node:assert/strict'
import { after, before, beforeEach, describe, it } from 'node:test'
import { toAddress, toRoot } from '#common/parse.ts'
import { requestAtBlock } from '#ethereum/execution/at-block.ts'
import { ChainRpc } from '#ethereum/execution/rpc.ts'
import { sendJson, TestServer } from '#test/support/adapters/http.ts'

const root = (byte: string) => toRoot(`0x${byte.repeat(32)}`)
const ACCOUNT = toAddress(`0x${'11'.repeat(20)}`)
const OURS = root('aa')
const OTHER = root('bb')
const BALANCES: Readonly<Record<string, string>> = { [OURS]: '0x5', [OTHER]: '0x7' }
const block = (hash: string) => ({
  number: '0x9',
  hash,
  parentHash: root('00'),
  timestamp: '0x64',
  gasLimit: '0x1',
  baseFeePerGas: '0x7',
})

describe('requestAtBlock', () => {
  let knowsHashes = true
  /** Hash of block 9, as the client's chain has it from one request to the next; the last one stays. */
  let canonical: string[] = [OURS]
  let requests: string[] = []
  const server = new TestServer((_, response, body) => {
    const { id, method, params } = JSON.parse(body)
    const reply = (result: unknown): void => sendJson(response, { jsonrpc: '2.0', id, result })
    const refuse = (code: number, message: string): void =>
      sendJson(response, { jsonrpc: '2.0', id, error: { code, message } })
    if (method === 'eth_chainId') return reply('0x1')
    if (method === 'eth_getBlockByNumber')
      return reply(
        block(params[0] === '0x0' ? OURS : ((canonical.length > 1 ? canonical.shift() : canonical[0]) ?? OURS)),
      )

    const [, at] = params as [string, string | { blockHash: string }]
    requests.push(typeof at === 'string' ? at : 'hash')
    if (typeof at === 'string') return reply(BALANCES[canonical[0] ?? OURS])
    if (!knowsHashes) return refuse(-32602, 'invalid argument 1: argument must be a string')
    return at.blockHash in BALANCES ? reply(BALANCES[at.blockHash]) : refuse(-32001, 'header not found')
  })
  let rpc: ChainRpc
  before(async () => {
    await server.start()
    rpc = await ChainRpc.connect({ url: server.url })
  })
  beforeEach(() => {
    requests = []
    canonical = [OURS]
    knowsHashes = true
  })
  after(() => server.stop())

  const balance = (hash: string) =>
    requestAtBlock(rpc, { number: 9, hash: toRoot(hash) }, (at) => rpc.request('eth_getBalance', [ACCOUNT, at]))

  it('requests by hash (EIP-1898), whichever block is canonical at that number', async () => {
    canonical = [OTHER]
    assert.equal(await balance(OURS), '0x5')
    assert.deepEqual(requests, ['hash'])
  })

  it('falls back to the number if the client rejects hashes and the block is canonical', async () => {
    knowsHashes = false
    assert.equal(await balance(OURS), '0x5')
    assert.deepEqual(requests, ['hash', '0x9'])
  })

  it('throws BEHIND if the client is on another branch before or after the request', async () => {
    knowsHashes = false
    canonical = [OTHER]
    await assert.rejects(balance(OURS), {
      code: 'BEHIND',
      message: /block 9 .*0xbb.*0xaa/,
    })
    assert.deepEqual(requests, ['hash'])

    canonical = [OURS, OTHER]
    await assert.rejects(balance(OURS), { code: 'BEHIND' })
  })

  it('throws BEHIND if the client does not have the block', async () => {
    await assert.rejects(balance(root('cc')), { code: 'BEHIND' })
  })
})
