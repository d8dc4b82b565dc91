// The real contracts with a balance proof on each day, a block in almost every slot, and two stakers.
import { MaxUint256 } from 'ethers'
import { ETH } from '#test/support/browser/active-network.ts'
import { serveNetwork } from '#test/support/browser/network.ts'
import { SMALL } from '#test/support/network/network.ts'
import { randomInt } from '#test/support/randomness.ts'

const EVENTS_PER_YEAR = 1_000
const SLOTS_PER_DAY = 7_200
const SLOT_SECONDS = 12

export type HistoryChain = Awaited<ReturnType<typeof buildChain>>

export async function buildChain(days: number) {
  const chain = await serveNetwork({ parameters: SMALL, producers: 20, initialDate: '2026-11-20T12:00:00Z' })
  const { stakingPool, wrappedBondEther, withdrawalQueue, staker: other } = chain
  const quiet = await chain.createUser(100n * ETH)
  const busy = await chain.createUser(10_000n * ETH)
  const sender = await chain.as(busy.address)
  await chain.stake(10n * ETH, await chain.as(quiet.address))
  await chain.stake(50n * ETH, sender)
  await wrappedBondEther.connect(sender).depositEth(sender, { value: 50n * ETH })
  await stakingPool.connect(sender).approve(wrappedBondEther, MaxUint256)

  const requestIds: bigint[] = []
  const amount = ETH / 50n

  async function claimOrRequest(): Promise<unknown> {
    const [id] = requestIds
    if (id === undefined || !(await withdrawalQueue.request(id)).isPaid)
      return requestIds.push(await chain.request(amount, sender))
    return withdrawalQueue.connect(sender).claimWithdrawal(requestIds.shift() ?? id)
  }

  // A transfer of wBondETH is the expensive event, because no log has its value.
  const events = [
    () => chain.stake(amount, sender),
    () => chain.stake(amount, sender),
    claimOrRequest,
    claimOrRequest,
    claimOrRequest,
    () => stakingPool.connect(sender).transfer(other, amount / 2n),
    () => stakingPool.connect(other).transfer(sender, amount / 2n),
    () => wrappedBondEther.connect(sender).deposit(amount / 4n, other),
    () => wrappedBondEther.connect(sender).redeem(amount / 4n, other, sender),
    () => wrappedBondEther.connect(sender).transfer(other, amount / 4n),
  ]

  /** Mines the blocks of some slots, and misses about 1% of them. */
  async function pass(slots: number): Promise<void> {
    const missed = randomInt(Math.ceil(slots / 50))
    await chain.networkHelpers.mine(slots - missed - 2, { interval: SLOT_SECONDS })
    await chain.ethereum.mine()
    await chain.ethereum.mine(chain.beacon.slot + missed + 1)
  }

  const countEvents = (day: number) => Math.round((day * EVENTS_PER_YEAR) / 365)

  for (let day = 0; day < days; day++) {
    const count = countEvents(day + 1) - countEvents(day)

    for (let done = 0; done < count; done++) {
      await pass(Math.floor(SLOTS_PER_DAY / count))
      await events[randomInt(events.length)]?.()
    }

    await chain.count()
  }

  return { ...chain, quiet, busy, eventCount: countEvents(days) }
}
