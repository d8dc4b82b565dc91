import type { Log, Result } from 'ethers'
import type { Call } from './actions.ts'
import { type ContractName, interfaceOf } from './contracts.ts'
import { dateOfEpoch } from './epochs.ts'
import { type Moment, type Network, timeOfBlock } from './network.ts'
import { type Overview, valueOfShares } from './queries.ts'
import { logsOf } from './rpc/logs.ts'

/** What a producer has earned and not claimed: bETH (wei), and the smallest units of CDT. */
export type Pay = { readonly ether: bigint; readonly cdt: bigint }

export async function payOf({ ask }: Moment, seen: Overview, producerId: number): Promise<Pay> {
  const { shares, cdt } = (await ask<Result>('payroll', 'payOf', producerId)).toObject()
  return { ether: valueOfShares(seen, shares), cdt }
}

/** Why bonds are charged, in the order of `IProducers.Fault`. */
const FAULTS = [
  'dealt badly in a key generation',
  'complained falsely in a key generation',
  'was absent from a ceremony',
  'its cluster let a stranger deposit first',
  'a validator of its cluster was slashed',
  'a validator of its cluster exited unasked',
  'its cluster did not serve its pool',
] as const

export type Charge = {
  readonly time: number
  readonly reason: string
  /** Wei, at the price of today. */
  readonly amount: bigint
}

type Events = readonly [contract: ContractName, event: string, indexed: readonly unknown[]]

/** Returns the events of a contract since the deployment, the oldest first. */
async function eventsOf({ provider, addresses, deploymentBlock }: Network, { block }: Moment, [name, event, indexed]: Events) {
  const contract = interfaceOf(name)
  const topics = contract.encodeFilterTopics(event, indexed)
  const logs = await logsOf(provider, { address: addresses[name], topics }, { from: deploymentBlock, to: block.number })
  return logs.map((log) => ({ log, values: contract.decodeEventLog(event, log.data, log.topics).toObject() }))
}

/** Returns what was taken from a producer's bond and why, the latest first. */
export async function charges(network: Network, at: Moment, seen: Overview, producerId: number): Promise<readonly Charge[]> {
  const events = await eventsOf(network, at, ['producers', 'BondCharged', [producerId]])
  const found = events.map(async ({ log, values: { fault, shares } }) => ({
    time: await timeOfBlock(network, log.blockNumber),
    reason: FAULTS[Number(fault)] ?? 'broke a rule that this page does not know',
    amount: valueOfShares(seen, shares),
  }))
  return (await Promise.all(found)).reverse()
}

/** What a pay sheet says of one producer. */
export type PaySheet = {
  readonly poolId: number
  /** The period ends here, in seconds since 1970. */
  readonly until: number
  /** The part of the duties in which the producer took part: 0.98 is 98 %. */
  readonly attendance: number
  /** Wei that it has earned with them, at the price of today. */
  readonly ether: bigint
}

const FULL = 10_000

/**
 * Returns the pay sheets of pools that name a producer, the oldest first. A sheet has the members'
 * attendance in the order of their places, and belongs to the cluster of its moment.
 */
export async function paySheets(
  network: Network,
  at: Moment,
  seen: Overview,
  { producerId, pools }: { readonly producerId: number; readonly pools: readonly number[] },
): Promise<readonly PaySheet[]> {
  if (pools.length === 0) return []
  const [sheets, clusters] = await Promise.all([
    eventsOf(network, at, ['payroll', 'SheetPaid', [pools]]),
    eventsOf(network, at, ['clusters', 'ClusterChanged', [pools]]),
  ])
  return sheets.flatMap(({ log, values: { poolId, until, attendance, shares } }) => {
    const isBefore = (other: Log) =>
      other.blockNumber < log.blockNumber || (other.blockNumber === log.blockNumber && other.index < log.index)
    const cluster = clusters.findLast(({ log: other, values }) => values.poolId === poolId && isBefore(other))
    const members: readonly bigint[] = cluster?.values.members.toArray() ?? []
    const place = members.indexOf(BigInt(producerId))
    if (place === -1) return []
    const part = Number(attendance[place])
    const sheet = {
      poolId: Number(poolId),
      until: dateOfEpoch(seen.anchor, until),
      attendance: part / FULL,
      ether: valueOfShares(seen, (shares * BigInt(part)) / BigInt(FULL * members.length)),
    }
    return [sheet]
  })
}

const TITLES = {
  register: 'Register a producer',
  setPeerAddress: 'Change the address',
  leaveNetwork: 'Leave the network',
  takeBond: 'Take the bond',
  addBond: 'Restore the bond',
}

/** A transaction that the command line has printed for a wallet elsewhere. */
export type PrintedCall = {
  readonly call: Call
  /** What it does, for a person. */
  readonly title: string
  /** Gets the bond back. Only a registration names it. */
  readonly owner: string | undefined
  /** Which producer moves, and where others will reach it. Only a change of the address says it. */
  readonly move: { readonly producerId: number; readonly address: string } | undefined
}

/** Returns the place in a registered address: what others dial. */
export const placeIn = (peerAddress: string): string => peerAddress.split('/p2p/', 1)[0] ?? ''

/**
 * Reads what `openpools register`, `leave` or `add-bond` has printed with `--print`: a transaction,
 * or several. Returns undefined if one of them belongs to another network.
 */
export function readPrinted({ addresses, chainId }: Network, text: string): readonly PrintedCall[] | undefined {
  const read = (json: string): PrintedCall => {
    const { chainId: wanted, to, data, value } = JSON.parse(json) as Readonly<Record<'chainId' | 'to' | 'data' | 'value', string>>
    const parsed = interfaceOf('producers').parseTransaction({ data })
    const title = TITLES[parsed?.name as keyof typeof TITLES]
    const isOurs = BigInt(wanted) === chainId && to.toLowerCase() === addresses.producers.toLowerCase()
    if (parsed === null || title === undefined || !isOurs) throw new TypeError('of another network')
    const { owner, producerId, peerAddress } = parsed.args.toObject()
    const move = parsed.name === 'setPeerAddress' ? { producerId: Number(producerId), address: placeIn(peerAddress) } : undefined
    return { call: { to, data, value: BigInt(value) }, title, owner, move }
  }
  try {
    return text.split(/(?<=})\s*(?={)/).map(read)
  } catch {
    return undefined
  }
}
