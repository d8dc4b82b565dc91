// What `history` prints with --json.
import type { AccountRow, ProducerRow } from '#client/ledger/rows.ts'
import {
  address,
  array,
  boolean,
  choice,
  either,
  hex,
  integer,
  object,
  optional,
  tokens,
  unixSeconds,
  wei,
} from './fields.ts'

const TIME = unixSeconds('The time of the row’s block.')
const BLOCK = integer('The number of that block.')
const TRANSACTION = optional(hex('The hash of the transaction.'))
const IS_EXACT = boolean('False if a price between two balance proofs is an estimate. The rows still add up.')
const ROWS = 'The rows in the chain’s order, from `opening` to `closing`. A row omits the fields that it does not use.'

const ACCOUNT_ROW = {
  time: TIME,
  type: choice<AccountRow['type']>('What happened.', [
    'opening',
    'deposit',
    'reward',
    'transfer in',
    'transfer out',
    'withdrawal request',
    'withdrawal reversed',
    'withdrawal claim',
    'request out',
    'request in',
    'request loss',
    'request loss so far',
    'request gain',
    'producer pay',
    'upkeep pay',
    'bond withdrawal',
    'dispute reward',
    'CDT earnings',
    'wind-down redemption',
    'wind-down payment',
    'closing',
  ]),
  stakeChange: optional(wei('The change of the stake. A loss is a negative `reward`.')),
  exitFee: optional(wei('The exit fee.')),
  claimed: optional(wei('The ETH that was paid out.')),
  stake: optional(wei('What the account’s bETH and wBondETH are worth together.')),
  transaction: TRANSACTION,
  requestLoss: optional(wei('What a withdrawal request lost while it waited. It is negative for a gain.')),
  counterparty: optional(
    address(
      'The other account of a transfer or of a request that changes hands, a new request’s owner, or a claim’s receiver.',
    ),
  ),
  block: BLOCK,
  balance: optional(wei('The account’s bETH.')),
  wrapped: optional(tokens('The account’s wBondETH.', 'wBondETH')),
  request: optional(wei('What a request that changes hands was worth when it was made, after the exit fee.')),
}

const PRODUCER_ROW = {
  time: TIME,
  type: choice<ProducerRow['type']>('What happened.', [
    'opening',
    'bond',
    'reward',
    'pay',
    'penalty',
    'shared loss',
    'bond withdrawal',
    'closing',
  ]),
  bondChange: optional(wei('The change of the bond.')),
  pay: optional(wei('The bETH that was paid to the owner.')),
  cdt: optional(tokens('The CDT that was paid to the owner.', 'CDT')),
  bond: optional(wei('What the bond is worth.')),
  transaction: TRANSACTION,
  block: BLOCK,
}

export const HISTORY = either(
  object('For an account:', {
    address: address('The account.'),
    earned: wei('The rewards, less exit fees and request losses. It leaves out what a wind-down fails to return.'),
    isExact: IS_EXACT,
    rows: array(object(ROWS, ACCOUNT_ROW)),
  }),
  object('With `--producer`:', {
    producerId: integer('The producer’s id.'),
    isExact: IS_EXACT,
    rows: array(object(ROWS, PRODUCER_ROW)),
  }),
)
