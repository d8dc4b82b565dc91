// What the stakers' commands print with --json.

import type { WarningCode } from '#client/messages/warnings.ts'
import type { RequestStage } from '#client/reads/queries.ts'
import {
  address,
  array,
  boolean,
  choice,
  decimal,
  hex,
  integer,
  nullable,
  number,
  object,
  optional,
  text,
  tokens,
  unixSeconds,
  wei,
} from './fields.ts'

const ACCOUNT = address('The account.')

const RECEIPT = {
  transaction: hex('The hash of the transaction.'),
  gasUsed: decimal('The gas that it used.', 'gas'),
  cost: wei('What that gas cost.'),
}

/** The fields that `confirmAndSend` adds. */
const SENT = {
  transaction: hex('The hash of the last transaction.'),
  gasUsed: decimal('The gas of all transactions.', 'gas'),
  cost: wei('What that gas cost.'),
}
export type SentField = keyof typeof SENT

const WARNINGS = array(
  object('The network’s warnings, the gravest first. A healthy network has none.', {
    code: choice<WarningCode>('The kind of warning.', {
      WOUND_DOWN: 'the network has ended, and its ETH has to be redeemed',
      SLASHING_PAUSE: 'deposits and payments are paused after a large slashing',
      UNPROVEN_SLASHING: 'a pool was slashed, and the price does not show that yet',
      RECENT_LOSS: 'bETH has lost value in the last 30 days',
      STALE_PRICE: 'the balances have gone unproven for too long',
      STOPPED_EARNING: 'bETH has gained almost nothing for a long time',
    }),
    text: text('The warning, for people.'),
  }),
)

const REQUEST = {
  id: decimal('The request’s id.'),
  stage: choice<RequestStage>('What it is waiting for.', {
    awaitingProof: 'a balance proof',
    awaitingEther: 'ETH from the validators',
    ready: 'nothing, so all of it can be claimed',
  }),
  amount: wei('The most that is still to come after the exit fee, or the final payment if it is `ready`.'),
  claimable: wei('What can be claimed now. A request can be paid in parts.'),
  requestedAt: unixSeconds('When it was made.'),
}
const OPEN_REQUESTS = 'The open withdrawal requests, the oldest first.'

const IS_SLASHING_PAUSED = boolean('Whether a slashing pause is active.')
const LAST_PROOF_AT = unixSeconds('When the balances were last proven.')
const NEW_BALANCE = nullable(wei('The account’s bETH afterwards. Null if the node stopped responding.'))
const POSITION_ID = decimal('The position’s id.')
const TOTAL_COST = wei('What the gas of all transactions cost.')
const TRANSACTIONS = array(object('The transactions that were sent.', RECEIPT))
const RETURNED = number('How much of the network’s ETH has come back after the wind-down.', 'fraction of 1')

const BALANCE = object('', {
  address: ACCOUNT,
  value: wei('What its bETH and wBondETH are worth together.'),
  balance: wei('What its bETH is worth.'),
  shares: tokens('The shares behind its bETH.', 'shares'),
  wrapped: tokens('Its wBondETH. This is a number of tokens, not their value.', 'wBondETH'),
  block: integer('The number of the block that was read.'),
  time: unixSeconds('The time of that block.'),
  rates: array(
    object(
      'What stakers earned after fees, over about 7 and 30 days. Empty before two balance proofs, and during a slashing pause.',
      {
        growth: number('The growth of the share price in the period.', 'fraction of 1'),
        yearly: number('The APR, without compounding.', 'fraction of 1'),
        days: number('The length of the period, from one balance proof to another.', 'days'),
      },
    ),
  ),
  dailyGrowth: wei('What `value` gains in a day at the first rate. It is 0 if there is a warning.'),
  lastProofAt: LAST_PROOF_AT,
  cover: wei('The loss that the reserve and the bonds absorb before stakers do.'),
  isSlashingPaused: IS_SLASHING_PAUSED,
  isWoundDown: boolean('Whether the network has ended.'),
  redeemable: wei('An estimate of what the account can redeem now. It is 0 before a wind-down.'),
  warnings: WARNINGS,
  requests: array(object(OPEN_REQUESTS, REQUEST)),
})

