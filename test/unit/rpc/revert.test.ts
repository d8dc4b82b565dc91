import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { explainRefusal } from '#client/messages/refusals.ts'
import { ignorePruned } from '#ethereum/execution/rpc.ts'
import { describeHttpStatus } from '#rpc/http-status.ts'
import { NodeProvider } from '#rpc/provider.ts'
import { isDelegationLimit, isMissingData, isTransient, toRefusedError } from '#rpc/revert.ts'

const refuse = (code: number, message: string) => toRefusedError('eth_call', { code, message })

describe('the words of execution clients', () => {
  const busy = [
    refuse(-32_005, 'Too many requests'),
    refuse(-32_603, 'request timed out'),
    refuse(-32_005, 'limit exceeded'),
    refuse(429, 'Your app has exceeded its compute units per second capacity'),
    refuse(-32_009, 'Server is busy'),
    refuse(-32_000, 'server overloaded, retry later'),
    refuse(-32_000, 'context deadline exceeded'),
    refuse(-32_603, 'Too many concurrent requests'),
    refuse(-32_603, 'service temporarily unavailable'),
  ]

  it('never mean "pruned" if the client is busy', () => {
    for (const error of busy) {
      assert.equal(isMissingData(error), false, error.message)
      assert.equal(isTransient(error), true, error.message)
      assert.throws(() => ignorePruned(error))
    }

    assert.ok([refuse(4444, 'pruned history unavailable'), refuse(-32_000, 'missing trie node')].every(isMissingData))
    assert.equal(isMissingData(refuse(3, 'execution reverted')), false)
  })

  it('are no outage if Besu or Nethermind names a limit that no retry cures', () => {
    for (const message of ['Transaction gas limit cap exceeded', 'Too many logs requested'])
      assert.equal(isTransient(refuse(-32_005, message)), false, message)
  })

  it('are understood if Nethermind limits a delegated account, or Besu misses ETH', async () => {
    assert.ok(isDelegationLimit(refuse(-32_000, 'delegation nonce gap')))

    const provider = new NodeProvider(
      { request: () => Promise.reject(refuse(-32_004, 'Upfront cost exceeds account balance')) },
      1,
    )
    assert.match(
      String(await provider.send('eth_sendRawTransaction', ['0x']).catch(explainRefusal)),
      /does not have enough ETH/,
    )
  })

  it('reveal the Engine API, by its port or by its demand for a token', () => {
    assert.match(describeHttpStatus('http://node:8551', 401, ''), /the Engine API.*8545/)
    assert.match(describeHttpStatus('http://node:9000', 403, 'missing token'), /the Engine API/)
    assert.doesNotMatch(describeHttpStatus('https://hosted.example', 401, 'invalid project id'), /Engine/)
  })
})
