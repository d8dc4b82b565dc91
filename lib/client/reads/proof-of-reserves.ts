import { AbiCoder, type BytesLike, dataSlice, getBytes, type Log, toBeHex } from 'ethers'
import { WEI_PER_GWEI } from '#common/amounts.ts'
import { getLogsPaged } from '#rpc/logs.ts'
import { createMissingLogsError } from '#rpc/missing-logs.ts'
import { ignoreIndexingError } from '#rpc/receipt.ts'
import { getInterface } from '../abi/contracts.ts'
import { ClientError } from '../errors.ts'
import { decodeEvent, getEventTopic } from '../logs/events.ts'
import { type BlockView, type Network, readEach } from '../network.ts'
import { getPackedRange, type PackedPool } from './pool-lifecycle.ts'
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

/** The totals of a completed balance proof. Amounts are in wei, as of its snapshot. */
type ProofSummary = {
  /** Seconds since 1970. */
  readonly time: number
  /** The balance of the staking pool. */
  readonly inContract: bigint
  /** All that the network had, as the contracts have added it up. */
  readonly assets: bigint
  /** All deposits and bonds, less all payments. */
  readonly netDeposits: bigint
  readonly transactions: readonly string[]
}

/** A completed balance proof. `pools` had deposited and were not closed at its snapshot, and are in the order of ids. */
export type BalanceProof = ProofSummary & { readonly pools: readonly ProvenPool[] }

/** A completed balance proof whose transactions are downloaded on demand, and only once. Together they can be megabytes. */
export type OpenedProof = ProofSummary & {
  /** Reads those of `poolIds` that the proof includes, in the order of ids. Without ids, it reads all. */
  readPools(view: BlockView, poolIds?: readonly number[]): Promise<readonly ProvenPool[]>
}

/** One call of `proveBalances`, and the range of ids that it has added. */
type ProofCall = { readonly transaction: string; readonly firstId: number; readonly lastId: number }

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
 * Returns whether a snapshot includes a pool. `deposited`, `closed` and snapshot ids are serial numbers from one
 * counter, with 0 for "not yet".
 */
const isInSnapshot = ({ deposited, closed }: PackedPool, snapshotId: bigint): boolean =>
  deposited !== 0n && deposited <= snapshotId && (closed === 0n || closed >= snapshotId)

/** Returns the pools that one call of `proveBalances` has added, with the balances from its calldata. */
async function readProvenPools(
  { provider, addresses }: Network,
  view: BlockView,
  snapshotId: bigint,
  { transaction, firstId, lastId }: ProofCall,
): Promise<readonly ProvenPool[]> {
  const sent = await provider.getTransaction(transaction).catch(ignoreIndexingError)
  // If the proof went through another contract, the calldata can hold forged balances next to the verified ones.
  const proof = sent?.to === addresses.accounting ? decodeProof(sent.data) : undefined
  // The proof can start before `firstId`, with pools that an earlier call has already added.
  const range = await getPackedRange(view, Number(proof?.first ?? firstId), lastId)
  const provenPools = range.filter((pool) => isInSnapshot(pool, snapshotId))
  const addedPools = provenPools.filter(({ id }) => id >= firstId)
  if (proof === undefined) return addedPools.map(({ id }) => ({ id, kind: 'unread', transaction }))

  const balances = decodeBalances(proof.leaves, provenPools)
  return addedPools.map(({ id, sent: deposit }) => {
    const balance = balances.get(id)
    return { id, kind: balance === undefined ? 'deposit' : 'validator', amount: balance ?? deposit, transaction }
  })
}

function createProvenPoolReader(
  network: Network,
  snapshotId: bigint,
  calls: readonly ProofCall[],
): OpenedProof['readPools'] {
  const cache = new Map<ProofCall, Promise<readonly ProvenPool[]>>()

  const readCall = (view: BlockView, call: ProofCall) => {
    const pools = cache.get(call) ?? readProvenPools(network, view, snapshotId, call)
    cache.set(call, pools)
    pools.catch(() => cache.delete(call))
    return pools
  }

  return async (view, poolIds) => {
    const wanted = calls.filter(({ firstId, lastId }) => poolIds?.some((id) => id >= firstId && id <= lastId) ?? true)
    const pools = (await readEach(wanted, (call) => readCall(view, call))).flat()
    return pools.filter(({ id }) => poolIds?.includes(id) ?? true)
  }
}

function toProofCall(log: Log): ProofCall {
  const { firstPoolId, lastPoolId } = decodeEvent('accounting', 'PoolsProven', log)
  return { transaction: log.transactionHash, firstId: Number(firstPoolId), lastId: Number(lastPoolId) }
}

/** Returns whether the calls have added the ids from 1 to `lastPoolId`, each once. */
const coversAllPools = (calls: readonly ProofCall[], lastPoolId: number): boolean =>
  calls.at(-1)?.lastId === lastPoolId &&
  calls.every(({ firstId }, index) => firstId === (calls[index - 1]?.lastId ?? 0) + 1)

/**
 * Reads the events of the last completed balance proof, but none of its pools yet. Returns undefined before the first one.
 * @throws ChainError HISTORY_PRUNED if the node does not return the proof's events.
 */
export async function openLastBalanceProof(
  network: Network,
  view: BlockView,
  { lastProvenSnapshotId }: Overview,
): Promise<OpenedProof | undefined> {
  if (lastProvenSnapshotId === 0n) return undefined

  const snapshot = await view.read('accounting', 'getSnapshot', lastProvenSnapshotId)
  const { balance, netDeposits, timestamp, blockNumber, lastPoolId } = snapshot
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
  const calls = logs.filter(({ topics }) => topics[0] === provenTopic).map(toProofCall)
  if (completion === undefined || !coversAllPools(calls, Number(lastPoolId)))
    throw createMissingLogsError('the last balance proof')

  return {
    time: Number(timestamp),
    inContract: balance,
    assets: decodeEvent('accounting', 'BalanceProofCompleted', completion).assets,
    netDeposits,
    transactions: [...new Set(calls.map(({ transaction }) => transaction))],
    readPools: createProvenPoolReader(network, lastProvenSnapshotId, calls),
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
