import assert from 'node:assert/strict'
import { after, beforeEach, describe, it } from 'node:test'
import { parseEther } from 'ethers'
import { network as hardhat } from 'hardhat'
import { JsonRpc } from '#rpc/json-rpc.ts'
import { openTestNetwork } from '#sdk/testing.ts'
import { ToolCommand } from '#tools/support/flags.ts'
import { StakingPool__factory, WithdrawalQueue__factory } from '#typechain/index.ts'
import { DEVNET_CHAIN_ID, serveTestNetwork } from '../support/network/served-test-network.ts'

new ToolCommand('test:fork')
  .description(
    'Tests a staker’s whole journey on a fork of the chain at OPENPOOLS_RPC_URL, with the deployment at ' +
      'OPENPOOLS_REGISTRY. Nothing is sent to that chain. Without the variables, it forks a new local network.',
  )
  .parse()

const STAKE = parseEther('1')
const SECONDS_PER_DAY = 86_400

async function findSource(): Promise<{ readonly url: string; readonly registry: string | undefined }> {
  const { OPENPOOLS_RPC_URL: url, OPENPOOLS_REGISTRY: registry } = process.env
  if (url !== undefined) return { url, registry }

  const source = await serveTestNetwork(DEVNET_CHAIN_ID)
  after(() => source.close())
  return { url: source.url, registry: source.addresses.registry }
}

const { url, registry } = await findSource()
// Without a block number, Hardhat forks up to 128 blocks before the head, where a young network may not exist yet.
const blockNumber = Number(await new JsonRpc(url).request('eth_blockNumber', []))
const fork = await hardhat.create({ network: 'fork', override: { forking: { url, blockNumber } } })
after(() => fork.close())

const openPools = await openTestNetwork(fork.provider, registry)
await openPools.activatePools()

const staker = await fork.ethers.provider.getSigner()
const stakingPool = StakingPool__factory.connect(openPools.addresses.stakingPool, staker)
const withdrawalQueue = WithdrawalQueue__factory.connect(openPools.addresses.withdrawalQueue, staker)
const snapshot = await fork.networkHelpers.takeSnapshot()

describe(`a fork of block ${blockNumber}`, () => {
  beforeEach(() => snapshot.restore())

  it('mints bETH for a deposit, one for one', async () => {
    const before = await stakingPool.sharesOf(staker)
    await stakingPool.deposit({ value: STAKE })

    const minted = await stakingPool.getPooledEthByShares((await stakingPool.sharesOf(staker)) - before)
    assert.ok(STAKE - minted >= 0n && STAKE - minted <= 2n, `minted ${minted} wei`)
  })

  it('raises a staker’s balance after a gain', async () => {
    await stakingPool.deposit({ value: STAKE })

    const before = await stakingPool.balanceOf(staker)
    await openPools.gain(parseEther('0.01'))
    await openPools.passTime(SECONDS_PER_DAY)
    assert.ok((await stakingPool.balanceOf(staker)) > before)
  })

  it('pays a withdrawal request in ETH, less the exit fee', async () => {
    await stakingPool.deposit({ value: 2n * STAKE })

    const requestId = await withdrawalQueue.requestWithdrawal.staticCall(STAKE)
    await withdrawalQueue.requestWithdrawal(STAKE)
    await openPools.payRequests()

    const before = await fork.ethers.provider.getBalance(staker)
    const receipt = await (await withdrawalQueue.claimWithdrawal(requestId)).wait()
    const paid = (await fork.ethers.provider.getBalance(staker)) - before + (receipt?.fee ?? 0n)
    const expected = (STAKE * BigInt(10_000 - openPools.exitFee)) / 10_000n
    assert.ok(paid >= expected - 2n && paid <= expected + 2n, `expected ${expected} wei, got ${paid}`)
  })
})
