import type { BaseWallet } from 'ethers'
import { ETH, startActiveNetwork } from './active-network.ts'

const DAYS = 730
/** Epochs of a day. */
const DAY = 180n
const REQUESTS_A_DAY = 7
/** Days between two pay sheets. */
const PAY_DAYS = 28
const FULL = 10_000

export type OldNetwork = Awaited<ReturnType<typeof startOldNetwork>>

/**
 * A network with two years of daily counts and 5,000 withdrawal requests, all made by real calls. A person has staked from the first month on,
 * owns a producer and some CDT, and has asked for ETH now and then.
 */
export async function startOldNetwork({ days = DAYS } = {}) {
  const chain = await startActiveNetwork(
    {
      countInterval: DAY,
      releaseTime: DAY,
      maxGrowth: 4n,
      payPeriod: BigInt(PAY_DAYS) * DAY,
      // The cluster stays, as no operator runs that could give the key to others.
      rotationPeriod: 10n * BigInt(days) * DAY,
      staleAfter: 7n * DAY,
      windDownAfter: 28n * DAY,
      maxIdle: 10_000n * ETH,
    },
    new Date(Date.now() - days * 86_400_000).toISOString(),
  )
  const { clusters, payroll, producers, staker, stakingPool, withdrawalQueue } = chain
  const person: BaseWallet = await chain.personWith(40n * ETH)
  const [mine = 1n, ...others] = await clusters.clusterOf(1)
  await producers.connect(await chain.as((await producers.producer(mine)).owner)).offerOwner(mine, person.address)
  await (await producers.connect(person).acceptOwner(mine)).wait()

  const first = BigInt(await chain.epochNow())
  const amounts = Array.from({ length: REQUESTS_A_DAY }, () => ETH / 50n)
  for (let day = 1; day <= days; day++) {
    await withdrawalQueue.connect(staker).requestWithdrawals(amounts, staker.address)
    await stakingPool.connect(staker).deposit({ value: ETH / 7n })
    if (day % 90 === 30) await (await stakingPool.connect(person).deposit({ value: 2n * ETH + (ETH * BigInt(day)) / 800n })).wait()
    if (day % 200 === 150) await (await withdrawalQueue.connect(person).requestWithdrawal(ETH / 4n)).wait()
    await chain.toEpoch(first + BigInt(day) * DAY)
    await chain.earn((ETH * BigInt(20 + (day % 9))) / 1_000n)
    if (day % PAY_DAYS !== PAY_DAYS - 1) continue
    await chain.toSheet()
    const attendance = [mine, ...others].map((_, place) => FULL - ((day * (place + 3)) % 700))
    await payroll.payBySheet(1, await chain.sheetOf({ attendance }), await chain.proveBalance())
  }
  return { ...chain, person }
}
