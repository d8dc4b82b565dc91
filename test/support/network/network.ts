// All real contracts on the simulated Ethereum, and the steps that tests take with them.
//
//   const net = await startNetwork(await network.create(), { parameters: SMALL, rules: NO_QUEUE })
//   await net.launch({ pools: 2 })       // producers, a staker's ETH, active pools, a balance proof
//   const restore = await net.save()     // beforeEach(restore)
//   await net.advance({ days: 56 })         // time passes, with balance proofs and check-ins. `wait` has none
//   await net.rotate(1)
//
// Without choices it is mainnet.json after Gloas, behind an entry queue of 51 days.
// - Contracts have the names of deploy/plan.ts. Call them as they are: each transaction of `deployer`, `staker`,
//   `stranger`, `thief`, `signers` and `as(address)` gets a slot, and reaches `beacon`. Move time only by the steps here.
// - steps/producers.ts: register, checkIn, members, getMember, absent.
// - steps/pools.ts: requestPool, draw, completeDkg, deposit (all four: makePools), report, reportAll, endTerm (with its
//   draw: rotate), exitPool, toEpoch, getCluster, getValidator.
// - steps/money.ts: stake, addRewards, snapshot, proveBalances, request, withdrawFromPools, confirmWithdrawal.
//   A balance proof pays requests.
// - `buildDkgArgs`, `signCeremonyResult`, `buildDepositArgs`, `buildEndTermArgs`, `buildParticipationArgs`, `balanceOf`, `provePool`, `seedProof`, `buildProofArgs`, `buildWithdrawArgs`
//   and `buildConfirmArgs` return arguments, so that a test can tamper with them.
// - `beacon` slashes, exits and stalls. `(await getValidator(1)).isOffline = true` makes a pool idle.
// Pool ids are numbers, producer ids are bigints, and amounts are wei. The beacon chain counts in gwei.
import type { NetworkConnection } from 'hardhat/types/network'
import { DAY, secondsAt } from '../ethereum/beacon-rules.ts'
import { deploy, type NetworkOptions } from './deployment.ts'
import { moneySteps } from './steps/money.ts'
import { poolSteps } from './steps/pools.ts'
import { producerSteps } from './steps/producers.ts'

export { getEvents, getReceipt, type NetworkOptions } from './deployment.ts'
export type { Member } from './signing.ts'
export { NO_BALANCE, NO_PARTICIPATION, NO_SEED, REQUEST_FEE, STAGE } from './steps/pools.ts'

/** Parameters for tests in which the size of clusters does not matter. */
export const SMALL = { clusterSize: 4n, minProducers: 6n } as const
/** Rules for tests in which the entry queue does not matter. */
export const NO_QUEUE = { entryQueueDays: 0 } as const

export type Network = Awaited<ReturnType<typeof startNetwork>>
export type Period = { readonly days?: number; readonly seconds?: number; readonly epochs?: number | bigint }

export async function startNetwork(connection: NetworkConnection, choices: NetworkOptions = {}) {
  const deployment = await deploy(connection, choices)
  const { ethereum, beacon, parameters, stakingPool, pools } = deployment
  const producerActions = producerSteps(deployment)
  const poolActions = poolSteps(deployment, producerActions.getMember)
  const money = moneySteps(deployment, poolActions)
  const { members, absent, checkIn, register } = producerActions
  /** Returns the seconds of a parameter of the group `genesisEpochs`. */
  const toSeconds = (epochs: bigint) => secondsAt(beacon.rules, 1) * beacon.rules.preset.slotsPerEpoch * Number(epochs)
  let checkedIn = ethereum.now

  /** Lets time pass in which nobody does anything. */
  const wait = ({ epochs = 0, ...rest }: Period) => ethereum.wait({ epochs: Number(epochs), ...rest })

  /**
   * Lets time pass, with as few balance proofs and check-ins as keep the price current and the producers eligible. Ends
   * with a balance proof.
   */
  async function advance({ days = 0, seconds = 0, epochs = 0 }: Period, { proofs = true } = {}): Promise<void> {
    const end =
      ethereum.getSlotTime(beacon.slot + Number(epochs) * beacon.rules.preset.slotsPerEpoch) + days * DAY + seconds
    const checkInValidity = toSeconds(parameters.checkInValidity)
    const step = Math.min(checkInValidity / 2, proofs ? toSeconds(parameters.staleAfter) * 0.9 : Infinity)

    while (ethereum.now < end) {
      await wait({ seconds: Math.min(step, end - ethereum.now) })

      if (ethereum.now + step > checkedIn + checkInValidity * 0.9) {
        checkedIn = ethereum.now
        await checkIn()
      }

      if (proofs) await money.proveBalances()
    }
  }

  /** Waits until these pools have validators that are old enough to exit. Reports them, and counts. */
  async function activate(poolIds: readonly number[]): Promise<void> {
    const { entryQueueDays, shardCommitteePeriod } = beacon.rules
    await advance({ days: entryQueueDays }, { proofs: entryQueueDays > 20 })

    for (const poolId of poolIds) {
      const key = await pools.publicKey(poolId)
      const deadline = ethereum.now + 30 * DAY

      while ((beacon.validators.get(key)?.active ?? Infinity) === Infinity) {
        if (ethereum.now > deadline) throw new Error(`expected pool ${poolId} to activate within 30 days of the queue`)
        await wait({ epochs: 12 })
      }

      await poolActions.toEpoch((await poolActions.getValidator(poolId)).active)
    }

    await wait({ epochs: shardCommitteePeriod })
    await poolActions.reportAll()
    await money.proveBalances()
  }

  /**
   * Registers producers, at least as many as the pools need, and waits `activationDelay`. Then `staker` deposits what fills the pools
   * exactly, beside the bonds. The pools deposit, and become active unless `isActive` is false. Returns their ids.
   */
  async function launch({ pools: count = 0, producers = 0, isActive = true } = {}): Promise<number[]> {
    const needed = BigInt(count) * parameters.maxPoolSize
    const producersForCapacity = Number(needed / (parameters.bond * parameters.maxLeverage)) + 1
    await register(Math.max(producers, Number(parameters.minProducers), producersForCapacity) - members.length)
    await wait({ seconds: toSeconds(parameters.activationDelay) })
    checkedIn = ethereum.now
    await checkIn()
    await money.proveBalances()
    if (count === 0) return []

    const missing = needed - (await stakingPool.freeEther())
    if (missing >= parameters.minDeposit) await money.stake(missing)

    const poolIds = await poolActions.makePools(count)
    if (isActive) await activate(poolIds)
    return poolIds
  }

  /** Returns a function that takes both chains and the producers back to this moment, as often as wanted. */
  async function save(): Promise<() => Promise<void>> {
    const restore = await ethereum.save()
    const saved = { members: [...members], absent: [...absent], checkedIn }

    return async () => {
      await restore()
      members.splice(0, members.length, ...saved.members)
      absent.clear()
      for (const id of saved.absent) absent.add(id)
      checkedIn = saved.checkedIn
    }
  }

  return {
    ...deployment,
    ...producerActions,
    ...poolActions,
    ...money,
    toSeconds,
    wait,
    advance,
    activate,
    launch,
    save,
  }
}
