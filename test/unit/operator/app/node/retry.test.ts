import assert from 'node:assert/strict'
import { test } from 'node:test'
import { toAddress } from '#common/parse.ts'
import type { ChainSpec } from '#ethereum/ports/beacon.ts'
import { connectExecution } from '#operator/app/node/execution.ts'
import { waitFor } from '#operator/app/node/retry.ts'
import type { StatusReporter } from '#operator/app/status-reporter.ts'
import { rpcServer } from '#test/support/adapters/json-rpc.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { partialMock } from '#test/support/mock.ts'
import { memoryStore } from '#test/support/operator/pay.ts'

const genesis = {
  number: '0x0',
  hash: `0x${'aa'.repeat(32)}`,
  parentHash: `0x${'00'.repeat(32)}`,
  timestamp: '0x0',
  gasLimit: '0x1',
}
const registry = toAddress(`0x${'11'.repeat(20)}`)

test('waitFor retries after malformed responses, and throws only for a definite error from the right server', async (t) => {
  // A proxy first, then a client with nothing at the registry's address.
  const answers: Record<string, unknown[]> = {
    eth_chainId: ['0x', null, '0x1'],
    eth_getBlockByNumber: [genesis, genesis, null, genesis],
    // The registry is read with two calls at once.
    eth_call: [null, null, {}, {}, '0x'],
    eth_syncing: [false],
  }

  const next = (method: string) => (): unknown => {
    const left = answers[method] ?? []
    return left.length > 1 ? left.shift() : left[0]
  }

  const server = rpcServer(Object.fromEntries(Object.keys(answers).map((method) => [method, next(method)])))
  await server.start()
  t.after(() => server.stop())

  const { signal } = new AbortController()
  const states: string[] = []
  const reporter = partialMock<StatusReporter>({ enter: (state: string) => void states.push(state) })
  const spec = partialMock<ChainSpec>({ depositChainId: 1n })
  const connect = () =>
    connectExecution({ urls: [server.url], registry, spec, store: memoryStore(), log: recordingLog() }, signal)
  await assert.rejects(waitFor({ what: 'the execution client', reporter, log: recordingLog() }, connect, signal), {
    code: 'NOT_A_REGISTRY',
  })
  assert.equal(states.filter((state) => state.includes('from the execution client, got')).length, 4)
})
