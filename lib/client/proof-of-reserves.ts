import { AbiCoder, type BytesLike, dataSlice, getBytes, type Log, toBeHex } from 'ethers'
import { WEI_PER_GWEI } from '#common/amounts.ts'
import { getLogsPaged } from '#rpc/logs.ts'
import { ignoreIndexingError } from '#rpc/receipt.ts'
import { getInterface } from './contracts.ts'
import { ClientError } from './errors.ts'
import { decodeEvent, getEventTopic } from './events.ts'
import { type BlockView, type Network, readEach } from './network.ts'
import { getPackedPools, type PackedPool } from './pool-lifecycle.ts'
import type { Overview } from './queries.ts'

// Recomputes the total assets independently of the contracts, so that a staker can audit the price of bETH. That price
// follows from balance proofs: Merkle proofs of the balances of all pools (validators) at one block, the snapshot. The
// contracts store only the sum of a proof, but each validator's balance is in the calldata that they have verified.

/** The value that a balance proof has given to a pool, in wei. */
export type ProvenPool = { readonly id: number } & (
  | { readonly kind: 'validator'; readonly amount: bigint; readonly transaction: string }
  /** It had no validator yet, so it was valued at its deposit. */
  | { readonly kind: 'deposit'; readonly amount: bigint; readonly transaction: string }
  /** Its balance is unknown: the proof was sent through another contract, or the node no longer has the transaction. */
  | { readonly kind: 'unread'; readonly amount?: undefined; readonly transaction: string }
)

/** A completed balance proof. Amounts are in wei, as of its snapshot. */
export type BalanceProof = {
  /** Seconds since 1970. */
  readonly time: number
  /** The pools that had deposited and were not closed, in the order of ids. */
  readonly pools: readonly ProvenPool[]
  /** The balance of the staking pool. */
  readonly inContract: bigint
  /** All that the network had, as the contracts have added it up. */
  readonly assets: bigint
  /** All deposits and bonds, less all payments. */
  readonly netDeposits: bigint
  readonly transactions: readonly string[]
}

/**
 * A balance proof must complete while EIP-4788 still has its beacon root: within 8,191 timestamps, so at most as many
 * blocks.
 */
const MAX_PROOF_BLOCKS = 8_192
const BALANCES_PER_LEAF = 4

/** Returns one of the four little-endian uint64 values that an SSZ leaf packs. */
const decodeUint64 = (leaf: BytesLike, position: number): bigint =>
  new DataView(getBytes(leaf).buffer).getBigUint64(8 * position, true)

/**
 * Returns the balance (wei) of each pool that has one in a proof, by the pool's id. Follows
 * `Accounting._batch` and `BeaconStates.balances`.
 * @param leaves The distinct leaves of these pools' validators in order, and then the list's length
 */
export function decodeBalances(
  leaves: readonly BytesLike[],
  pools: readonly PackedPool[],
): ReadonlyMap<number, bigint> {
  const validatorCount = Number(decodeUint64(leaves.at(-1) ?? '0x', 0))
  const proven = pools.filter(({ stage, index }) => stage !== 'deposited' && index < validatorCount)
  const getLeafIndex = ({ index }: PackedPool) => Math.floor(index / BALANCES_PER_LEAF)
  const leafIndices = [...new Set(proven.map(getLeafIndex))].sort((a, b) => a - b)
  if (leafIndices.length !== leaves.length - 1)
    throw new ClientError('NO_ANSWER', { expected: leafIndices.length + 1, actual: leaves.length })

  const leavesByIndex = new Map(leafIndices.map((leafIndex, position) => [leafIndex, leaves[position]]))
  return new Map(
    proven.map((pool) => [
      pool.id,
      decodeUint64(leavesByIndex.get(getLeafIndex(pool)) ?? '0x', pool.index % BALANCES_PER_LEAF) * WEI_PER_GWEI,
    ]),
  )
}

/**
 * The arguments of `proveBalances`, cut down to `proof.balances.leaves`. Solidity checks only the parts of calldata that
 * it reads. So a valid proof can have garbage in the others, or overlapping arrays that take minutes to decode.
 */
const PROOF_ARGUMENTS = [
  'uint256 snapshotId',
  'uint256 first',
  'uint256 pools',
  '(uint256 stateOffset, (bytes32[] leaves) balances) proof',
]

/** Decodes a call of `proveBalances`. Undefined for another call, or for offsets that only Solidity accepts. */
function decodeProof(calldata: string): { readonly first: bigint; readonly leaves: readonly BytesLike[] } | undefined {
  try {
    if (getInterface('accounting').getFunctionName(dataSlice(calldata, 0, 4)) !== 'proveBalances') return undefined

    const { first, proof } = AbiCoder.defaultAbiCoder().decode(PROOF_ARGUMENTS, dataSlice(calldata, 4))
    return { first, leaves: [...proof.balances.leaves] }
  } catch {
    return undefined
  }
}

/**
 * Returns the pools that one call of `proveBalances` has added, with the balances from its calldata.
 * @param log The call's `PoolsProven` event.
 * @param snapshotPools All pools that the snapshot includes.
 */
