import assert from 'node:assert/strict'
import { after, before, describe, it } from 'node:test'
import type { JsonRpcProvider } from 'ethers'
import { isRevert } from '#client/rpc/revert.ts'
import type { Hex } from '#common/ids.ts'
import { connectProvider } from '#ethereum/execution/provider.ts'
import { toAddress } from '#ethereum/spec/parse.ts'
import { RpcRefusal, rpcServer } from '#test/support/adapters/json-rpc.ts'
import { readDeployment } from '#upkeep/contracts/deployment.ts'
import { INTERFACES } from '#upkeep/contracts/interfaces.ts'
import { explain } from '#upkeep/contracts/revert.ts'

const to = toAddress(`0x${'ab'.repeat(20)}`)
const UNKNOWN = INTERFACES.producers.encodeErrorResult('UnknownProducer', [9])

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
<<<<<<< HEAD:test/unit/ethereum/execution/format-error.test.ts
    const reverts: readonly (readonly [refusal: RpcRefusal, said: string])[] = [
      [new RpcRefusal(3, 'execution reverted', UNKNOWN), 'There is no producer 9.'],
=======
    const reverts: readonly (readonly [refusal: RpcRefusal, message: string])[] = [
      [new RpcRefusal(3, 'execution reverted', UNKNOWN), 'the contract refused: there is no producer 9'],
>>>>>>> dialect2:test/unit/upkeep/contracts/revert.test.ts
      [new RpcRefusal(3, 'execution failed'), 'the contract refused, without a reason'],
      [new RpcRefusal(-32000, 'execution reverted'), 'the contract refused, without a reason'],
      [
        new RpcRefusal(-32015, 'VM execution error.', `Reverted ${UNKNOWN}`),
        'There is no producer 9.',
      ],
    ]
    for (const [by, message] of reverts) {
      const error = await refused(by)
      assert.deepEqual([isRevert(error), explain(error)], [true, message])
    }
  })

  it('do not take a client’s own failure for a revert, and pass its message on', async () => {
    for (const [code, message] of [
      [-32000, 'execution aborted (timeout = 5s)'],
      [-32005, 'daily request count exceeded'],
      [-32000, 'missing trie node 12ab (path )'],
    ] as const) {
      const error = await refused(new RpcRefusal(code, message))
      assert.deepEqual([isRevert(error), explain(error)], [false, `the execution client refused: ${message}`])
      const call = async (): Promise<Hex> => (await provider.call({ to })) as Hex
      await assert.rejects(readDeployment(call, to), { code: 'REFUSED' })
    }
  })

  it('print only the first line of any other error', () => {
    assert.equal(formatError(new Error('first\nsecond')), 'first')
  })

  it('report the first failed address if a host name has several', () => {
    const reasons = ['::1:8545', '127.0.0.1:8545'].map((address) => new Error(`connect ECONNREFUSED ${address}`))
    assert.equal(explain(new AggregateError(reasons)), 'connect ECONNREFUSED ::1:8545')
  })
})
