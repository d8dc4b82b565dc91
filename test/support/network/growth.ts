import { DAY } from '../ethereum/beacon-rules.ts'
import { GWEI } from './checks.ts'
import { getReceipt, type Network } from './network.ts'

/**
 * Registers producers, lets stakers fill all room, and makes pools of all ETH.
 * Returns the wei in the entry queue, the days after `activationDelay` that this took, and the gas of a balance proof.
 */
export async function grow(net: Network, producers: number) {
  const { stakingPool, beacon, parameters } = net
  await net.launch({ producers })

  const start = Number((await net.producers.producer(producers)).registered) + net.toSeconds(parameters.activationDelay)
  await net.stake(await stakingPool.maxDeposit())
  await net.makePools(Number((await stakingPool.freeEther()) / parameters.maxPoolSize))
  await net.ethereum.mine()

  const days = (net.ethereum.now - start) / DAY
  const queued = beacon.pendingDeposits.reduce((sum, { amount }) => sum + BigInt(amount) * GWEI, 0n)
  return { queued, days, countGas: (await getReceipt(net.proveBalances())).gasUsed }
}
