// Fixtures that many tests start from. Each is built once in a process, and restored from a snapshot for each test.
import { network } from 'hardhat'
import { ETH } from './checks.ts'
import { type Network, type NetworkOptions, NO_QUEUE, SMALL, startNetwork } from './network.ts'

/** The snapshots of `derive` that each chain still has, the oldest first. Restoring one discards all later ones. */
const liveSnapshots = new WeakMap<Network['ethereum'], readonly unknown[]>()

/** Returns a function that gives the prepared network, each time as it was after `prepare`. */
export function shared(options: NetworkOptions, prepare: (net: Network) => Promise<unknown>): () => Promise<Network> {
  let cached: { readonly net: Network; readonly restore: () => Promise<void> } | undefined

  return async () => {
    if (cached === undefined) {
      const net = await startNetwork(await network.create(), options)
      await prepare(net)
      cached = { net, restore: await net.save() }
    }

    await cached.restore()
    liveSnapshots.delete(cached.net.ethereum)
    return cached.net
  }
}

/**
 * Returns a fixture that continues `base` with the steps of `prepare`, and has the fields that `prepare` returns too.
 * Both fixtures use the same chain. Loading `base` therefore discards the snapshot, and `prepare` then runs again.
 */
export function derive<Base extends Network, Added>(
  base: () => Promise<Base>,
  prepare: (net: Base) => Promise<Added>,
): () => Promise<Base & Omit<Added, never>> {
  let cached:
    | { readonly net: Base & Added; readonly restore: () => Promise<void>; readonly earlier: readonly unknown[] }
    | undefined

  return async () => {
    if (cached === undefined || !liveSnapshots.get(cached.net.ethereum)?.includes(cached)) {
      const net = await base()
      const added = await prepare(net)
      cached = { net: { ...net, ...added }, restore: await net.save(), earlier: liveSnapshots.get(net.ethereum) ?? [] }
    }

    await cached.restore()
    liveSnapshots.set(cached.net.ethereum, [...cached.earlier, cached])
    return cached.net
  }
}

/** No rewards and no queue: a share is worth one wei until a test changes that. */
const STILL = { parameters: SMALL, rules: { ...NO_QUEUE, reward: 0 } }

/** Six producers that can be drawn. Their bonds of 24 ETH are all that there is, and make room for 576 ETH. */
export const noPools = shared(STILL, (net) => net.launch())

/**
 * Like `noPools`, but a share is worth about 1.12 wei, and stays so. `staker` has deposited 76 ETH before that gain. At a
 * price of 1, a function that takes shares for wei would pass its tests.
 */
export const unevenPrice = shared(STILL, async (net) => {
  await net.launch()
  await net.stake(76n * ETH)
  await gain(net, 13_579_246_801_357_924_680n)
})

/** Three pools of 480 ETH that are old enough to exit, and 20 producers. `staker` has all that is not a bond. No ETH is free. */
export const running = shared(STILL, (net) => net.launch({ pools: 3, producers: 20 }))

/** Ten such pools with mainnet.json as it is, mainnet's rewards and queue, and 52 producers. `thief` has 960 bETH. */
export const tenPools = shared({}, async (net) => {
  await net.launch({ pools: 10, producers: 52 })
  await net.stakingPool.connect(net.staker).transfer(net.thief, 960n * ETH)
})

/** Returns the wei that 10^18 shares are worth. */
export const getSharePrice = ({ stakingPool }: Network): Promise<bigint> => stakingPool.getPooledEthByShares(ETH)

/** Waits `minRequestAge`, and counts. That pays the requests for which there is ETH. */
export async function finalizeRequests(net: Network) {
  await net.wait({ epochs: net.parameters.minRequestAge })
  return net.proveBalances()
}

/** Slashes the validators of pools. The state before the last block shows it. */
export async function slash(net: Network, poolIds: readonly number[]): Promise<void> {
  for (const poolId of poolIds) {
    if (!net.beacon.slash(await net.pools.publicKey(poolId)))
      throw new Error(`expected that pool ${poolId} can be slashed`)
  }

  await net.ethereum.mine()
}

/** Adds wei to the balance of a pool's validator, or takes them. The state before the last block shows it. */
export async function move(net: Network, poolId: number, amount: bigint): Promise<void> {
  const validator = await net.getValidator(poolId)
  validator.balance += Number(amount / 10n ** 9n)
  await net.ethereum.mine()
}

/** Books a gain of wei, and waits until the price has it. Without pools nothing would flow, so this plays the balance proof. */
export async function gain(net: Network, amount: bigint): Promise<void> {
  const { stakingPool, ethereum, parameters } = net
  await net.addRewards(amount)

  const { balance, netDeposits } = await stakingPool.cashPosition()
  const counts = stakingPool.connect(await net.as(net.accounting))
  const totalAssets = await stakingPool.totalSupply()
  await counts.bookProfit(balance - netDeposits, totalAssets, ethereum.now, 0n)
  await net.wait({ epochs: parameters.releaseTime + (2n * amount * 1_000_000n) / (totalAssets * parameters.maxGrowth) })
  await counts.bookProfit(balance - netDeposits, totalAssets, ethereum.now, 0n)
}
