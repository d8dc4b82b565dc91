// The stages of the devnet scenario in which a cluster colludes to get its validator slashed, and pays for it.
import { parseEther } from 'ethers'
import { formatEth } from '#common/amounts.ts'
import { recoverPoolKey, slashProposer } from '#devnet/collusion.ts'
import type { PoolInfo, Stage, WithPools } from '../context.ts'
import { until } from '../wait.ts'
import { checkAccounting } from '../watch/accounting.ts'
import { createEventReader } from '../watch/events.ts'

/** `IProducers.Fault.Slashed`. */
const FAULT_SLASHED = 2n

type Slashing = {
  readonly slashing: {
    /** Wei that one bETH share was worth before. */
    readonly priceBefore: bigint
    /** Wei that the members' bonds have paid. */
    readonly paid: bigint
    /** Unix seconds by which the contracts knew of the slashing. */
    readonly reportedAt: number
  }
}

const readPrice = ({ contracts }: WithPools): Promise<bigint> =>
  contracts.stakingPool.getPooledEthByShares(parseEther('1'))

async function findActivePool({ beacon, pools }: WithPools): Promise<PoolInfo> {
  const keys = pools.map(({ publicKey }) => publicKey)
  const active = (await beacon.validators('head', keys)).find(({ exitEpoch }) => exitEpoch === Infinity)
  const pool = pools.find(({ validatorIndex }) => validatorIndex === active?.index)
  if (pool === undefined) throw new Error('expected a pool that has not exited, found none')
  return pool
}

/** Waits until the contracts have penalized a cluster for a slashing. Returns its members, and what they paid in wei. */
async function waitForPenalties({ contracts, provider }: WithPools, signal: AbortSignal) {
  const { producers, stakingPool } = contracts
  const readPenalties = createEventReader(provider, (from) =>
    producers.queryFilter(producers.filters.BondPenalized(), from),
  )
  const penalties = await until(async () => {
    const found = (await readPenalties()).filter(({ args }) => args.fault === FAULT_SLASHED)
    return found.length > 0 ? found : undefined
  }, signal)

  const shares = penalties.reduce((sum, { args }) => sum + args.shares, 0n)
  const members = penalties.map(({ args }) => Number(args.producerId)).sort((a, b) => a - b)
  return { members, paid: await stakingPool.getPooledEthByShares(shares) }
}

/** The scenario plays the colluding members. It leaves the report to the operators, which run unchanged. */
export const slashingStage: Stage<WithPools, Slashing> = {
  name: 'members collude, their pool is slashed',
  timeoutSeconds: 90,
  async run(context, signal) {
    const { contracts, network, screen, duties, slotsPerEpoch } = context
    const pool = await findActivePool(context)
    const priceBefore = await readPrice(context)
    const { tweak } = await contracts.pools.keys(pool.poolId)
    const key = await recoverPoolKey(context.operators, { ...pool, tweak })

    const slot = (await context.beacon.header('head'))?.slot ?? 0
    duties.unwatch(pool.validatorIndex, Math.floor(slot / slotsPerEpoch))
    await slashProposer(network.beaconUrl, { index: pool.validatorIndex, key, slot })
    screen.status(`pool ${pool.poolId} has signed two blocks for slot ${slot}; waiting for an operator to report it`)

    const { members, paid } = await waitForPenalties(context, signal)
    const reportedAt = (await context.provider.getBlock('latest'))?.timestamp ?? 0
    return {
      added: { slashing: { priceBefore, paid, reportedAt } },
      summary: `pool ${pool.poolId} signed two blocks for slot ${slot}, and an operator reported it`,
      details: [
        `producers ${members.join(', ')} pay ${formatEth(paid)} from their bonds`,
        'Ethereum’s correlation penalty is turned off here, because it would be huge on so small a chain',
      ],
    }
  },
}

/** Waits for a balance proof that includes the slashed validator's loss, and checks that no staker bears it. */
export const coverStage: Stage<WithPools & Slashing, object> = {
  name: 'the bonds pay, bETH keeps its value',
  timeoutSeconds: 200,
  async run(context, signal) {
    const { contracts, screen, slashing, provider } = context
    screen.status('waiting for a balance proof that includes the slashing')
    await until(async () => (await contracts.stakingPool.lastProofAt()) > slashing.reportedAt || undefined, signal)
    await checkAccounting(context, (await provider.getBlockNumber()) - 1)

    const { priceBefore, paid } = slashing
    const price = await readPrice(context)
    if (price < priceBefore) throw new Error(`expected a share to stay worth ${priceBefore} wei, got ${price}`)

    const prices = `a bETH share was worth ${formatEth(priceBefore)}, and is now worth ${formatEth(price)}`
    return { added: {}, summary: `the members paid ${formatEth(paid)}; ${prices}` }
  },
}
