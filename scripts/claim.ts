// Claims the ETH of all withdrawal requests that have been paid.
//   npx hardhat run scripts/claim.ts
import { formatEther } from 'ethers'
import { runScript } from './connect.ts'

await runScript(async ({ staker, stakingPool, withdrawalQueue }) => {
  const requestIds = await withdrawalQueue.requestsOf(staker, 1, await stakingPool.lastRequestId())
  if (requestIds.length === 0) console.log(`${staker.address} has no withdrawal requests.`)

  for (const requestId of requestIds) {
    const { claimable } = await withdrawalQueue.request(requestId)
    if (claimable === 0n) {
      console.log(`Request ${requestId} is not paid yet. Try again after the next balance proof.`)
      continue
    }
    const transaction = await withdrawalQueue.claimWithdrawal(requestId)
    await transaction.wait()
    console.log(`Claimed ${formatEther(claimable)} ETH from request ${requestId}.`)
  }
})