const REQUESTS = object('', {
  address: ACCOUNT,
  requests: array(
    object(OPEN_REQUESTS, {
      ...REQUEST,
      ready: optional(
        object('When it is expected to be ready. Absent if it is ready, or if there is no estimate.', {
          from: number('The earliest time.', 'seconds since 1970'),
          to: optional(number('The latest time, if that can be estimated.', 'seconds since 1970')),
        }),
      ),
    }),
  ),
  isSlashingPaused: IS_SLASHING_PAUSED,
  warnings: WARNINGS,
})

const CDT_POSITIONS = array(
  object('Its positions of locked CDT.', {
    id: POSITION_ID,
    amount: tokens('The locked CDT.', 'CDT'),
    start: unixSeconds('When it was locked.'),
    unlockableAt: unixSeconds('When it can be unlocked.'),
    earned: wei('The value of the bETH that can be claimed.'),
  }),
)

export const STAKER_OUTPUTS = {
  stake: object('', { address: ACCOUNT, deposited: wei('The ETH that was staked.'), balance: NEW_BALANCE, ...SENT }),
  balance: BALANCE,
  withdraw: object('', {
    requestId: decimal('The id of the new request.'),
    amount: wei('The most that it will pay, after the exit fee.'),
    ...SENT,
  }),
  requests: REQUESTS,
  claim: object('', {
    requestIds: array(decimal('The ids of the requests that were claimed.')),
    amount: wei('The ETH that was paid.'),
    waiting: wei('The most that is still to come from open requests.'),
    ...SENT,
  }),
  rescue: object('', {
    paid: wei('The ETH that was paid to the account.'),
    cost: TOTAL_COST,
    steps: array(
      object('The transactions that were sent.', {
        call: text('The contract and the function, such as `accounting.takeSnapshot`.'),
        ...RECEIPT,
      }),
    ),
    returned: optional(RETURNED),
  }),
  'wind-down declare': object('', SENT),
  'wind-down exit': object('', {
    poolIds: array(integer('The pools whose validators were asked to exit.')),
    cost: TOTAL_COST,
    transactions: TRANSACTIONS,
  }),
  'wind-down redeem': object('If no ETH is due yet, nothing is sent, and only `paid` and `returned` are present.', {
    paid: wei('The ETH that was paid to the account.'),
    returned: RETURNED,
    transaction: optional(SENT.transaction),
    gasUsed: optional(SENT.gasUsed),
    cost: optional(SENT.cost),
  }),
  wrap: object('', {
    address: ACCOUNT,
    amount: wei('The bETH that was wrapped.'),
    wrapped: nullable(tokens('The account’s wBondETH afterwards. Null if the node stopped responding.', 'wBondETH')),
    ...SENT,
  }),
  unwrap: object('', {
    address: ACCOUNT,
    amount: tokens('The wBondETH that was unwrapped.', 'wBondETH'),
    balance: NEW_BALANCE,
    ...SENT,
  }),
  'cdt lock': object('', {
    positionId: optional(decimal('The id of the new position. Absent if the node’s receipt lacks its event.')),
    amount: tokens('The CDT that was locked.', 'CDT'),
    ...SENT,
  }),
  'cdt earned': object('', { address: ACCOUNT, positions: CDT_POSITIONS }),
  'cdt claim': object('', { positionId: POSITION_ID, shares: tokens('The bETH that was paid.', 'shares'), ...SENT }),
  'cdt unlock': object('', { positionId: POSITION_ID, amount: tokens('The CDT that was unlocked.', 'CDT'), ...SENT }),
  'prove-balances': object('', {
    cost: TOTAL_COST,
    totalAssets: wei('What the network holds afterwards.'),
    totalShares: tokens('All shares of bETH.', 'shares'),
    lastProofAt: LAST_PROOF_AT,
    transactions: TRANSACTIONS,
  }),
  cancel: object('', RECEIPT),
}