async function readProvenPools(
  { provider, addresses }: Network,
  log: Log,
  snapshotPools: readonly PackedPool[],
): Promise<readonly ProvenPool[]> {
  const selectPools = (first: bigint, last: bigint) => snapshotPools.filter(({ id }) => id >= first && id <= last)
  const { firstPoolId, lastPoolId } = decodeEvent('accounting', 'PoolsProven', log)
  const addedPools = selectPools(firstPoolId, lastPoolId)
  const transaction = log.transactionHash
  const sent = await provider.getTransaction(transaction).catch(ignoreIndexingError)
  // If the proof went through another contract, the calldata can hold forged balances next to the verified ones.
  const proof = sent?.to === addresses.accounting ? decodeProof(sent.data) : undefined
  if (proof === undefined) return addedPools.map(({ id }) => ({ id, kind: 'unread', transaction }))

  // The proof can start before `firstPoolId`, with pools that an earlier call has already added.
  const balances = decodeBalances(proof.leaves, selectPools(proof.first, lastPoolId))
  return addedPools.map(({ id, sent: deposit }) => {
    const balance = balances.get(id)
    return { id, kind: balance === undefined ? 'deposit' : 'validator', amount: balance ?? deposit, transaction }
  })
}

/**
 * Reads the last completed balance proof with each of its pools. Returns undefined before the first one.
 * @throws ClientError NO_ANSWER if the node does not return the proof's events.
 */
export async function getLastBalanceProof(
  network: Network,
  view: BlockView,
  { lastProvenSnapshotId }: Overview,
): Promise<BalanceProof | undefined> {
  if (lastProvenSnapshotId === 0n) return undefined

  const [snapshot, allPools] = await Promise.all([
    view.read('accounting', 'getSnapshot', lastProvenSnapshotId),
    getPackedPools(view),
  ])
  const { balance, netDeposits, timestamp, blockNumber } = snapshot
  const provenTopic = getEventTopic('accounting', 'PoolsProven')
  const completedTopic = getEventTopic('accounting', 'BalanceProofCompleted')
  const filter = {
    address: network.addresses.accounting,
    topics: [[provenTopic, completedTopic], toBeHex(lastProvenSnapshotId, 32)],
  }
  const from = Number(blockNumber)
  const logs = await getLogsPaged(network.provider, filter, {
    from,
    to: Math.min(view.block.number, from + MAX_PROOF_BLOCKS),
  })
  const completion = logs.find(({ topics }) => topics[0] === completedTopic)
  if (completion === undefined) throw new ClientError('NO_ANSWER', { snapshotId: lastProvenSnapshotId })

  // `deposited`, `closed` and snapshot ids are serial numbers from one counter, with 0 for "not yet". Keep the pools
  // that deposited before the snapshot, and were not closed before it.
  const snapshotPools = allPools.filter(
    ({ deposited, closed }) =>
      deposited !== 0n && deposited <= lastProvenSnapshotId && (closed === 0n || closed >= lastProvenSnapshotId),
  )
  const provenLogs = logs.filter(({ topics }) => topics[0] === provenTopic)
  const pools = (await readEach(provenLogs, (log) => readProvenPools(network, log, snapshotPools))).flat()
  if (pools.length < snapshotPools.length) throw new ClientError('NO_ANSWER', { snapshotId: lastProvenSnapshotId })
  return {
    time: Number(timestamp),
    pools,
    inContract: balance,
    assets: decodeEvent('accounting', 'BalanceProofCompleted', completion).assets,
    netDeposits,
    transactions: [...new Set(provenLogs.map(({ transactionHash }) => transactionHash))],
  }
}

/** The steps from a balance proof to the present total assets. Amounts are in wei. */
export type Reserves = {
  readonly validators: bigint
  readonly deposits: bigint
  /**
   * The value of the pools of kind `unread`, inferred as the contracts' sum less all known amounts. 0 without such
   * pools.
   */
  readonly unread: bigint
  /** The sum of `validators`, `deposits`, `unread` and the staking pool's own balance. */
  readonly proven: bigint
  /** Deposits and bonds less payments, since the snapshot. */
  readonly since: bigint
  /** What backs all shares: `proven` plus `since`, less the reserve (gains that are not in the share price yet). */
  readonly backing: bigint
  /** `backing` minus the total assets that the contracts report. Anything but 0 is an error. */
  readonly difference: bigint
}

/**
 * Adds up a balance proof independently of the contracts, and compares the result with their total assets.
 * @param netDeposits Wei, from `StakingPool.cashPosition` at the block of the overview.
 */
export function computeReserves(
  proof: BalanceProof,
  { reserve, totalAssets }: Pick<Overview, 'reserve' | 'totalAssets'>,
  netDeposits: bigint,
): Reserves {
  const sumByKind = (wanted: ProvenPool['kind']) =>
    proof.pools.reduce((sum, { kind, amount = 0n }) => sum + (kind === wanted ? amount : 0n), 0n)
  const validators = sumByKind('validator')
  const deposits = sumByKind('deposit')
  const known = validators + deposits + proof.inContract
  const unread = proof.pools.some(({ kind }) => kind === 'unread') ? proof.assets - known : 0n
  const since = netDeposits - proof.netDeposits
  const backing = known + unread + since - reserve
  return { validators, deposits, unread, proven: known + unread, since, backing, difference: backing - totalAssets }
}
