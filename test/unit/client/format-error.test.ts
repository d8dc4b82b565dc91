import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import type { JsonRpcProvider } from 'ethers'
import { getInterface } from '#client/contracts.ts'
import { readDeployment } from '#client/deployment.ts'
import { formatError } from '#client/format-error.ts'
import type { Hex } from '#common/ids.ts'
import { toAddress } from '#common/parse.ts'
import { connectProvider } from '#ethereum/execution/provider.ts'
import { isRevert } from '#rpc/revert.ts'
import { RpcRefusal, rpcServer } from '#test/support/adapters/json-rpc.ts'

const to = toAddress(`0x${'ab'.repeat(20)}`)
const UNKNOWN = getInterface('producers').encodeErrorResult('UnknownProducer', [9])

describe('isRevert and formatError', () => {
  let refusal: RpcRefusal
  const client = rpcServer({ eth_chainId: () => '0x1', eth_call: () => refusal })
  let provider: JsonRpcProvider

  const refused = async (by: RpcRefusal): Promise<unknown> => {
    refusal = by
    return provider.call({ to }).then(
      () => assert.fail('it was answered'),
      (error: unknown) => error,
    )
  }

  before(async () => {
    await client.start()
    provider = await connectProvider(client.url)
  })
  after(() => {
    provider.destroy()
    return client.stop()
  })

  it('recognize a revert in each client’s format', async () => {
    const reverts: readonly (readonly [refusal: RpcRefusal, message: string])[] = [
      [new RpcRefusal(3, 'execution reverted', UNKNOWN), 'There is no producer 9.'],
      [new RpcRefusal(3, 'execution failed'), 'the contract reverted without a reason'],
      [new RpcRefusal(-32000, 'execution reverted'), 'the contract reverted without a reason'],
      [new RpcRefusal(-32015, 'VM execution error.', `Reverted ${UNKNOWN}`), 'There is no producer 9.'],
    ]

    for (const [by, message] of reverts) {
      const error = await refused(by)
      assert.equal(isRevert(error), true)
      assert.deepEqual(formatError(error), message)
    }
  })

  it('do not take a client’s own failure for a revert, and pass its message on', async () => {
    for (const [code, message] of [
      [-32000, 'execution aborted (timeout = 5s)'],
      [-32005, 'daily request count exceeded'],
      [-32000, 'missing trie node 12ab (path )'],
    ] as const) {
      const error = await refused(new RpcRefusal(code, message))
      assert.equal(isRevert(error), false)
      assert.equal(formatError(error), `the execution client refused: ${message}`)

      const call = async (): Promise<Hex> => (await provider.call({ to })) as Hex
      await assert.rejects(readDeployment(call, to), { code: 'REFUSED' })
    }
  })

  it('print only the first line of any other error', () => {
    assert.equal(formatError(new Error('first\nsecond')), 'first')
  })

  it('report the first failed address if a host name has several', () => {
    const reasons = ['::1:8545', '127.0.0.1:8545'].map((address) => new Error(`connect ECONNREFUSED ${address}`))
    assert.equal(formatError(new AggregateError(reasons)), 'connect ECONNREFUSED ::1:8545')
  })
})
