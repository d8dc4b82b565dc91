import { formatEther, ZeroAddress } from 'ethers'
import { getEvents } from '#client/events.ts'
import type { Gain, RecordedMovement } from '#client/history.ts'
import { type BlockView, getBlockTime, type Network, readEach } from '#client/network.ts'

/** ETH that an account received by claiming a withdrawal request. */
export type Claim = { readonly time: number; readonly amount: bigint; readonly transactionHash: string }

/** A line of the file. Amounts are in wei. */
type Row = {
  readonly time: number
  readonly type: string
  /** All changes add up to the stake. A claim has none: the stake shrank with the request. */
  readonly stakeChange?: bigint
  readonly exitFee?: bigint | undefined
  readonly claimed?: bigint
  readonly stake?: bigint
  readonly transactionHash?: string
}

const HEADER = 'time (UTC),type,stake change (ETH),exit fee (ETH),claimed (ETH),stake (ETH),transaction'

/** Reads all claims that paid ETH to `receiver`, the oldest first. */
export async function getClaims(network: Network, view: BlockView, receiver: string): Promise<readonly Claim[]> {
  const query = { contract: 'withdrawalQueue', event: 'WithdrawalClaimed', indexed: [null, receiver] } as const
  const events = await getEvents(network, view, query)
  return readEach(events, async ({ log, values }) => ({
    time: await getBlockTime(network, log.blockNumber),
    amount: values.amount,
    transactionHash: log.transactionHash,
  }))
}

function classifyMovement({ shares, exitFee, counterparty }: RecordedMovement): string {
  const isInflow = shares > 0n
  if (exitFee !== undefined) return isInflow ? 'withdrawal reversed' : 'withdrawal request'
  if (counterparty === ZeroAddress) return isInflow ? 'deposit' : 'redemption'
  return isInflow ? 'transfer in' : 'transfer out'
}

function formatRow({ time, type, stakeChange, exitFee, claimed, stake, transactionHash = '' }: Row): string {
  const amounts = [stakeChange, exitFee, claimed, stake].map((wei) => (wei === undefined ? '' : formatEther(wei)))
  return [new Date(time * 1_000).toISOString(), type, ...amounts, transactionHash].join(',')
}

/** Returns a CSV file with all deposits, transfers, withdrawals and rewards of an account, exact to the wei. */
export function createTaxFile(gains: readonly Gain<RecordedMovement>[], claims: readonly Claim[]): string {
  const rows: Row[] = []

  for (const { time, gain, balance, movements } of gains) {
    for (const movement of movements) {
      rows.push({ ...movement, type: classifyMovement(movement), stakeChange: movement.amount })
    }

    rows.push({ time, type: 'reward', stakeChange: gain, stake: balance })
  }

  for (const claim of claims) rows.push({ ...claim, type: 'withdrawal claim', claimed: claim.amount })
  rows.sort((a, b) => a.time - b.time)
  return [HEADER, ...rows.map(formatRow), ''].join('\r\n')
}
