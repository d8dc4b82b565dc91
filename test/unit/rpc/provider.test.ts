import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { toBeHex, zeroPadValue } from 'ethers'
import { getInterface } from '#client/abi/contracts.ts'
import { explainError } from '#client/messages/refusals.ts'
import { openNetwork } from '#client/network.ts'
import { getLogsPaged } from '#rpc/logs.ts'
import { createWalletTransport, NodeProvider, withTimeout } from '#rpc/provider.ts'

const to = `0x${'ab'.repeat(20)}`
const TOO_SMALL = getInterface('stakingPool').encodeErrorResult('DepositTooSmall', [10n ** 16n, 1n])
const TRANSIENT_ERRORS = [
  { code: -32_000, message: 'header not found' },
  { code: -32_602, message: 'block range extends beyond current head block' },
  { code: -32_005, message: 'limit exceeded' },
]

/** Returns a provider for a wallet whose node answers by a function. What it throws is the node's error. */
const createProvider = (answer: (params: never[]) => unknown): NodeProvider =>
  new NodeProvider(createWalletTransport({ request: async ({ params }) => answer(params as never[]) }), 1)

describe('NodeProvider', { concurrency: true }, () => {
  for (const transient of TRANSIENT_ERRORS) {
    it(`retries after "${transient.message}"`, async () => {
      let requests = 0
      assert.equal(
        await createProvider(() => (++requests < 3 ? Promise.reject(transient) : '0x01')).call({ to }),
        '0x01',
      )
    })

    it(`takes "${transient.message}" neither for a revert nor for a missing network`, async () => {
      const provider = createProvider(() => Promise.reject(transient))

      for (const message of await Promise.all([
        provider.call({ to }).catch(explainError),
        openNetwork(provider, to).catch(explainError),
      ])) {
        assert.match(String(message), /^Cannot reach Ethereum/)
      }
    })
  }

  it('gives up on a wallet that never answers, if its transport has a timeout', async () => {
    const silent = createWalletTransport({ request: () => new Promise(() => {}) })
    await assert.rejects(new NodeProvider(withTimeout(silent, 1), 1).call({ to }), { code: 'TIMEOUT' })
  })

  it('blames the node for null in place of bytes or logs', async () => {
    const provider = createProvider(() => null)

    await assert.rejects(provider.call({ to }), { code: 'MALFORMED' })
    await assert.rejects(provider.getCode(to), { code: 'MALFORMED' })
    await assert.rejects(provider.getLogs({ address: to }), { code: 'MALFORMED' })
  })

  it('throws a revert without a retry, also if a wallet has wrapped it', async () => {
    const revert = { code: 3, message: 'execution reverted', data: TOO_SMALL }

    for (const error of [revert, { code: -32_603, message: 'Internal JSON-RPC error.', data: revert }]) {
      let requests = 0
      const provider = createProvider(() => {
        requests++
        throw error
      })
      assert.equal(await provider.call({ to }).catch(explainError), 'The minimum deposit is 0.01 ETH.')
      assert.equal(requests, 1)
    }
  })

  it('lets getLogsPaged read a year of logs from a node that allows 5,000 blocks per request', async () => {
    const hash = zeroPadValue('0x01', 32)
    const blocks = [7, 5_006, 1_000_000, 2_600_000]
    let requests = 0
    const provider = createProvider(([filter]) => {
      const { fromBlock, toBlock } = Object(filter)
      requests++

      const from = Number(fromBlock)
      const last = Number(toBlock)
      if (last - from >= 5_000) throw { code: -32_005, message: 'block range is too wide' }

      const log = {
        address: to,
        blockHash: hash,
        transactionHash: hash,
        data: '0x',
        topics: [],
        logIndex: '0x0',
        transactionIndex: '0x0',
      }
      return blocks
        .filter((block) => from <= block && block <= last)
        .map((block) => ({ ...log, blockNumber: toBeHex(block) }))
    })
    const logs = await getLogsPaged(provider, { address: to }, { from: 7, to: 2_600_000 })
    assert.deepEqual(
      logs.map(({ blockNumber }) => blockNumber),
      blocks,
    )
    assert.ok(requests < 620, `${requests} requests`)
  })
})
