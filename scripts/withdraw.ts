// Requests a withdrawal of bETH: of AMOUNT, or else of the whole balance. claim.ts gets the ETH once it is paid.
//   AMOUNT=0.5 npx hardhat run scripts/withdraw.ts
import { formatEther, MaxUint256 } from 'ethers'
import { readAmount, runScript } from './connect.ts'

await runScript(async ({ staker, withdrawalQueue }) => {
  // To the contract, the largest number means the whole balance.
  const amount = readAmount() ?? MaxUint256

  const transaction = await withdrawalQueue.requestWithdrawal(amount)
  const receipt = await transaction.wait()

  const filter = withdrawalQueue.filters.WithdrawalRequested(undefined, staker.address)
  for (const { args } of await withdrawalQueue.queryFilter(filter, receipt?.blockNumber, receipt?.blockNumber)) {
    console.log(`Request ${args.requestId} for ${formatEther(args.value)} ETH is queued.`)
  }
})
