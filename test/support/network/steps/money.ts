import { MaxUint256, type Signer } from 'ethers'
import { at } from '#test/support/at.ts'
import { decodeRevert } from '../checks.ts'
import { type Deployment, getEvents } from '../deployment.ts'
import { type poolSteps, REQUEST_FEE } from './pools.ts'

/** Steps of stakers, counts and withdrawals. */
export function moneySteps(deployment: Deployment, { report, getValidator }: ReturnType<typeof poolSteps>) {
  const {
    ethereum,
    beacon,
    ethers,
    networkHelpers,
    addresses,
    stakingPool,
    withdrawalQueue,
    pools,
    accounting,
    poolWithdrawals,
  } = deployment

  /** Deposits wei. */
  const stake = (amount: bigint, staker: Signer = deployment.staker) =>
    stakingPool.connect(staker).deposit({ value: amount })

  /**
   * Adds wei to a balance without a call, as execution rewards and a validator's withdrawals arrive. By default they go
   * to the staking pool, as if the fee recipient had forwarded them.
   */
  async function addRewards(amount: bigint, to = addresses.stakingPool): Promise<void> {
    await networkHelpers.setBalance(to, (await ethers.provider.getBalance(to)) + amount)
  }

  /** Returns the snapshot's id. */
  const snapshot = async (): Promise<bigint> =>
    at(await getEvents(accounting.takeSnapshot(), accounting, 'SnapshotTaken'), 0)[0]

  /** Returns the arguments of `Accounting.proveBalances`. First reports each pool that has left the entry queue unreported. */
  async function buildProofArgs(snapshotId: bigint, first = 1, length = 1_000_000) {
    const { state } = await ethereum.stateAt((await accounting.getSnapshot(snapshotId)).timestamp)
    const provable = () => accounting.getProofTargets(snapshotId, first, length, state.registryLength)
    let { validators, queued } = await provable()
    const entries: { poolId: bigint; position: number }[] = []

    for (const poolId of queued) {
      const publicKey = await pools.publicKey(poolId)
      const withdrawalCredentials = await stakingPool.withdrawalCredentials()
      const position = state.findDeposit({ publicKey, withdrawalCredentials, amount: (await pools.pool(poolId)).sent })
      if (position === undefined) await report(Number(poolId))
      else entries.push({ poolId, position })
    }

    if (entries.length < queued.length) ({ validators } = await provable())
    entries.sort((a, b) => a.position - b.position)

    const proof = {
      state: state.state,
      balances: state.balances(validators.map(Number)),
      queued: entries.map(({ poolId }) => poolId),
      deposits: state.pendingDeposits(entries.map(({ position }) => position)),
      payload: beacon.rules.layout === 'progressive' ? [state.latestBlockHash()] : [],
    }
    return [snapshotId, first, length, proof] as const
  }

  /** Returns the arguments of `Accounting.proveSlashings`. */
  async function buildSlashingsArgs(snapshotId: bigint) {
    const { state } = await ethereum.stateAt((await accounting.getSnapshot(snapshotId)).timestamp)
    const { leaves, siblings } = state.slashings()
    return [snapshotId, state.state, leaves, siblings] as const
  }

  /** Sends one call of a balance proof, after the `slashings` vector if the contract asks for that. */
  async function sendProof(args: Awaited<ReturnType<typeof buildProofArgs>>, prover: Signer = deployment.deployer) {
    const sender = accounting.connect(prover)

    try {
      return await sender.proveBalances(...args)
    } catch (error) {
      if (decodeRevert(error).name !== 'SlashingsProofNeeded') throw error
      await sender.proveSlashings(...(await buildSlashingsArgs(args[0])))
      return sender.proveBalances(...args)
    }
  }

  /** Takes a snapshot, and proves all pools in one call. */
  const proveBalances = async (prover?: Signer) => sendProof(await buildProofArgs(await snapshot()), prover)

  /** Requests a withdrawal of wei, or of all that the staker has. Returns the request's id. */
  async function request(amount?: bigint, staker: Signer = deployment.staker): Promise<bigint> {
    const sent = withdrawalQueue.connect(staker).requestWithdrawal(amount ?? MaxUint256)
    return at(await getEvents(sent, withdrawalQueue, 'WithdrawalRequested'), 0)[0]
  }

  /** Returns the arguments of `withdrawFromPools`, for a number of the next pools. */
  async function buildWithdrawArgs(maxPools = 8) {
    const { timestamp, state } = await ethereum.stateAt()
    const indices: number[] = []
    for (const poolId of await poolWithdrawals.candidates(maxPools))
      indices.push(Number((await pools.pool(poolId)).validator))

    const fees = { value: REQUEST_FEE * BigInt(maxPools) }
    return [
      timestamp,
      state.state,
      indices.map((index) => state.validator(index)),
      state.balances(indices),
      fees,
    ] as const
  }

  /** Requests the ETH that open withdrawal requests lack from the pools' validators (EIP-7002). */
  const withdrawFromPools = async (maxPools?: number) =>
    poolWithdrawals.withdrawFromPools(...(await buildWithdrawArgs(maxPools)))

  /** Waits for the next epoch, and returns the arguments of `confirmWithdrawal`. */
  async function buildConfirmArgs(poolId: number) {
    await ethereum.wait({ epochs: 1 })

    const { timestamp, state } = await ethereum.stateAt()
    const { publicKey } = await getValidator(poolId)
    const position = beacon.pendingPartials.findLastIndex((partial) => partial.publicKey === publicKey)
    return [poolId, timestamp, state.state, state.pendingWithdrawal(position)] as const
  }

  const confirmWithdrawal = async (poolId: number) =>
    poolWithdrawals.confirmWithdrawal(...(await buildConfirmArgs(poolId)))

  return {
    stake,
    addRewards,
    snapshot,
    buildProofArgs,
    buildSlashingsArgs,
    sendProof,
    proveBalances,
    request,
    buildWithdrawArgs,
    withdrawFromPools,
    buildConfirmArgs,
    confirmWithdrawal,
  }
}
