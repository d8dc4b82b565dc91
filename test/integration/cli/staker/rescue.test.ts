import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { toQuantity } from 'ethers'
import { deposit } from '#client/actions.ts'
import { getInterface } from '#client/contracts.ts'
import { openNetwork } from '#client/network.ts'
import { type ActiveNetwork, ETH, startActiveNetwork } from '#test/browser/support/active-network.ts'
import { createFaultyProxy } from '#test/support/adapters/faulty-proxy.ts'
import { openpools } from '#test/support/processes/operator-process.ts'
import { readHoldings } from '#upkeep/rescue/requests.ts'
import { advance } from '#upkeep/rescue/rescue.ts'
import type { PoolTaskContext } from '#upkeep/task.ts'

describe('a rescue', () => {
  const home = mkdtempSync(join(tmpdir(), 'openpools-home-'))
  let chain: ActiveNetwork
  before(async () => {
    chain = await startActiveNetwork()
  })
  after(() => {
    chain?.close()
    rmSync(home, { recursive: true })
  })

  it('does no work for requests that somebody else transfers to the account while it runs', async () => {
    const network = await openNetwork(chain.provider, chain.addresses.registry)
    const staker = await chain.createUser(ETH)
    const stranger = await chain.createUser(2n * ETH)
    await stranger.sendTransaction(deposit(network, ETH))
    const data = getInterface('withdrawalQueue').encodeFunctionData('requestWithdrawals', [
      [ETH / 100n, ETH / 100n],
      staker.address,
    ])
    await stranger.sendTransaction({ to: chain.addresses.withdrawalQueue, data })
    const account = { network, address: staker.address, send: () => assert.fail('nothing can be claimed') }
    const [own = 0n, given] = (await readHoldings(account)).open.map(({ id }) => id)
    assert.ok(given !== undefined)

    const calls: unknown[] = []
    const keeper = { advance: async (_: PoolTaskContext, requests: unknown) => void calls.push(requests) }
    const progress = { onSent() {}, onWaiting() {} }
    const round = (...ids: bigint[]) => advance(account, {} as PoolTaskContext, { ids: new Set(ids), keeper, progress })
    assert.deepEqual([(await round(own)).isOver, (await round()).isOver], [false, true])
    assert.deepEqual(calls, [{ first: own, last: own }])
  })

  it('names an older transaction that is stuck', async (t) => {
    const { provider, rpcUrl, addresses } = chain
    const staker = await chain.createUser(ETH)
    const keyFile = join(home, 'key')
    writeFileSync(keyFile, staker.privateKey)
    await provider.send('evm_setAutomine', [false])
    await staker.sendTransaction({
      to: staker.address,
      gasLimit: 21_000,
      maxFeePerGas: 10n ** 10n,
      maxPriorityFeePerGas: 1,
    })
    // Hardhat counts a transaction as pending only while it pays the base fee, so the fee is raised only later.
    let hasLooked = false
    const proxy = createFaultyProxy(rpcUrl, (method) => {
      hasLooked ||= method === 'txpool_contentFrom'
      return undefined
    })
    await proxy.start()
    t.after(() => proxy.stop())
    const nodes = ['--rpc-url', proxy.url, '--beacon-url', 'http://127.0.0.1:9', '--registry', addresses.registry]
    const ended = openpools(['rescue', '--yes', '--key-file', keyFile, ...nodes], { HOME: home })
    while (!(await Promise.race([ended, sleep(200, false)]))) {
      if (!hasLooked) continue
      await provider.send('hardhat_setNextBlockBaseFeePerGas', [toQuantity(10n ** 11n)])
      await provider.send('evm_mine', [])
    }
    assert.match((await ended).stderr, /is stuck \(nonce 0.*cancel --nonce 0/)
  })
})
