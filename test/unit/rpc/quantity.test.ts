import assert from 'node:assert/strict'
import { test } from 'node:test'
import { toAddress } from '#common/parse.ts'
import { createContracts } from '#contracts/contracts.ts'
import { connectProvider } from '#ethereum/execution/provider.ts'
import { ChainRpc } from '#ethereum/execution/rpc.ts'
import { suggestFees } from '#ethereum/transactions/fees.ts'
import { parseQuantity, parseSafeQuantity } from '#rpc/quantity.ts'
import { rpcServer } from '#test/support/adapters/json-rpc.ts'
import { partialMock } from '#test/support/mock.ts'

const MALFORMED_QUANTITIES = [null, '0x', '', 5, '5', '0xzz', {}, `0x${'f'.repeat(65)}`]
const operator = toAddress(`0x${'11'.repeat(20)}`)

test('parseQuantity throws MALFORMED, with the method’s name, for anything but a hex number', () => {
  for (const malformed of MALFORMED_QUANTITIES)
    assert.throws(() => parseQuantity('eth_getBalance', malformed), {
      code: 'MALFORMED',
      message: /eth_getBalance/,
    })
  assert.equal(parseQuantity('eth_getBalance', '0x0de0b6b3a7640000'), 10n ** 18n)
  assert.throws(() => parseSafeQuantity('block number', '0x20000000000000'), { code: 'MALFORMED' })
})

test('an operator’s reads throw MALFORMED for any malformed quantity', async (t) => {
  let answer: unknown
  const genesis = {
    number: '0x0',
    hash: `0x${'aa'.repeat(32)}`,
    parentHash: `0x${'00'.repeat(32)}`,
    timestamp: '0x0',
    gasLimit: '0x1',
  }
  const respond = (): unknown => answer
  const server = rpcServer({
    eth_chainId: () => '0x1',
    eth_getBlockByNumber: () => genesis,
    eth_getBalance: respond,
    eth_maxPriorityFeePerGas: respond,
  })
  await server.start()
  t.after(() => server.stop())

  const rpc = await ChainRpc.connect({ url: server.url })
  const contracts = createContracts({ rpc, deployment: {} as never, sender: {} as never })

  for (answer of MALFORMED_QUANTITIES) {
    await assert.rejects(contracts.getBalance(operator), { code: 'MALFORMED' })
    await assert.rejects(suggestFees(rpc, partialMock({ baseFeePerGas: 1n })), { code: 'MALFORMED' })
  }
})

test('a user’s provider names the method and the malformed quantity', async () => {
  const client = rpcServer({
    eth_chainId: () => '0x1',
    eth_getBalance: () => null,
    eth_getTransactionCount: () => '0x',
  })
  await client.start()

  const provider = await connectProvider(client.url)
  const address = `0x${'11'.repeat(20)}`
  await assert.rejects(provider.getBalance(address), {
    code: 'MALFORMED',
    message: /eth_getBalance.*null/,
  })
  await assert.rejects(provider.getTransactionCount(address), {
    code: 'MALFORMED',
    message: /eth_getTransactionCount.*"0x"/,
  })
  provider.destroy()
  await client.stop()
})
