// Requests a withdrawal of AMOUNT bETH, or by default of the whole balance. Run claim.ts once the request is paid.
//   AMOUNT=0.5 npx hardhat run scripts/withdraw.ts
import { formatEther, MaxUint256 } from 'ethers'
import { readAmount, runScript } from './connect.ts'

await runScript(async ({ staker, withdrawalQueue }) => {
  // The contract treats the maximum uint256 as the whole balance.
  const amount = readAmount() ?? MaxUint256

  const transaction = await withdrawalQueue.requestWithdrawal(amount)
  const receipt = await transaction.wait()

  const filter = withdrawalQueue.filters.WithdrawalRequested(undefined, staker.address)
  for (const { args } of await withdrawalQueue.queryFilter(filter, receipt?.blockNumber, receipt?.blockNumber)) {
    console.log(`Request ${args.requestId} for ${formatEther(args.value)} ETH is queued.`)
  }
})
