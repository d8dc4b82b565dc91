// A fork test without our helpers and without a block number. Paste the export line of `npm run dev`, and run:
//
//   npx hardhat test test/fork/plain.ts
import { expect } from 'chai'
import { network } from 'hardhat'
import { IRegistry__factory, StakingPool__factory, WithdrawalQueue__factory } from '#typechain/index.ts'

const registry = process.env.OPENPOOLS_REGISTRY ?? expect.fail('Paste the export line of `npm run dev` first.')
const { ethers, networkHelpers } = await network.create('fork')

describe('a plain fork', () => {
  it('accepts a deposit, and a withdrawal request a day later', async () => {
    const staker = await ethers.provider.getSigner()
    // Use IRegistry here: the ABI of Registry does not name the return values.
    const { addresses } = await IRegistry__factory.connect(registry, staker).deployment()
    const stakingPool = StakingPool__factory.connect(addresses.stakingPool, staker)
    const withdrawalQueue = WithdrawalQueue__factory.connect(addresses.withdrawalQueue, staker)

    await stakingPool.deposit({ value: ethers.parseEther('2') })
    await networkHelpers.time.increase(networkHelpers.time.duration.days(1))

    await expect(withdrawalQueue.requestWithdrawal(ethers.parseEther('1'))).to.emit(
      withdrawalQueue,
      'WithdrawalRequested',
    )
  })
})
