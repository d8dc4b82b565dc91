import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it, type TestContext } from 'node:test'
import { Wallet } from 'ethers'
import type { Deployment } from '#client/deployment/deployment.ts'
import { toAddress } from '#common/parse.ts'
import { ChainRpc } from '#ethereum/execution/rpc.ts'
import type { TransactionSigner } from '#ethereum/ports/transaction-signer.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import { openStore } from '#operator/adapters/store/sqlite.ts'
import { DEFAULT_GAS_LIMITS } from '#operator/app/config.ts'
import { createPayer } from '#operator/app/node/payer.ts'
import type { OwnKeys } from '#operator/app/node/producers.ts'
import { createTransactionSigner } from '#operator/signer/keys/transactions.ts'
import { ChainError } from '#rpc/errors.ts'
import { deploy, EMITTER, getAccount, startTestExecution } from '#test/support/adapters/execution.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { partialMock } from '#test/support/mock.ts'

/** Starts a chain, and a payer for two producers. */
async function startPayer(t: TestContext) {
  const execution = await startTestExecution()
  const dir = mkdtempSync(join(tmpdir(), 'open-pools-payer-'))
  const store = openStore(join(dir, 'state.db'))
  const stop = new AbortController()
  t.after(async () => {
    stop.abort()
    await execution.stop()
    store.close()
    rmSync(dir, { recursive: true })
  })

  let tip = await execution.build(execution.genesis)
  const producers = toAddress(await deploy(execution, { runtime: EMITTER, account: getAccount(0), nonce: 0 }))
  tip = await execution.build(tip)

  const createKeys = (transactionSigner: TransactionSigner) =>
    partialMock<OwnKeys>({ operator: toAddress(transactionSigner.address), signer: { transactionSigner } })
  const rpc = await ChainRpc.connect({ url: execution.url })
  const deployment = partialMock<Deployment>({ addresses: { producers } })
  const sources = {
    getDeployment: () => ({ ...deployment, chainId: rpc.identity.chainId }),
    isOwn: () => false,
    getNonce: async () => 0,
  }
  const first = createKeys(getAccount(0))
  const second = createKeys(createTransactionSigner(hexToBytes(Wallet.createRandom().privateKey), sources))
  const payer = createPayer(
    { rpc, deployment, store, log: recordingLog(), slotMs: 100, limits: DEFAULT_GAS_LIMITS, keys: first },
    stop.signal,
  )

  async function mineUntil<T>(sending: Promise<T>): Promise<T> {
    let isSettled = false
    void Promise.allSettled([sending]).then(() => {
      isSettled = true
    })
    while (!isSettled) tip = await execution.build(tip)
    return sending
  }

  return { execution, rpc, payer, first, second, mineUntil }
}

function breakBalance(t: TestContext, rpc: ChainRpc): void {
  const request = rpc.request.bind(rpc)
  t.mock.method(rpc, 'request', async (...args: Parameters<typeof request>) => {
    if (args[0] === 'eth_getBalance') throw new ChainError('REFUSED', 'eth_getBalance is not allowed')
    return request(...args)
  })
}

it("createPayer pays from one account, and funds another producer's key for a call that only that key may send", async (t) => {
  const { execution, payer, first, second, mineUntil } = await startPayer(t)
  assert.equal(payer.address, first.operator)
  assert.equal(await payer.contracts.getBalance(second.operator), 0n)

  const call = { contract: 'producers', method: 'setPeerAddress', args: [2, 'somewhere'] } as const
  const outcome = await mineUntil(payer.sendAs(second, call))
  assert.ok(outcome.status === 'included')

  const sent = (await execution.rpc('eth_getTransactionByHash', [outcome.hash])) as { readonly from: string }
  assert.equal(sent.from.toLowerCase(), second.operator)
})

it('createPayer sends a check-in although eth_getBalance fails', async (t) => {
  const { rpc, payer, mineUntil } = await startPayer(t)
  breakBalance(t, rpc)

  const outcome = await mineUntil(payer.contracts.send({ contract: 'producers', method: 'checkIn', args: [1, []] }))

  assert.equal(outcome.status, 'included')
})

it('createPayer reports no funds for draws and proofs if eth_getBalance fails', async (t) => {
  const { rpc, payer } = await startPayer(t)
  breakBalance(t, rpc)

  await assert.rejects(payer.getGasFunds(), { code: 'REFUSED' })
})
