import { useSignal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { ACTIONS } from '../actions.ts'
import { shortenAddress } from '../format.ts'
import { needsWallet, readsPublicNode } from '../state.ts'
import { dismiss, forget, isOpen, type Stage, type Transaction, transactions } from '../transactions.ts'
import { connection, UNLOCK_HINT } from '../wallet.ts'
import { TransactionLink } from './links.tsx'

const STEPS = ['Confirm in wallet', 'Pending', 'Done'] as const
/** The index into `STEPS` of each stage in which the action is open. */
const CURRENT_STEP: Readonly<Partial<Record<Stage, number>>> = { preparing: 0, confirming: 0, pending: 1, unknown: 1 }

/** Most transactions are in a block within a minute. */
const LONG_WAIT_MS = 60_000

/** Returns whether a minute has passed in this stage. */
function useIsLate(stage: Stage): boolean {
  const isLate = useSignal(false)
  useEffect(() => {
    isLate.value = false

    const markLate = () => {
      isLate.value = true
    }

    const timer = setTimeout(markLate, LONG_WAIT_MS)
    return () => clearTimeout(timer)
  }, [stage])
  return isLate.value
}

function getMessage({ action, figure, stage, error, sent }: Transaction, isLate: boolean): string {
  if (stage === 'done') return `Done. ${ACTIONS[action].done(figure)}`
  if (stage === 'failed' || stage === 'unknown') return error
  if (sent !== undefined && (needsWallet.value || readsPublicNode.value))
    return 'Connect your wallet on this page’s chain to see the result.'
  if (stage === 'preparing' && action === 'proveBalances')
    return 'Building the proof. Your wallet will then ask you to confirm.'
  if (!isLate) return stage === 'pending' ? '' : UNLOCK_HINT
  return stage === 'pending'
    ? 'It is still pending. Its fee may be low, or your Safe needs more signatures. Do not send it again: it stays valid, even if you dismiss it here.'
    : 'Your wallet has not responded. Open and unlock it. If it shows neither a request nor a transaction, dismiss this.'
}

function TransactionItem({ transaction }: { readonly transaction: Transaction }) {
  const { id, action, figure, account, stage, sent } = transaction
  const message = getMessage(transaction, useIsLate(stage))
  const currentStep = CURRENT_STEP[stage]
  // A wallet that reports a status may have returned a hash of its own, which no explorer knows.
  const pendingHash = sent?.batchId === undefined ? sent?.hash : undefined
  const hashes = [...transaction.hashes, ...(pendingHash === undefined ? [] : [pendingHash])]
  return (
    <li class="transaction" data-stage={stage}>
      <div class="row">
        <strong>
          {ACTIONS[action].title(figure)}
          {stage === 'failed' && ' failed'}
          {account !== connection.value?.account && <span class="note"> by {shortenAddress(account)}</span>}
        </strong>
        <button type="button" class="quiet" onClick={() => dismiss(id)}>
          Dismiss
        </button>
      </div>
      {isOpen(transaction) && (
        <ol class="stages">
          {STEPS.map((name, index) => (
            <li
              key={name}
              class={index < (currentStep ?? 0) ? 'past' : ''}
              aria-current={index === currentStep ? 'step' : undefined}
            >
              {name}
            </li>
          ))}
        </ol>
      )}
      {message !== '' && <p class={stage === 'done' ? 'done' : transaction.error ? 'error' : 'note'}>{message}</p>}
      {hashes.map((hash) => (
        <p key={hash} class="note">
          Transaction <TransactionLink hash={hash} />
        </p>
      ))}
    </li>
  )
}

/** Warns of the calls that the user has dismissed, and that may still be sent. */
function DismissedWarning({ dismissed }: { readonly dismissed: readonly Transaction[] }) {
  const titles = new Set(dismissed.map(({ action, figure }) => ACTIONS[action].title(figure)))

  const forgetAll = () => {
    for (const { id } of dismissed) forget(id)
  }

  return (
    <li class="dismissed">
      <p class="error">
        {`${[...titles].join(', ')}: this stays valid in your wallet, and may still be sent. Reject or cancel it there before you try again, or it can happen twice.`}
      </p>
      <button type="button" class="quiet" onClick={forgetAll}>
        My wallet no longer has it
      </button>
    </li>
  )
}

/** Pixels between the list and a card that is revealed below it. */
const REVEAL_GAP = 14

/**
 * Scrolls up to a card that has just appeared above the window, or under the list of transactions, which sticks to its
 * top. Use it as the card's `ref`. It leaves a user who is typing alone.
 */
export function revealBelowTransactions(card: HTMLElement | null): void {
  // The browser first adjusts the scroll position to the new layout.
  requestAnimationFrame(() => {
    const isTyping = document.activeElement instanceof HTMLInputElement && document.activeElement.value !== ''
    if (card === null || isTyping) return

    const listBottom = document.querySelector('.transactions:not(:empty)')?.getBoundingClientRect().bottom ?? 0
    const hidden = listBottom + REVEAL_GAP - card.getBoundingClientRect().top
    if (hidden > 0) scrollBy(0, -hidden)
  })
}

/** Shows the stage of each of the user's actions, on every screen and however far the page is scrolled. */
export function TransactionList() {
  const dismissed = transactions.value.filter(({ isDismissed }) => isDismissed)
  const shown = transactions.value.filter(({ isDismissed, isCleared }) => !isDismissed && !isCleared)
  return (
    <ul class="transactions" aria-label="Your transactions" aria-live="polite">
      {dismissed.length > 0 && <DismissedWarning dismissed={dismissed} />}
      {shown.map((transaction) => (
        <TransactionItem key={transaction.id} transaction={transaction} />
      ))}
    </ul>
  )
}
