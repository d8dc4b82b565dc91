import { concat, parseEther, SigningKey } from 'ethers'
import type { NetworkConnection } from 'hardhat/types/network'
import type { ProtocolParameters } from '../../../deploy/parameters.ts'
import { G } from '../../../operator/protocol/bls/generators.ts'
import { g1ToCompressed, multiply } from '../../../operator/protocol/bls/points.ts'
import { PoolWithdrawals__factory } from '../../../typechain-types/factories/contracts/pools/PoolWithdrawals__factory.ts'
import { at } from '../at.ts'
import { randomScalar } from '../contracts/dealings.ts'
import { digestOf } from '../contracts/signatures.ts'
import type { ValidatorContent } from './beacon-state.ts'
import type { Member } from './chain.ts'
import { bitsOf, resultOf, startNetwork } from './network.ts'

const GWEI = 10n ** 9n
const POOL = 1

export type PoolLife = Awaited<ReturnType<typeof startPool>>

/** A network with one active pool, made by its cluster, filled with `poolMax` and counted. The test chooses its balance. */
export async function startPool(connection: NetworkConnection, choices: Partial<ProtocolParameters> = {}) {
  const all = await startNetwork(connection, { meanSeats: 1_000_000n, maxIdle: parseEther('10000'), ...choices })
  const { clusters, counts, keyGeneration, networkHelpers, parameters, payroll, pools, stakingPool } = all
  await stakingPool.connect(all.staker).deposit({ value: parseEther('300') })
  const producers: Member[] = []
  for (let i = 0n; i < 2n * parameters.clusterSize + 1n; i++) producers.push(await all.register())
  await all.toEpoch(2)
  await clusters.requestPool()
  await all.draw(`0x${'01'.repeat(32)}`)
  const everybody = Array.from({ length: Number(parameters.clusterSize) }, (_, place) => place)
  const shares = everybody.map(randomScalar)
  const publicShares = concat(shares.map((share) => g1ToCompressed(multiply(G, share))))
  const { result, publicKey } = await resultOf(all, { members: producers, poolId: POOL }, { signers: everybody, publicShares })
  await keyGeneration.completeDkg(POOL, result)

  const withdrawalCredentials = await stakingPool.withdrawalCredentials()
  let balance = GWEI
  let record: Partial<ValidatorContent> = {}
  /** The state before the last block, or another. */
  const stateAt = async (timestamp?: bigint, change: Partial<ValidatorContent> = {}) => {
    const time = timestamp ?? BigInt(await networkHelpers.time.latest())
    const proven = await all.proveState(
      { validators: [{ publicKey, withdrawalCredentials, ...record, ...change }], balances: [Number(balance)] },
      time,
    )
    return { timestamp: time, proven, state: proven.state }
  }
  const count = async () => {
    await counts.snapshot()
    const snapshotId = (await counts.queryFilter(counts.filters.SnapshotTaken(), 'latest'))[0]?.args.snapshotId ?? 0n
    const { proven, state } = await stateAt()
    await counts.count(snapshotId, 1, 1, { state, balances: proven.balances([0]), records: [], payload: [] })
  }
  for (const step of ['prove', 'fill'] as const) {
    const { timestamp, proven, state } = await stateAt()
    await pools[step](POOL, timestamp, state, proven.validator(0))
  }
  balance = (await pools.pool(POOL)).sent
  record = { activationEligibilityEpoch: 0, activationEpoch: 0 }
  await count()

  /** Proves the balance now. */
  const proveBalance = async () => {
    const { timestamp, proven, state } = await stateAt()
    return { timestamp, state, proof: proven.balances([0]) }
  }
  /** Proves the validator's record now, with a change. */
  const proveRecord = async (change: Partial<ValidatorContent>) => {
    const { timestamp, proven, state } = await stateAt(undefined, change)
    return [timestamp, state, proven.validator(0)] as const
  }
  type SheetChoices = { readonly attendance: readonly number[]; readonly signers?: readonly number[]; readonly until?: bigint }
  /** A sheet as the present cluster would sign it. */
  const sheetOf = async ({ attendance, signers = everybody, until }: SheetChoices, signed: object = {}) => {
    const members = [...(await clusters.clusterOf(POOL))]
    const { since, dueEpoch } = await payroll.sheetDue(POOL)
    const end = until ?? dueEpoch
    const types = {
      PaySheet: [
        { name: 'poolId', type: 'uint32' },
        { name: 'cluster', type: 'bytes32' },
        { name: 'since', type: 'uint32' },
        { name: 'until', type: 'uint32' },
        { name: 'attendance', type: 'uint16[]' },
      ],
    }
    const cluster = all.ethers.solidityPackedKeccak256(['uint256[]'], [members])
    const value = { poolId: POOL, cluster, since, until: end, attendance, ...signed }
    const digest = digestOf({ chainId: all.chainId, verifyingContract: String(payroll.target) }, types, value)
    const signatures = signers.map((place) => {
      const { operatorKey } = at(producers, Number(at(members, place)) - 1)
      const { r, yParityAndS: vs } = new SigningKey(operatorKey).sign(digest)
      return { r, vs }
    })
    return { until: end, attendance: [...attendance], signers: bitsOf(signers), signatures }
  }
  return {
    ...all,
    members: producers,
    poolId: POOL,
    everybody,
    /** Random scalars in the order of places. They fit the public shares, but not the key. */
    shares,
    publicShares,
    count,
    proveBalance,
    proveRecord,
    sheetOf,
    /** Asks the pool for what open withdrawal requests lack. */
    askForEther: async () => {
      const { timestamp, proven, state } = await stateAt()
      const withdrawals = PoolWithdrawals__factory.connect(all.addresses.poolWithdrawals, all.deployer)
      await withdrawals.withdrawFromPools(timestamp, state, [proven.validator(0)], proven.balances([0]), { value: 10n })
    },
    /** Reports a change of the validator's record: that it exits, or was slashed. */
    report: async (change: Partial<ValidatorContent>) => {
      record = { ...record, ...change }
      await pools.report(POOL, ...(await proveRecord({})))
    },
    /** Sets what the validator has (wei). A snapshot of the chain does not hold it. */
    setBalance: (amount: bigint) => {
      balance = amount / GWEI
    },
    /** Changes what the validator has (wei). */
    grow: (amount: bigint) => {
      balance += amount / GWEI
    },
    /** Waits until the next sheet is due. */
    toSheet: async (later = 0n) => all.toEpoch((await payroll.sheetDue(POOL)).dueEpoch + 1n + later),
  }
}
