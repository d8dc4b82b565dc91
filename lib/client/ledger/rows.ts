// The rows of a history. Amounts are in wei, and a row leaves out the fields that it does not use.

/** The block of a row. */
export type Dated = {
  /** The block's timestamp, in seconds since 1970. */
  readonly time: number
  readonly block: number
}

/** The events that change an account's stake, and name no one else. */
export type PlainStakeType =
  | 'deposit'
  | 'wind-down redemption'
  | 'producer pay'
  | 'upkeep pay'
  | 'bond withdrawal'
  | 'dispute reward'
  | 'CDT earnings'

type StakeChange = { readonly stakeChange: bigint; readonly transaction: string }

/** What has happened to an account in a transaction. */
export type AccountEvent =
  | ({ readonly type: PlainStakeType } & StakeChange)
  | ({ readonly type: 'transfer in' | 'transfer out'; readonly counterparty: string } & StakeChange)
  | ({ readonly type: 'withdrawal request'; readonly exitFee: bigint; readonly counterparty: string } & StakeChange)
  | ({ readonly type: 'withdrawal reversed'; readonly exitFee: bigint } & StakeChange)
  | {
      readonly type: 'withdrawal claim'
      readonly claimed: bigint
      readonly transaction: string
      readonly counterparty: string
    }
  | { readonly type: 'wind-down payment'; readonly claimed: bigint; readonly transaction: string }
  | {
      readonly type: 'request loss' | 'request loss so far' | 'request gain'
      readonly transaction: string
      readonly requestLoss: bigint
    }
  | {
      readonly type: 'request out' | 'request in'
      readonly transaction: string
      readonly counterparty: string
      /** What the request was worth when it was made, after the exit fee. */
      readonly request: bigint
    }

type UndatedAccountRow =
  | AccountEvent
  | {
      readonly type: 'opening' | 'closing'
      readonly stake: bigint
      /** The `balanceOf` of bETH. */
      readonly balance: bigint
      /** The `balanceOf` of wBondETH, which is in shares. */
      readonly wrapped: bigint
    }
  | { readonly type: 'reward'; readonly stakeChange: bigint; readonly stake: bigint }

/** What has happened to a producer in a transaction. */
export type ProducerEvent =
  | {
      readonly type: 'bond' | 'bond withdrawal' | 'penalty' | 'shared loss'
      readonly bondChange: bigint
      readonly transaction: string
    }
  | { readonly type: 'pay'; readonly pay: bigint; readonly cdt: bigint; readonly transaction: string }

/**
 * A row of an account's history, by its `type`. `stake` is its bETH and wBondETH together. `counterparty` is the
 * other account of a transfer of tokens or of a request, a new request's owner, or a claim's receiver. A loss of the stake is a negative `reward`.
 */
export type AccountRow = Dated & UndatedAccountRow

/** A row of a producer's history, by its `type`. `pay` and `cdt` go to its owner, and do not change the bond. */
export type ProducerRow = Dated &
  (
    | ProducerEvent
    | { readonly type: 'opening' | 'closing'; readonly bond: bigint }
    | { readonly type: 'reward'; readonly bondChange: bigint; readonly bond: bigint }
  )

/** An account's statement for a period. Amounts are in wei. */
export type AccountHistory = {
  readonly address: string
  /** The rewards, less exit fees and the losses of requests. It leaves out what a wind-down fails to return. */
  readonly earned: bigint
  /** False if a price between two balance proofs is an estimate. The rows still add up. */
  readonly isExact: boolean
  /** In the chain's order, from `opening` to `closing`. */
  readonly rows: readonly AccountRow[]
}

/** A producer's statement for a period, across all of its owners. Amounts are in wei. */
export type ProducerHistory = {
  readonly producerId: number
  /** False if a price between two balance proofs is an estimate. The rows still add up. */
  readonly isExact: boolean
  /** In the chain's order, from `opening` to `closing`. */
  readonly rows: readonly ProducerRow[]
}

/** Returns the wei that a row has gained or lost, before exit fees. */
export function getGain(row: UndatedAccountRow): bigint {
  if (row.type === 'reward') return row.stakeChange
  return 'requestLoss' in row ? -row.requestLoss : 0n
}

/** Adds up an account's rows, in wei. `earned` is the result after the other two. */
export function sumRows(rows: readonly UndatedAccountRow[]) {
  const sum = (select: (row: UndatedAccountRow) => bigint) => rows.reduce((total, row) => total + select(row), 0n)
  const exitFees = sum((row) => ('exitFee' in row ? row.exitFee : 0n))
  const requestLosses = sum((row) => ('requestLoss' in row ? row.requestLoss : 0n))
  return { earned: sum(getGain) - exitFees, exitFees, requestLosses }
}

export const ESTIMATE_NOTICE =
  'A price between two balance proofs is an estimate, because the contracts changed it without a log. The rows still add up.'

export const WIND_DOWN_NOTICE =
  'This network is wound down. The result leaves out what the wind-down fails to return: redemptions can pay more or less than the stake.'
