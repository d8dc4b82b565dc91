// Reads what has happened to an account from the logs, and notices new events with one request for each new block.
import { type Log, zeroPadValue } from 'ethers'
import { getEventLogs, getEventTopic, getLogTime } from '#client/events.ts'
import { getMovements, type RecordedMovement } from '#client/history.ts'
import type { BlockView, Network } from '#client/network.ts'
import { getLogsPaged } from '#rpc/logs.ts'

/** An account, with the shares behind its bETH and wBondETH together at the view's block. */
export type Holder = { readonly address: string; readonly shares: bigint }

/** Wei that an account has received from our contracts. `time` is in seconds since 1970. */
export type Payment = { readonly time: number; readonly amount: bigint; readonly transactionHash: string }

export type AccountEvents = {
  readonly movements: readonly RecordedMovement[]
  /** The `WithdrawalClaimed` logs, the oldest first. */
  readonly claims: readonly Log[]
  /** The transactions in which the account withdrew a bond, or was repaid for upkeep. */
  readonly bondWithdrawals: ReadonlySet<string>
  readonly upkeepClaims: ReadonlySet<string>
}

/** Converts the log of a payment of `amount` (wei). */
export const toPayment = async (network: Network, log: Log, amount: bigint): Promise<Payment> => ({
  time: await getLogTime(network, log),
  amount,
  transactionHash: log.transactionHash,
})

const getClaimTopic = () => getEventTopic('withdrawalQueue', 'WithdrawalClaimed')

async function readEvents(network: Network, view: BlockView, { address, shares }: Holder): Promise<AccountEvents> {
  const { provider, addresses, deploymentBlock } = network
  const claimFilter = { address: addresses.withdrawalQueue, topics: [getClaimTopic(), null, zeroPadValue(address, 32)] }
  const [movements, claims] = await Promise.all([
    getMovements(network, view, address, shares),
    getLogsPaged(provider, claimFilter, { from: deploymentBlock, to: view.block.number }),
  ])

  const senders = new Set(movements.map(({ counterparty }) => counterparty))
  const [bonds, upkeep] = await Promise.all([
    senders.has(addresses.producers)
      ? getEventLogs(network, view, { contract: 'producers', event: 'BondWithdrawn', indexed: [null, address] })
      : [],
    senders.has(addresses.payroll)
      ? getEventLogs(network, view, { contract: 'payroll', event: 'UpkeepClaimed', indexed: [address] })
      : [],
  ])

  const toHashes = (logs: readonly Log[]) => new Set(logs.map(({ transactionHash }) => transactionHash))
  return { movements, claims, bondWithdrawals: toHashes(bonds), upkeepClaims: toHashes(upkeep) }
}

/** An account's events up to and including `block`. */
type Snapshot = Holder & { readonly block: BlockView['block']; readonly events: AccountEvents }

/** Each network has its own entry, so that the public node's answer is never taken for the wallet's. */
const snapshots = new WeakMap<Network, Snapshot>()

/** Returns whether a snapshot still has all events. If the shares are the same and none came in, none went out. */
async function isComplete({ provider, addresses }: Network, { block }: BlockView, holder: Holder, old: Snapshot) {
  if (old.address !== holder.address || old.shares !== holder.shares) return false
  if (block.number <= old.block.number) return block.hash === old.block.hash

  const isNext = block.number === old.block.number + 1
  const canonicalHash = isNext ? block.parentHash : (await provider.getBlock(old.block.number))?.hash
  if (canonicalHash !== old.block.hash) return false

  const inflows = {
    address: [addresses.stakingPool, addresses.wrappedBondEther, addresses.withdrawalQueue],
    topics: [[getEventTopic('stakingPool', 'Transfer'), getClaimTopic()], null, zeroPadValue(holder.address, 32)],
  }
  return (await getLogsPaged(provider, inflows, { from: old.block.number + 1, to: block.number })).length === 0
}

/**
 * Returns an account's events up to the view's block. It scans the old logs again only after a new event.
 * @throws Like `getMovements`.
 */
export async function getAccountEvents(network: Network, view: BlockView, holder: Holder): Promise<AccountEvents> {
  const old = snapshots.get(network)
  const isKnown = old !== undefined && (await isComplete(network, view, holder, old))
  const events = isKnown ? old.events : await readEvents(network, view, holder)
  snapshots.set(network, { ...holder, block: view.block, events })
  return events
}
