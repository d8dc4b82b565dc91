import { formatEther, type Log, ZeroAddress } from 'ethers'
import { getEventLogs, getEvents } from '#client/events.ts'
import type { Gain, RecordedMovement } from '#client/history.ts'
import { type BlockView, getBlockTime, type Network, readEach } from '#client/network.ts'

type Gains = readonly Gain<RecordedMovement>[]

/** A line of the file. Amounts are in wei. */
type Row = {
  readonly time: number
  readonly type: string
  /** All changes add up to the stake. A payment of ETH has none: the stake shrank earlier. */
  readonly stakeChange?: bigint
  readonly exitFee?: bigint | undefined
  readonly claimed?: bigint
  readonly stake?: bigint
  readonly transactionHash?: string
}

const HEADER = 'time (UTC),type,stake change (ETH),exit fee (ETH),claimed (ETH),stake (ETH),transaction'

/** What the file needs besides an account's movements. */
export type Payments = {
  /** The ETH that the account has received from our contracts. */
  readonly rows: readonly Row[]
  /** The transactions in which the account withdrew a bond, or was repaid for upkeep. */
  readonly bondWithdrawals: ReadonlySet<string>
  readonly upkeepClaims: ReadonlySet<string>
}

type Account = { readonly address: string; readonly gains: Gains; readonly isWoundDown: boolean }

/** Reads the events that explain the payments to an account. It skips those that the account cannot have. */
export async function getPayments(network: Network, view: BlockView, account: Account): Promise<Payments> {
  const { address, gains, isWoundDown } = account
  const { payroll, producers } = network.addresses
  const senders = new Set(gains.flatMap(({ movements }) => movements.map(({ counterparty }) => counterparty)))

  const [claims, redemptions, bonds, upkeep] = await Promise.all([
    getEvents(network, view, { contract: 'withdrawalQueue', event: 'WithdrawalClaimed', indexed: [null, address] }),
    isWoundDown ? getEvents(network, view, { contract: 'windDown', event: 'Redeemed', indexed: [address] }) : [],
    senders.has(producers)
      ? getEventLogs(network, view, { contract: 'producers', event: 'BondWithdrawn', indexed: [null, address] })
      : [],
    senders.has(payroll)
      ? getEventLogs(network, view, { contract: 'payroll', event: 'UpkeepClaimed', indexed: [address] })
      : [],
  ])

  const toRows = (type: string, events: typeof claims | typeof redemptions): Promise<readonly Row[]> =>
    readEach([...events], async ({ log, values }) => ({
      time: await getBlockTime(network, log.blockNumber),
      type,
      claimed: values.amount,
      transactionHash: log.transactionHash,
    }))
  const toHashes = (logs: readonly Log[]) => new Set(logs.map(({ transactionHash }) => transactionHash))

  return {
    rows: [...(await toRows('withdrawal claim', claims)), ...(await toRows('wind-down payment', redemptions))],
    bondWithdrawals: toHashes(bonds),
    upkeepClaims: toHashes(upkeep),
  }
}

function classifyMovement({ addresses }: Network, movement: RecordedMovement, payments: Payments): string {
  const { shares, exitFee, counterparty, transactionHash } = movement

  if (shares < 0n) {
    if (exitFee !== undefined) return 'withdrawal request'
    if (counterparty === addresses.windDown) return 'wind-down redemption'
    return counterparty === ZeroAddress ? 'redemption' : 'transfer out'
  }

  switch (counterparty) {
    case ZeroAddress:
      return 'deposit'
    case addresses.withdrawalQueue:
      return 'withdrawal reversed'
    case addresses.payroll:
      return payments.upkeepClaims.has(transactionHash) ? 'upkeep pay' : 'producer pay'
    case addresses.producers:
      return payments.bondWithdrawals.has(transactionHash) ? 'bond withdrawal' : 'dispute reward'
    case addresses.cdtStaking:
      return 'CDT earnings'
    default:
      return 'transfer in'
  }
}

function formatRow({ time, type, stakeChange, exitFee, claimed, stake, transactionHash = '' }: Row): string {
  const amounts = [stakeChange, exitFee, claimed, stake].map((wei) => (wei === undefined ? '' : formatEther(wei)))
  return [new Date(time * 1_000).toISOString(), type, ...amounts, transactionHash].join(',')
}

/** Returns a CSV file with all deposits, transfers, withdrawals and rewards of an account, exact to the wei. */
export function createTaxFile(network: Network, gains: Gains, payments: Payments): string {
  const rows: Row[] = []

  for (const { time, gain, balance, movements } of gains) {
    for (const movement of movements) {
      rows.push({ ...movement, type: classifyMovement(network, movement, payments), stakeChange: movement.amount })
    }

    rows.push({ time, type: 'reward', stakeChange: gain, stake: balance })
  }

  rows.push(...payments.rows)
  rows.sort((a, b) => a.time - b.time)
  return [HEADER, ...rows.map(formatRow), ''].join('\r\n')
}
