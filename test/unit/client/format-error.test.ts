import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import type { JsonRpcProvider } from 'ethers'
import { getInterface } from '#client/abi/contracts.ts'
import { readDeployment } from '#client/deployment/deployment.ts'
import { formatError } from '#client/messages/format-error.ts'
import type { Hex } from '#common/ids.ts'
import { toAddress } from '#common/parse.ts'
import { connectProvider } from '#ethereum/execution/provider.ts'
import { isRevert } from '#rpc/revert.ts'
import { RpcRefusal, rpcServer } from '#test/support/adapters/json-rpc.ts'

const to = toAddress(`0x${'ab'.repeat(20)}`)
const UNKNOWN = getInterface('producers').encodeErrorResult('UnknownProducer', [9])

/** Connects to a new execution client that refuses every call. */
async function connectRefusingClient(t: TestContext, refusal: RpcRefusal): Promise<JsonRpcProvider> {
  const client = rpcServer({ eth_chainId: () => '0x1', eth_call: () => refusal })
  await client.start()
  t.after(() => client.stop())

  const provider = await connectProvider(client.url)
  t.after(() => provider.destroy())
  return provider
}

const catchCallError = (provider: JsonRpcProvider): Promise<unknown> =>
  provider.call({ to }).then(
    () => assert.fail('it was answered'),
    (error: unknown) => error,
  )

// The provider retries a client's own failure for three seconds, so the cases wait together.
describe('isRevert and formatError', { concurrency: true }, () => {
  it('recognize a revert in each client’s format', async (t) => {
    const reverts: readonly (readonly [refusal: RpcRefusal, message: string])[] = [
      [new RpcRefusal(3, 'execution reverted', UNKNOWN), 'There is no producer 9.'],
      [new RpcRefusal(3, 'execution failed'), 'the contract reverted without a reason'],
      [new RpcRefusal(-32000, 'execution reverted'), 'the contract reverted without a reason'],
      [new RpcRefusal(-32015, 'VM execution error.', `Reverted ${UNKNOWN}`), 'There is no producer 9.'],
    ]

    for (const [by, message] of reverts) {
      const error = await catchCallError(await connectRefusingClient(t, by))
      assert.equal(isRevert(error), true)
      assert.deepEqual(formatError(error), message)
    }
  })

  for (const [code, message] of [
    [-32000, 'execution aborted (timeout = 5s)'],
    [-32005, 'daily request count exceeded'],
    [-32000, 'missing trie node 12ab (path )'],
  ] as const) {
    it(`do not take "${message}" for a revert, and pass it on`, async (t) => {
      const provider = await connectRefusingClient(t, new RpcRefusal(code, message))
      const call = async (): Promise<Hex> => (await provider.call({ to })) as Hex

      const [error] = await Promise.all([
        catchCallError(provider),
        assert.rejects(readDeployment(call, to), { code: 'REFUSED' }),
      ])

      assert.equal(isRevert(error), false)
      assert.equal(formatError(error), `the execution client refused: ${message}`)
    })
  }

  it('print only the first line of any other error', () => {
    assert.equal(formatError(new Error('first\nsecond')), 'first')
  })

  it('report the first failed address if a host name has several', () => {
    const reasons = ['::1:8545', '127.0.0.1:8545'].map((address) => new Error(`connect ECONNREFUSED ${address}`))
    assert.equal(formatError(new AggregateError(reasons)), 'connect ECONNREFUSED ::1:8545')
  })
})
