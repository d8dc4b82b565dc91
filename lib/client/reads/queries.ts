import { createContractReader, createProviderCall, DEAD_ADDRESS } from '../abi/contracts.ts'
import { ClientError } from '../errors.ts'
import { getEventLogs, getEvents } from '../logs/events.ts'
import { type BlockView, getBlockTime, type Network, readEach, toBoundedCount } from '../network.ts'
import { computeEpochAnchor, type EpochAnchor } from '../rules/epochs.ts'

const BASIS_POINTS = 10_000n
/** The ids that one call scans. Each costs the node one storage read. */
const PAGE_SIZE = 5_000n
/** More withdrawal requests than any real network has. */
const MAX_REQUESTS = 100_000_000
/** On mainnet, operators send a balance proof every second day at the latest, except during a slashing pause. */
const LATE_PROOF_SECONDS = 3 * 86_400
/** A lying node could otherwise name a time that no `Date` can hold. */
const MAX_TIME = 2 ** 40

/** The state of the whole network at one block. Amounts are in wei, times in seconds since 1970. */
export type Overview = {
  readonly blockNumber: number
  readonly time: number
  /** The current epoch and its start, to convert other epochs into dates. */
  readonly anchor: EpochAnchor
  /** The value of all shares, which is the total supply of bETH. One share is worth `totalAssets / totalShares`. */
  readonly totalAssets: bigint
  readonly totalShares: bigint
  /** The largest deposit that is accepted now. */
  readonly maxDeposit: bigint
  /** ETH that neither requests nor new pools need. If it is negative, validators have to return that much. */
  readonly freeEther: bigint
  /** ETH that is allocated to requested pools. Withdrawals cannot use it. */
  readonly allocatedEther: bigint
  /** Proven rewards that have not been released into the share price yet. */
  readonly reserve: bigint
  /** The value of all producers' bonds. It is a part of `totalAssets`. */
  readonly bonds: bigint
  /** When the balances of all pools were last proven. Before the first balance proof, the time of the deployment. */
  readonly lastProofAt: number
  /** The snapshot of the last completed balance proof, or 0. The price history grows only when this changes. */
  readonly lastProvenSnapshotId: bigint
  /** Whether the last balance proof is older than `staleAfter`. Deposits are refused until the next one. */
  readonly isStale: boolean
  /**
   * From when anyone can wind the network down, unless a balance proof comes first. It is set only while that proof is
   * late: after three days on mainnet, or once the price is stale.
   */
  readonly windDownFrom: number | undefined
  /** Whether the network has been wound down. It then accepts no deposits and no requests, for good. */
  readonly isWoundDown: boolean
  readonly lastRequestId: bigint
  /** The last balance proof covers the requests made until this time. It is 0 during a slashing pause. */
  readonly payableUntil: number
  /** Whether a mass slashing is waiting for its penalties. Meanwhile deposits and payments are paused. */
  readonly isSlashingPaused: boolean
  /** Whether a pool was reported as slashed after the last proven snapshot, so that the price does not show it yet. */
  readonly hasUnprovenSlashing: boolean
}

/**
 * Reads the state of the whole network: the share price, the deposit limit, and whether anything is paused.
 * @throws ClientError NO_ANSWER if the node returns values that no deployment can have.
 * @example
 * const { totalAssets, maxDeposit } = await getOverview(network, await getLatestView(network))
 * console.log(`${formatEther(totalAssets)} ETH staked, capacity for ${formatEther(maxDeposit)} more`)
 */
