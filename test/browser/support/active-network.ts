import { parseEther } from 'ethers'
import { serveNetwork } from './network.ts'

export type ActiveNetwork = Awaited<ReturnType<typeof startActiveNetwork>>

export const ETH = parseEther('1')

/**
 * A small network with 9 producers and four pools. The first is active, and the second in the entry queue. The third waits for its
 * key, and the fourth for its draw.
 */
export async function startActiveNetwork(options: { readonly chainId?: number } = {}) {
  const parameters = {
    term: 200n,
    checkInValidity: 400n,
    unbondingPeriod: 400n,
    staleAfter: 400n,
    windDownAfter: 1_000n,
    cdtMinLock: 2n,
  }
  const chain = await serveNetwork({ base: 'devnet', parameters, producers: 9, ...options })
  await chain.stake(3n * chain.parameters.maxPoolSize)
  await chain.makePools()
  await chain.requestPool()
  await chain.draw()
  await chain.requestPool()
  return chain
}
