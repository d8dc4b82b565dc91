import { formatEther } from 'ethers'
import type { AccountHistory, AccountRow, ProducerHistory, ProducerRow } from './rows.ts'

type Field<Row> = Row extends unknown ? keyof Row : never

// Users' programs read these columns by position, so a new one goes to the end.
const ACCOUNT_COLUMNS: Readonly<Record<Field<AccountRow>, string>> = {
  time: 'time (UTC)',
  type: 'type',
  stakeChange: 'stake change (ETH)',
  exitFee: 'exit fee (ETH)',
  claimed: 'claimed (ETH)',
  stake: 'stake (ETH)',
  transaction: 'transaction',
  requestLoss: 'request loss (ETH)',
  counterparty: 'counterparty',
  block: 'block',
  balance: 'bETH',
  wrapped: 'wBondETH',
  request: 'request (ETH)',
}
const PRODUCER_COLUMNS: Readonly<Record<Field<ProducerRow>, string>> = {
  time: 'time (UTC)',
  type: 'type',
  bondChange: 'bond change (ETH)',
  pay: 'pay (ETH)',
  cdt: 'pay (CDT)',
  bond: 'bond (ETH)',
  transaction: 'transaction',
  block: 'block',
}

/** A spreadsheet with a decimal comma would read 29.985 as 29985. With all 18 decimals, it cannot. */
const formatAmount = (wei: bigint): string => formatEther(wei).replace(/\d+$/, (decimals) => decimals.padEnd(18, '0'))

// No cell needs quotes: each is a number, a date, a hash, an address or one of our own types.
function formatCell(row: AccountRow | ProducerRow, field: string): string {
  if (field === 'time') return new Date(row.time * 1_000).toISOString()

  const value: unknown = Reflect.get(row, field)
  return typeof value === 'bigint' ? formatAmount(value) : String(value ?? '')
}

/**
 * Returns a history as the CSV file that the page and `openpools history` give. Amounts are in ETH, with 18 decimals.
 * @example
 * console.log(formatHistoryCsv(await getAccountHistory(network, view, account)))
 */
export function formatHistoryCsv(history: AccountHistory | ProducerHistory): string {
  const columns = 'address' in history ? ACCOUNT_COLUMNS : PRODUCER_COLUMNS
  const fields = Object.keys(columns)
  const lines = history.rows.map((row) => fields.map((field) => formatCell(row, field)))
  return [Object.values(columns), ...lines].map((cells) => `${cells.join(',')}\r\n`).join('')
}