export async function getOverview(network: Network, view: BlockView): Promise<Overview> {
  const { block, read } = view
  const [
    totalAssets,
    totalShares,
    maxDeposit,
    freeEther,
    allocatedEther,
    reserve,
    lastProofAt,
    lastRequestId,
    isWoundDown,
    isSlashingPaused,
    lastProvenSnapshotId,
    lastSlashingSerial,
    payableUntil,
    totalBondShares,
    anchor,
  ] = await Promise.all([
    read('stakingPool', 'totalSupply'),
    read('stakingPool', 'totalShares'),
    read('stakingPool', 'maxDeposit'),
    read('stakingPool', 'freeEther'),
    read('stakingPool', 'allocatedEther'),
    read('stakingPool', 'reserve'),
    read('stakingPool', 'lastProofAt'),
    read('stakingPool', 'lastRequestId'),
    read('stakingPool', 'isWoundDown'),
    read('stakingPool', 'isSlashingPaused'),
    read('accounting', 'lastProvenSnapshotId'),
    read('pools', 'lastSlashingSerial'),
    read('accounting', 'payableUntil'),
    read('producers', 'totalBondShares'),
    readEpochAnchor(network, view),
  ])
  toBoundedCount(lastRequestId, MAX_REQUESTS)
  // The deployment mints dead shares that nobody can burn, so a real network never has none.
  if (totalShares === 0n) throw new ClientError('NO_ANSWER', { totalShares })

  const proofAge = block.timestamp - Number(lastProofAt)
  const isStale = proofAge > network.staleAfter
  const lateAfter = Math.max(LATE_PROOF_SECONDS, 3 * network.balanceProofInterval)
  const isLate = !isWoundDown && (isStale || (!isSlashingPaused && proofAge > lateAfter))
  return {
    blockNumber: block.number,
    time: block.timestamp,
    anchor,
    totalAssets,
    totalShares,
    maxDeposit,
    freeEther,
    allocatedEther,
    reserve,
    bonds: convertToAssets({ totalAssets, totalShares }, totalBondShares),
    lastProofAt: Number(lastProofAt),
    lastProvenSnapshotId,
    isStale,
    windDownFrom: isLate ? Math.min(Number(await read('windDown', 'declarableFrom')), MAX_TIME) : undefined,
    isWoundDown,
    lastRequestId,
    payableUntil: Number(payableUntil),
    isSlashingPaused,
    hasUnprovenSlashing: lastSlashingSerial !== 0n && lastSlashingSerial >= lastProvenSnapshotId,
  }
}

/** Takes the slot from the `Clock` contract, so that the dates shown agree with what the contracts will do. */
async function readEpochAnchor(network: Network, { block, read }: BlockView): Promise<EpochAnchor> {
  const current = { time: block.timestamp, slot: Number(await read('clock', 'slot')) }
  return computeEpochAnchor(network, current, async () => {
    const readAtParent = createContractReader(network.addresses, createProviderCall(network.provider, block.number - 1))
    const [time, slot] = await Promise.all([getBlockTime(network, block.number - 1), readAtParent('clock', 'slot')])
    return { time, slot: Number(slot) }
  })
}

/**
 * Returns the loss (wei) that the reserve and the bonds absorb before stakers lose anything. After a wind-down it is
 * 0, because bonds then lose at the same rate as all other shares.
 */
export function computeLossCover({ reserve, bonds, isWoundDown }: Overview): bigint {
  return isWoundDown ? 0n : reserve + bonds
}

/**
 * After a wind-down, returns how much of the network's ETH has come back for redemption, from 0 to 1. The contract
 * hides its totals, but no one redeems the dead shares, so they show what each share has been due so far.
 */
export async function getReturnedFraction({ read }: BlockView, overview: Overview): Promise<number> {
  const [due, shares] = await Promise.all([
    read('windDown', 'redeemable', DEAD_ADDRESS),
    read('stakingPool', 'sharesOf', DEAD_ADDRESS),
  ])
  const value = convertToAssets(overview, shares)
  return due >= value ? 1 : Number(due) / Number(value)
}

/**
 * Returns the exit fee of a withdrawal request in wei, rounded as the contracts round it.
 * @example
 * const amount = parseEther('1')
 * const payout = amount - computeExitFee(network, amount)
 */
export function computeExitFee(network: Pick<Network, 'exitFee'>, amount: bigint): bigint {
  return amount - (amount * (BASIS_POINTS - BigInt(network.exitFee))) / BASIS_POINTS
}

/** What an account holds. */
export type Position = {
  /** Its ETH, in wei. */
  readonly ether: bigint
  /** The shares behind its bETH. They stay the same while their value grows. */
  readonly shares: bigint
  /** Its wBondETH. One wBondETH is one share. */
  readonly wrapped: bigint
}

/**
 * Reads an account's ETH, bETH and wBondETH.
 * @example
 * const { shares, wrapped } = await getPosition(network, view, account)
 * const staked = convertToAssets(overview, shares + wrapped)
 */
export async function getPosition(network: Network, view: BlockView, account: string): Promise<Position> {
  const { block, read } = view
  const [ether, shares, wrapped] = await Promise.all([
    network.provider.getBalance(account, block.number),
    read('stakingPool', 'sharesOf', account),
    read('wrappedBondEther', 'balanceOf', account),
  ])
  return { ether, shares, wrapped }
}

/**
 * Returns the value of shares, or of wBondETH, in wei. It rounds down, as the contracts do.
 * @example
 * const priceOfOneWrapped = convertToAssets(overview, parseEther('1'))
 */
