import { useSignal } from '@preact/signals'
import { WeiPerEther, ZeroHash } from 'ethers'
import { type Call, unwrap, wrap, wrapWithPermit } from '#client/calls/actions.ts'
import type { Notice } from '#client/messages/notices.ts'
import type { Network } from '#client/network.ts'
import { convertToAssets, type Overview } from '#client/reads/queries.ts'
import { ROUNDING_TOLERANCE } from '#common/amounts.ts'
import { dropGrantedApproval } from '../call-checks.ts'
import { Action } from '../components/action.tsx'
import { AmountField } from '../components/amount-field.tsx'
import { Choice } from '../components/choice.tsx'
import { Landing } from '../components/landing.tsx'
import { Preview } from '../components/preview.tsx'
import { formatAmount, formatEstimate, formatTyped } from '../format.ts'
import { requestWrapPermit } from '../permit.ts'
import type { CheckFees } from '../send.ts'
import { store } from '../state.ts'
import { parseAmount } from '../typed-amount.ts'
import type { Connection } from '../wallet.ts'

const DIRECTIONS = [
  { value: 'Wrap', note: 'bETH to wBondETH' },
  { value: 'Unwrap', note: 'wBondETH to bETH' },
] as const
type Direction = (typeof DIRECTIONS)[number]['value']

const DETAILS: readonly Notice[] = [
  [
    'Why wrap',
    'Both tokens earn the same. Many apps cannot handle a balance that grows by itself, as bETH’s does, and need wBondETH.',
  ],
  [
    'Signing',
    'To wrap, you sign a permit for exactly this amount, which costs no gas, and then send one transaction. A wallet that batches calls needs no permit.',
  ],
]

/** Returns the wBondETH or the bETH that a conversion of `amount` gives, with 18 decimals. */
const computeReceived = (overview: Overview, amount: bigint, direction: Direction): bigint =>
  direction === 'Wrap' ? (amount * overview.totalShares) / overview.totalAssets : convertToAssets(overview, amount)

function getPreviewRows(overview: Overview, amount: bigint, direction: Direction): readonly Notice[] {
  const received = formatEstimate(computeReceived(overview, amount, direction), 6)
  return [
    ['You receive', `${received} ${direction === 'Wrap' ? 'wBondETH' : 'bETH'}`],
    ['1 wBondETH', `${formatAmount(convertToAssets(overview, WeiPerEther), 6)} bETH`],
    ['Fee', 'none'],
  ]
}

/** Stands in for the permit while the fee is judged, which has to happen before the wallet is asked for it. */
const UNSIGNED_PERMIT = { deadline: 0n, v: 27, r: ZeroHash, s: ZeroHash }

type WrapRequest = {
  readonly network: Network
  readonly wallet: Connection
  /** Wei of bETH. */
  readonly amount: bigint
  readonly checkFees: CheckFees
}

/** Builds the deposit. Without an allowance, it comes with a permit if the wallet signs one, or else after an approval. */
async function buildWrapCalls({ network, wallet, amount, checkFees }: WrapRequest): Promise<readonly Call[]> {
  const calls = await dropGrantedApproval(network, wallet.account, wrap(network, amount, wallet.account))
  if (calls.length === 1) return calls

  await checkFees([wrapWithPermit(network, amount, wallet.account, UNSIGNED_PERMIT)])

  const permit = await requestWrapPermit(network, wallet, amount)
  return permit === undefined ? calls : [wrapWithPermit(network, amount, wallet.account, permit)]
}

/** Converts between bETH and wBondETH. */
export function Wrap() {
  const text = useSignal('')
  const direction = useSignal<Direction>('Wrap')
  const network = store.network.value
  const overview = store.overview.value
  const account = store.account.value
  const isWrapping = direction.value === 'Wrap'
  const from = isWrapping ? 'bETH' : 'wBondETH'
  const balance = overview && account && (isWrapping ? convertToAssets(overview, account.shares) : account.wrapped)

  const typed = parseAmount(text.value)
  const excess = typed === undefined || balance === undefined ? 0n : typed - balance
  // A deposit of 1 ETH gives a few wei less than 1 bETH. Typing "1" must still wrap all of it.
  const amount = excess > 0n ? balance : typed

  const validate = (): string | undefined => {
    if (excess > ROUNDING_TOLERANCE) return `You have only ${formatAmount(balance ?? 0n)} ${from}.`

    const givesNothing = !!amount && overview !== undefined && computeReceived(overview, amount, direction.value) === 0n
    return givesNothing ? 'This amount is too small to convert.' : undefined
  }

  const inputError = validate()
  const value = isWrapping || overview === undefined ? amount : convertToAssets(overview, amount ?? 0n)

  return (
    <Landing tab="wrap">
      <AmountField label="Amount" unit={from} text={text} balance={balance} />
      <Choice legend="Direction" selected={direction} options={DIRECTIONS} />
      {!!amount && network !== undefined && overview !== undefined && inputError === undefined && (
        <Preview
          rows={getPreviewRows(overview, amount, direction.value)}
          details={DETAILS}
          calls={isWrapping || account === undefined ? [] : [unwrap(network, amount, account.address)]}
        />
      )}
      <Action
        name={isWrapping ? 'wrap' : 'unwrap'}
        figure={formatAmount(amount ?? 0n)}
        inputError={inputError}
        isDisabled={!amount}
        moved={value}
        calls={(wallet, _, checkFees) => {
          if (network === undefined || amount === undefined) return []
          if (isWrapping) return buildWrapCalls({ network, wallet, amount, checkFees })
          return [unwrap(network, amount, wallet.account)]
        }}
        input={text}
      >
        {direction.value}
        {typed ? ` ${formatTyped(typed, inputError)} ${from}` : ''}
      </Action>
    </Landing>
  )
}
