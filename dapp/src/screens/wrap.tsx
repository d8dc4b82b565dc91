import { useSignal } from '@preact/signals'
import { WeiPerEther } from 'ethers'
import { type Call, unwrap, wrap, wrapWithPermit } from '#client/actions.ts'
import type { Network } from '#client/network.ts'
import type { Notice } from '#client/notices.ts'
import { convertToAssets, type Overview } from '#client/queries.ts'
import { ROUNDING_TOLERANCE } from '#common/amounts.ts'
import { dropGrantedApproval } from '../call-checks.ts'
import { Action } from '../components/action.tsx'
import { AmountField } from '../components/amount-field.tsx'
import { Choice } from '../components/choice.tsx'
import { Landing } from '../components/landing.tsx'
import { Preview } from '../components/preview.tsx'
import { formatAmount } from '../format.ts'
import { requestWrapPermit } from '../permit.ts'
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

function getPreviewRows(overview: Overview, amount: bigint, direction: Direction): readonly Notice[] {
  const received =
    direction === 'Wrap'
      ? `${formatAmount((amount * overview.totalShares) / overview.totalAssets, 6)} wBondETH`
      : `${formatAmount(convertToAssets(overview, amount), 6)} bETH`
  return [
    ['You receive', `about ${received}`],
    ['1 wBondETH', `${formatAmount(convertToAssets(overview, WeiPerEther), 6)} bETH`],
    ['Fee', 'none'],
  ]
}

/** Builds the deposit. Without an allowance, it comes with a permit if the wallet signs one, or else after an approval. */
async function buildWrapCalls(network: Network, wallet: Connection, amount: bigint): Promise<readonly Call[]> {
  const calls = await dropGrantedApproval(network, wallet.account, wrap(network, amount, wallet.account))
  const permit = calls.length > 1 ? await requestWrapPermit(network, wallet, amount) : undefined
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
  const inputError = excess > ROUNDING_TOLERANCE ? `You have only ${formatAmount(balance ?? 0n)} ${from}.` : undefined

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
        calls={(wallet) => {
          if (network === undefined || amount === undefined) return []
          return isWrapping ? buildWrapCalls(network, wallet, amount) : [unwrap(network, amount, wallet.account)]
        }}
        onDone={() => {
          text.value = ''
        }}
      >
        {direction.value}
        {typed ? ` ${formatAmount(typed)} ${from}` : ''}
      </Action>
    </Landing>
  )
}