export function convertToAssets(price: Pick<Overview, 'totalAssets' | 'totalShares'>, shares: bigint): bigint {
  return (shares * price.totalAssets) / price.totalShares
}

/** Returns the value (wei) of an account's bETH and wBondETH together. */
export function computeStakeValue(overview: Overview, { shares, wrapped }: Position): bigint {
  return convertToAssets(overview, shares + wrapped)
}

export type RequestStage = 'awaitingProof' | 'awaitingEther' | 'ready'

/** A withdrawal request that has not been claimed in full. */
export type WithdrawalRequest = {
  /** The id of its ERC-721 token. */
  readonly id: bigint
  /**
   * `awaitingProof` until a balance proof covers it, which takes `minRequestAge` and no slashing pause.
   * `awaitingEther` while validators return its ETH. `ready` when all of it can be claimed.
   */
  readonly stage: RequestStage
  /** Wei after the exit fee: the most that is still to come, or the final payment if it is `ready`. */
  readonly amount: bigint
  /** Wei that can be claimed now. A request can be paid in parts. */
  readonly claimable: bigint
  /** Seconds since 1970. */
  readonly requestedAt: number
}

/**
 * Reads the withdrawal requests that an account owns, the oldest first.
 * @param limit If there are more requests, only the largest ones are returned.
 * @example
 * for (const { id, stage, amount } of await getWithdrawalRequests(view, overview, account)) {
 *   console.log(`request ${id} for ${formatEther(amount)} ETH: ${stage}`)
 * }
 */
export async function getWithdrawalRequests(
  view: BlockView,
  overview: Overview,
  owner: string,
  limit: number = Number.POSITIVE_INFINITY,
): Promise<readonly WithdrawalRequest[]> {
  const requests = await getRequestsById(view, overview, await getOwnedRequestIds(view, overview, owner))
  if (requests.length <= limit) return requests

  // Anybody can give an account thousands of tiny requests, which must not hide its own.
  const largest = new Set(requests.toSorted((a, b) => Number(sumRequest(b) - sumRequest(a))).slice(0, limit))
  return requests.filter((request) => largest.has(request))
}

/** Reads the ids of an account's open withdrawal requests, in ascending order. */
export async function getOwnedRequestIds(
  { read, readWords }: BlockView,
  { lastRequestId }: Overview,
  owner: string,
): Promise<readonly bigint[]> {
  const ownedCount = Number(await read('withdrawalQueue', 'balanceOf', owner))
  const requestIds: bigint[] = []

  // Scan from the newest id down and stop when all are found: most accounts have only recent requests, or none.
  for (let last = lastRequestId; requestIds.length < ownedCount && last > 0n; last -= PAGE_SIZE) {
    const first = last > PAGE_SIZE ? last - PAGE_SIZE + 1n : 1n
    requestIds.unshift(...(await readWords('withdrawalQueue', 'requestsOf', owner, first, last - first + 1n)))
  }

  return requestIds
}

/** Reads open withdrawal requests, in the order of `ids`. */
export function getRequestsById(
  { read }: BlockView,
  overview: Overview,
  ids: readonly bigint[],
): Promise<readonly WithdrawalRequest[]> {
  return readEach(ids, async (id) => {
    const { value, shares, requestedAt, claimable, isPaid } = await read('withdrawalQueue', 'request', id)
    const unpaidStage = requestedAt <= overview.payableUntil ? 'awaitingEther' : 'awaitingProof'
    // A request that is waiting bears losses, but gets no gains.
    const worth = convertToAssets(overview, shares)
    const amount = isPaid || value < worth ? value : worth
    return { id, stage: isPaid ? 'ready' : unpaidStage, amount, claimable, requestedAt: Number(requestedAt) }
  })
}

/** Returns the most wei that a request will still pay, with the part that can be claimed now. */
export const sumRequest = ({ stage, amount, claimable }: WithdrawalRequest): bigint =>
  stage === 'ready' ? amount : amount + claimable

/** Returns the wei below which an amount counts as dust: half of the smallest deposit. */
const getDustLimit = ({ minDeposit }: Pick<Network, 'minDeposit'>): bigint => minDeposit / 2n

/**
 * Returns whether a request is below `getDustLimit`. Anyone can give an account thousands of these for the price of
 * gas, and so make its owner pay far more gas than they are worth.
 */
export const isDust = (network: Pick<Network, 'minDeposit'>, request: WithdrawalRequest): boolean =>
  sumRequest(request) < getDustLimit(network)

