// Tests a staker's round trip on a fork, which sends nothing to the forked chain. To write your own fork test, copy this
// file. Paste the export line that `npm run dev` or `npm start` prints, and run:
//
//   npx hardhat test test/fork/staking.ts
//
// The first run compiles the contracts, which takes about a minute. This file also works with `--no-compile`.
import { expect } from 'chai'
import { JsonRpcProvider, parseEther } from 'ethers'
import { network } from 'hardhat'
import { openTestNetwork } from '#sdk/testing.ts'
import { DEVNET_CHAIN_ID, serveTestNetwork } from '#test/support/network/served-test-network.ts'
import { StakingPool__factory, WithdrawalQueue__factory } from '#typechain/index.ts'

const STAKE = parseEther('1')
const SECONDS_PER_DAY = 86_400
/** Conversions between ETH and shares round down. */
const ROUNDING_WEI = 2n

/** Returns the network of the export line. Without one, it starts a new network. */
async function findSource() {
  const { OPENPOOLS_RPC_URL: url, OPENPOOLS_REGISTRY: registry } = process.env
  if (url !== undefined) return { url, registry }

  const source = await serveTestNetwork(DEVNET_CHAIN_ID)
  after(() => source.close())
  return { url: source.url, registry: source.addresses.registry }
}

const { url, registry } = await findSource()
// Without a block number, Hardhat forks up to 128 blocks before the head, where a young network may not exist yet.
const blockNumber = await new JsonRpcProvider(url).getBlockNumber()
const { ethers, networkHelpers, provider } = await network.create({
  network: 'fork',
  override: { forking: { url, blockNumber } },
})

async function openContracts() {
  // No operator runs on a fork, so these helpers prove the balances and pay the withdrawal requests.
  const openPools = await openTestNetwork(provider, registry)
  await openPools.activatePools()

  const staker = await ethers.provider.getSigner()
  const stakingPool = StakingPool__factory.connect(openPools.addresses.stakingPool, staker)
  const withdrawalQueue = WithdrawalQueue__factory.connect(openPools.addresses.withdrawalQueue, staker)
  return { openPools, staker, stakingPool, withdrawalQueue }
}

describe(`a fork of block ${blockNumber}`, () => {
  it('mints bETH for a deposit, one for one', async () => {
    const { staker, stakingPool } = await networkHelpers.loadFixture(openContracts)
    const sharesBefore = await stakingPool.sharesOf(staker)

    await stakingPool.deposit({ value: STAKE })

    const minted = await stakingPool.getPooledEthByShares((await stakingPool.sharesOf(staker)) - sharesBefore)
    expect(minted).to.be.within(STAKE - ROUNDING_WEI, STAKE)
  })

  it('raises a staker’s balance after a gain', async () => {
    const { openPools, staker, stakingPool } = await networkHelpers.loadFixture(openContracts)
    await stakingPool.deposit({ value: STAKE })
    const balanceBefore = await stakingPool.balanceOf(staker)

    await openPools.gain(parseEther('0.01'))
    // Unlike `time.increase`, this also proves the balances. Without a recent proof, deposits revert with StalePrice.
    await openPools.passTime(SECONDS_PER_DAY)

    expect(await stakingPool.balanceOf(staker)).to.be.above(balanceBefore)
  })

  it('pays a withdrawal request in ETH, less the exit fee', async () => {
    const { openPools, staker, stakingPool, withdrawalQueue } = await networkHelpers.loadFixture(openContracts)
    await stakingPool.deposit({ value: 2n * STAKE })
    const requestId = await withdrawalQueue.requestWithdrawal.staticCall(STAKE)
    await withdrawalQueue.requestWithdrawal(STAKE)
    await openPools.payRequests()
    const balanceBefore = await ethers.provider.getBalance(staker)

    const receipt = await (await withdrawalQueue.claimWithdrawal(requestId)).wait()

    const paid = (await ethers.provider.getBalance(staker)) - balanceBefore + (receipt?.fee ?? 0n)
    expect(paid).to.be.closeTo((STAKE * BigInt(10_000 - openPools.exitFee)) / 10_000n, ROUNDING_WEI)
  })
})
