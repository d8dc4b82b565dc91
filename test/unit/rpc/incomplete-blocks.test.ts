// What a wallet leaves out of its answers must never pass for proof that a transaction is not in the chain.
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { toBeHex, toQuantity, ZeroHash } from 'ethers'
import { findCreations } from '#client/deployment/creations.ts'
import { type SentCall, waitForOutcome } from '#rpc/inclusion.ts'
import { createWalletTransport, NodeProvider } from '#rpc/provider.ts'

const account = toBeHex(0xa, 20)
const call = { to: toBeHex(0xb, 20), data: '0x1234', value: 1n }
const signature = { r: toBeHex(1, 32), s: toBeHex(1, 32), v: 27 }
const ORIGINAL = { ...call, ...signature, hash: toBeHex(1, 32), from: account, nonce: 0, gas: 1, type: 0 }
const SPED_UP = { ...ORIGINAL, hash: toBeHex(2, 32) }
const CANCELLATION = { ...SPED_UP, to: account, data: '0x', value: 0n }
const RECEIPT = { ...SPED_UP, blockHash: ZeroHash, blockNumber: 1, index: 0, gasUsed: 1, cumulativeGasUsed: 1 }
const HEADER = { number: 1, timestamp: 1, hash: ZeroHash, parentHash: ZeroHash, difficulty: 0, extraData: '0x' }

const INCOMPLETE_BLOCKS = {
  'no list of transactions': {},
  'null for its transactions': { transactions: null },
  'an empty list despite used gas': { transactions: [] },
  'only hashes': { transactions: [SPED_UP.hash] },
}
const MISSING_LOGS = {
  refused: () => Promise.reject({ code: -32_602, message: 'invalid request method' }),
  empty: async () => [],
}

/** Returns a wallet's provider. Its latest block has these fields, and has used the nonce of `ORIGINAL`. */
function createProvider(block: object, getLogs: () => unknown = MISSING_LOGS.empty, original = ORIGINAL): NodeProvider {
  const answers: Record<string, (first: unknown) => unknown> = {
    eth_blockNumber: () => toQuantity(HEADER.number),
    eth_getBlockByNumber: () => ({ ...HEADER, gasLimit: 1, gasUsed: 1, ...block }),
    eth_getLogs: getLogs,
    eth_getTransactionCount: () => '0x1',
    eth_getTransactionByHash: (hash) => (hash === ORIGINAL.hash ? original : null),
    eth_getTransactionReceipt: (hash) =>
      hash === SPED_UP.hash ? { ...RECEIPT, gasPrice: 1, status: 1, logs: [] } : null,
  }
  const transport = createWalletTransport({
    request: async ({ method, params }) => (answers[method] ?? assert.fail(method))(Object(params)[0]),
  })
  return new NodeProvider(transport, 1)
}

/** Returns the call's outcome, or "unknown" as soon as the user would be told to check the wallet. */
function follow(provider: NodeProvider, answer: Partial<SentCall> = { hash: ORIGINAL.hash }): Promise<unknown> {
  const stop = new AbortController()
  const onUncertain = () => stop.abort('unknown')
  const sent = { account, call, before: { block: 0, nonce: 0 }, onUncertain, ...answer }
  return waitForOutcome(provider, sent, stop.signal).then(
    ({ outcome }) => outcome,
    () => stop.signal.reason,
  )
}

describe('a wallet with incomplete answers', { concurrency: true }, () => {
  const search = { addresses: [call.to], fromBlock: 1 }

  for (const [shape, block] of Object.entries(INCOMPLETE_BLOCKS)) {
    it(`serves the header of a block with ${shape}`, async () => {
      assert.equal((await createProvider(block).getBlock('latest'))?.number, 1)
    })

    it(`cannot be searched for a deployment in a block with ${shape}`, () =>
      assert.rejects(findCreations(createProvider(block), search), { code: 'HISTORY_PRUNED' }))

    for (const [kind, getLogs] of Object.entries(MISSING_LOGS)) {
      it(`leaves a sped-up call open, with ${kind} logs and a block with ${shape}`, async () => {
        assert.equal(await follow(createProvider(block, getLogs)), 'unknown')
      })
    }

    it(`leaves a dropped batch open if the account has sent something in a block with ${shape}`, async () => {
      assert.equal(await follow(createProvider(block), { getWalletOutcome: async () => 'replaced' }), 'unknown')
    })
  }

  it('can be searched for a deployment in a block that is really empty', async () => {
    assert.equal((await findCreations(createProvider({ transactions: [], gasUsed: 0 }), search)).size, 0)
  })

  for (const [kind, getLogs] of Object.entries(MISSING_LOGS)) {
    it(`shows a sped-up call as done, with ${kind} logs and whole blocks`, async () => {
      assert.equal(await follow(createProvider({ transactions: [SPED_UP] }, getLogs)), 'done')
    })

    it(`shows a cancelled call as replaced, with ${kind} logs and whole blocks`, async () => {
      assert.equal(await follow(createProvider({ transactions: [CANCELLATION] }, getLogs)), 'replaced')
    })
  }

  it('does not take the nonce of a relayer’s transaction for the account’s', async () => {
    const relayed = { ...ORIGINAL, from: toBeHex(0xc, 20) }
    assert.equal(await follow(createProvider({ transactions: [CANCELLATION] }, MISSING_LOGS.empty, relayed)), 'unknown')
  })
})

describe('a wallet’s report of a failure', { concurrency: true }, () => {
  for (const reported of ['failed', 'replaced'] as const) {
    const answer = { getWalletOutcome: async () => reported }

    it(`is overruled by the chain: ${reported}`, async () => {
      assert.equal(await follow(createProvider({ transactions: [SPED_UP] }), answer), 'done')
    })

    it(`leaves the call open if the chain does not show it: ${reported}`, async () => {
      assert.equal(await follow(createProvider({ transactions: [CANCELLATION] }), answer), 'unknown')
    })
  }
})
