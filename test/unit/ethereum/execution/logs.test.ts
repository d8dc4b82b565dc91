import assert from 'node:assert/strict'
import { mock, test } from 'node:test'
import { toAddress, toRoot } from '#common/parse.ts'
import { LOGS_PER_SLICE, parseLogs } from '#ethereum/execution/blocks.ts'
import { LogRangeReader, readBlockLogs } from '#ethereum/execution/logs.ts'
import { ChainRpc, type Rpc } from '#ethereum/execution/rpc.ts'
import { RateLimiter } from '#rpc/rate-limiter.ts'
import { sendJson, TestServer } from '#test/support/adapters/http.ts'
import { partialMock } from '#test/support/mock.ts'

/** Finalized blocks, with one event each. */
const BLOCKS = 400
const MAX_BLOCKS = 10
/** Requests of which one comes too fast. */
const REFUSED_OF = 20

const word = (n: number) => toRoot(`0x${n.toString(16).padStart(64, '0')}`)
const hex = (n: number): string => `0x${n.toString(16)}`
const contract = toAddress(`0x${'aa'.repeat(20)}`)
const block = (n: number) => ({
  number: hex(n),
  hash: word(n + 1),
  parentHash: word(n),
  timestamp: hex(n + 1),
  gasLimit: '0x1',
})
const createLog = (n: number) => ({
  address: contract,
  topics: [word(7)],
  data: '0x',
  blockNumber: hex(n),
  blockHash: word(n + 1),
  blockTimestamp: hex(n + 1),
  logIndex: '0x0',
  transactionHash: word(n),
  transactionIndex: '0x0',
})

type Filter = { readonly fromBlock: string; readonly toBlock: string }

test('LogRangeReader reads all logs from a client that limits request rate and block range', async (t) => {
  let requestCount = 0
  const server = new TestServer((_, response, body) => {
    const { id, method, params } = JSON.parse(body) as {
      readonly id: number
      readonly method: string
      readonly params: readonly unknown[]
    }
    if (++requestCount % REFUSED_OF === 0)
      return sendJson(response, { jsonrpc: '2.0', id, error: { code: -32005, message: 'rate exceeded' } }, 429)
    if (method === 'eth_chainId') return sendJson(response, { jsonrpc: '2.0', id, result: '0x1' })

    if (method !== 'eth_getLogs') {
      const number = params[0] === 'latest' ? BLOCKS : Number(params[0])
      return sendJson(response, { jsonrpc: '2.0', id, result: block(number) })
    }

    const [from, to] = [(params[0] as Filter).fromBlock, (params[0] as Filter).toBlock].map(Number) as [number, number]
    const blocks = to - from + 1
    const tooMany = { code: -32600, message: `up to a ${MAX_BLOCKS} block range` }
    if (blocks > MAX_BLOCKS) return sendJson(response, { jsonrpc: '2.0', id, error: tooMany }, 400)
    sendJson(response, { jsonrpc: '2.0', id, result: Array.from({ length: blocks }, (__, at) => createLog(from + at)) })
  })
  await server.start()
  t.after(() => server.stop())

  const rpc = await ChainRpc.connect({ url: server.url })
  const logs = await new LogRangeReader(rpc).read({ addresses: [contract], topics: [word(7)], from: 1, to: BLOCKS })
  assert.deepEqual(
    logs.map(({ blockNumber }) => blockNumber),
    Array.from({ length: BLOCKS }, (_, at) => at + 1),
  )
  assert.ok(requestCount > 2 * REFUSED_OF, `${requestCount} requests`)
})

test('readBlockLogs retries only for a head whose bloom indicates missing events', async () => {
  let requestCount = 0
  const rpc = partialMock<Rpc>({ request: async () => (++requestCount < 3 ? [] : [createLog(1)]) })
  const wanted = new Map([[contract, [word(7)]]])
  const full = { hash: word(1), logsBloom: `0x${'ff'.repeat(256)}` } as const
  assert.equal((await readBlockLogs(rpc, { wanted, block: full, isHead: false })).length, 0)
  assert.equal(requestCount, 1)
  assert.equal((await readBlockLogs(rpc, { wanted, block: full, isHead: true })).length, 1)
  assert.equal(requestCount, 3)
})

test('readBlockLogs reads a head with a full bloom twice if it has no events, and once if it has some', async () => {
  const quietContract = `0x${'77'.repeat(20)}` as typeof contract
  const wanted = new Map([contract, quietContract].map((address) => [address, [word(7)]]))
  const block = { hash: word(1), logsBloom: `0x${'ff'.repeat(256)}` } as const

  const countReads = async (logs: readonly unknown[]): Promise<number> => {
    const request = mock.fn(async () => logs)
    await readBlockLogs(partialMock<Rpc>({ request }), { wanted, block, isHead: true })
    return request.mock.callCount()
  }

  assert.equal(await countReads([]), 2)
  assert.equal(await countReads([createLog(1)]), 1)
})

test('RateLimiter spaces requests after the server has rate-limited one', async () => {
  const limiter = new RateLimiter()
  const startedAt = performance.now()
  for (const _ of Array.from({ length: 5 })) await limiter.waitForTurn()

  const sentAt = await limiter.waitForTurn()
  limiter.slowDown(sentAt, 100)
  limiter.slowDown(sentAt, 0)

  const turns = await Promise.all(Array.from({ length: 5 }, () => limiter.waitForTurn()))
  // The clock of timers stands still while JavaScript runs, so a timer can fire some milliseconds early.
  assert.ok((turns[0] ?? 0) - startedAt >= 90, 'as long as the server asked for')
  // A busy machine delays the first turn too, so the last is measured from the beginning.
  assert.ok((turns[4] ?? 0) - startedAt >= 100 + 4 * 20 - 20, `${turns}`)
})

test('parseLogs yields to the event loop while it parses thousands of logs', async () => {
  const logs = Array.from({ length: 5_000 }, () => createLog(1))
  let turns = 0

  const count = (): void => {
    turns++
    watching = setImmediate(count)
  }

  let watching = setImmediate(count)
  assert.equal((await parseLogs(logs)).length, logs.length)

  clearImmediate(watching)
  assert.ok(turns >= Math.floor(logs.length / LOGS_PER_SLICE), `${turns} turns`)
})