/** Leaves out dust, unless there is nothing else. */
export function dropDust(
  network: Pick<Network, 'minDeposit'>,
  requests: readonly WithdrawalRequest[],
): readonly WithdrawalRequest[] {
  const larger = requests.filter((request) => !isDust(network, request))
  return larger.length > 0 ? larger : requests
}

/**
 * Returns the wei that stake worth `value` (wei) can be redeemed for so far, if it was never redeemed.
 * @param returned The result of `getReturnedFraction`.
 */
const computeReturnedPart = (value: bigint, returned: number): bigint => BigInt(Math.floor(Number(value) * returned))

/** What an account can redeem after a wind-down. `redeemable` is the result of `WindDown.redeemable`, in wei. */
type Redeemables = Pick<Position, 'wrapped'> & {
  readonly redeemable: bigint
  readonly requests: readonly WithdrawalRequest[]
}

/** Returns the wei that requests have not been paid yet. */
export const sumUnpaid = (requests: readonly WithdrawalRequest[]): bigint =>
  requests.reduce((sum, { stage, amount }) => (stage === 'ready' ? sum : sum + amount), 0n)

/**
 * Estimates the wei that an account gets now for its bETH, its wBondETH and these requests. It errs low: for wBondETH
 * and requests, it leaves out unproven rewards and the refund of the exit fee.
 * @param returned The result of `getReturnedFraction`.
 */
export function estimateRedemption(
  overview: Overview,
  { redeemable, wrapped, requests }: Redeemables,
  returned: number,
): bigint {
  const claimable = requests.reduce((sum, request) => sum + request.claimable, 0n)
  // The contract counts wBondETH and unpaid requests only once they are bETH again.
  return (
    redeemable + claimable + computeReturnedPart(sumUnpaid(requests) + convertToAssets(overview, wrapped), returned)
  )
}

/**
 * Estimates the wei that an account will get beyond `estimateRedemption`, if the validators return their last proven
 * balances.
 * @param shares Those of its bETH and wBondETH, and those that it has redeemed, which keep their claim.
 */
export function estimateLaterRedemptions(
  overview: Overview,
  { shares, requests }: { readonly shares: bigint; readonly requests: readonly WithdrawalRequest[] },
  returned: number,
): bigint {
  return computeReturnedPart(convertToAssets(overview, shares) + sumUnpaid(requests), 1 - returned)
}

/**
 * Reads the shares that an account has handed in since the wind-down. The contract has no view for them.
 * @throws Like `getEvents`.
 */
export async function getRedeemedShares(network: Network, view: BlockView, owner: string): Promise<bigint> {
  const redemptions = await getEventLogs(network, view, { contract: 'windDown', event: 'Redeemed', indexed: [owner] })
  const [first] = redemptions
  if (first === undefined) return 0n

  const transfers = await getEvents(network, view, {
    contract: 'stakingPool',
    event: 'SharesTransferred',
    indexed: [owner, network.addresses.windDown],
    fromBlock: first.blockNumber,
  })
  // A plain transfer to the contract has the same log, but earns no claim.
  const hashes = new Set(redemptions.map(({ transactionHash }) => transactionHash))
  return transfers.reduce((sum, { log, values }) => (hashes.has(log.transactionHash) ? sum + values.shares : sum), 0n)
}

/** A position of locked CDT. Times are in seconds since 1970. */
export type CdtPosition = {
  readonly id: bigint
  /** CDT, with 18 decimals. */
  readonly amount: bigint
  readonly start: number
  readonly unlockableAt: number
  /** bETH (wei) that can be claimed. */
  readonly earned: bigint
}

/** Reads an account's positions of locked CDT, the oldest first. Those with neither CDT nor earnings are left out. */
export async function getCdtPositions(
  { read }: BlockView,
  overview: Overview,
  owner: string,
): Promise<readonly CdtPosition[]> {
  const positionIds: bigint[] = []

  for (;;) {
    const page = await read('cdtStaking', 'positionsOf', owner, positionIds.length, PAGE_SIZE)
    positionIds.push(...page)
    if (BigInt(page.length) !== PAGE_SIZE) break
  }

  const positions = await Promise.all(
    positionIds.map(async (id) => {
      const { amount, start, unlockableAt, earned } = await read('cdtStaking', 'position', id)
      return {
        id,
        amount,
        start: Number(start),
        unlockableAt: Number(unlockableAt),
        earned: convertToAssets(overview, earned),
      }
    }),
  )
  return positions.filter(({ amount, earned }) => amount > 0n || earned > 0n)
}
