import { SMALL } from '../network/network.ts'
import { ETH } from './active-network.ts'
import { serveNetwork } from './network.ts'

const DAYS = 730
const REQUESTS_A_DAY = 7
/** A term, and a day to spare. */
const TERM_DAYS = 57
const FULL = 10_000

/**
 * A network with two years of daily counts and 5,000 withdrawal requests, all made by real calls. A user has staked from the first month on,
 * owns a producer, and has asked for ETH now and then.
 */
export async function startOldNetwork({ days = DAYS } = {}) {
  const initialDate = new Date(Date.now() - (days + 16) * 86_400_000).toISOString()
  const chain = await serveNetwork({ parameters: SMALL, producers: 8, initialDate })
  const { clusters, producers, staker, stakingPool, withdrawalQueue } = chain
  const user = await chain.createUser(40n * ETH)
  const [ownId = 1n] = await clusters.getMembers(1)
  await producers.connect(await chain.as((await producers.producer(ownId)).owner)).proposeOwner(ownId, user.address)
  await (await producers.connect(user).acceptOwner(ownId)).wait()

  const amounts = Array.from({ length: REQUESTS_A_DAY }, () => ETH / 50n)

  for (let day = 1; day <= days; day++) {
    await withdrawalQueue.connect(staker).requestWithdrawals(amounts, staker.address)
    await chain.stake(ETH / 7n)
    if (day % 90 === 30)
      await (await stakingPool.connect(user).deposit({ value: 2n * ETH + (ETH * BigInt(day)) / 800n })).wait()
    if (day % 200 === 150) await (await withdrawalQueue.connect(user).requestWithdrawal(ETH / 4n)).wait()
    await chain.advance({ days: 1 })
    if (day % TERM_DAYS === 0)
      await chain.rotate(1, { participation: [3, 4, 5, 6].map((factor) => FULL - ((day * factor) % 700)) })
  }

  return { ...chain, user }
}
