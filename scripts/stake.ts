// Stakes ETH for bETH.
//   AMOUNT=1 npx hardhat run scripts/stake.ts
import { formatEther, parseEther } from 'ethers'
import { readAmount, runScript } from './connect.ts'

await runScript(async ({ staker, stakingPool }) => {
  const amount = readAmount() ?? parseEther('1')

  const transaction = await stakingPool.deposit({ value: amount })
  await transaction.wait()

  const balance = await stakingPool.balanceOf(staker)
  console.log(`Staked ${formatEther(amount)} ETH. ${staker.address} now holds ${formatEther(balance)} bETH.`)
})
