import { effect } from '@preact/signals'
import type { Network } from '#client/network.ts'
import { type Doubt, type InclusionResult, type Outcome, waitForOutcome } from '#rpc/inclusion.ts'
import { readsPublicNode, refresh, store } from './state.ts'
import {
  INTERRUPTED,
  listHashes,
  type Sent,
  sendingIds,
  type Transaction,
  toFailed,
  transactions,
  updateTransaction,
} from './transactions.ts'
import { type Connection, connection, readBatchOutcome } from './wallet.ts'

const FAILURE_MESSAGES: Readonly<Record<Exclude<Outcome, 'done'>, string>> = {
  failed: 'The transaction was included, but it failed. Only the network fee was paid.',
  replaced: 'This transaction was cancelled, or replaced by another. Check your wallet before you try again.',
}

const DOUBT_MESSAGES: Readonly<Record<Doubt, string>> = {
  failed:
    'This appears to have failed, but the page cannot confirm that on chain. It may have succeeded. Check your balance and requests before you dismiss it and try again.',
  replaced:
    'Your wallet reports that this was cancelled, but the page cannot confirm that on chain. Check your balance and requests before you dismiss it and try again.',
  nonceUsed:
    'Another transaction from your account may have replaced this one. If you sped it up, it may have succeeded. Check your wallet before you dismiss it and try again.',
}

/** Returns the record of an action after the chain has decided its open call. A dismissed action reappears with it. */
function applyOutcome(open: Transaction, { outcome, hash }: InclusionResult): Transaction {
  const transaction = { ...open, isDismissed: false }
  const hashes = hash === undefined ? transaction.hashes : [...transaction.hashes, hash]
  if (outcome !== 'done') return toFailed({ ...transaction, hashes }, FAILURE_MESSAGES[outcome])

  const next = { ...transaction, hashes, doneCount: transaction.doneCount + 1, sent: undefined, error: '' }
  if (transaction.sent?.isLast === true) return { ...next, stage: 'done' }
  if (open.isDismissed) return toFailed(next, 'You dismissed this action, so start again.')
  return sendingIds.has(transaction.id) ? { ...next, stage: 'preparing' } : toFailed(next, INTERRUPTED)
}

const listOtherActions = ({ id, account }: Transaction): readonly Transaction[] =>
  transactions.value.filter((other) => other.id !== id && other.account === account)

/** Returns the account's other actions that have the same call open, as after a user has dismissed and repeated one. */
const listTwins = (transaction: Transaction, { to, data, value }: Sent): readonly Transaction[] =>
  listOtherActions(transaction).filter(({ sent }) => sent?.to === to && sent.data === data && sent.value === value)

type Sources = { readonly network: Network; readonly wallet: Connection | undefined }

/** @throws Only the signal's reason. */
async function follow(transaction: Transaction, sent: Sent, { network, wallet }: Sources, signal: AbortSignal) {
  const { account } = transaction
  const { to, data, value, block, nonce, hash, batchId } = sent
  const canAskWallet = batchId !== undefined && wallet?.account === account
  const result = await waitForOutcome(
    network.provider,
    {
      account,
      call: { to, data, value: BigInt(value) },
      before: { block, nonce },
      otherHashes: listOtherActions(transaction).flatMap(listHashes),
      ...(hash === undefined ? {} : { hash }),
      ...(canAskWallet ? { getWalletOutcome: () => readBatchOutcome(wallet, batchId) } : {}),
      onUncertain: (doubt) => {
        if (signal.aborted || transaction.stage === 'unknown') return
        updateTransaction(transaction.id, { stage: 'unknown', error: DOUBT_MESSAGES[doubt] })
      },
    },
    signal,
  )
  // The new balances have to be on the page before it says "Done".
  await refresh()
  signal.throwIfAborted()

  // One transaction must not close two actions. Unless its hash decides, the repetition takes it, so that the warning of
  // the open prompt stays. The next change of the repetition's record starts this search again.
  const twins = listTwins(transaction, sent)
  const isRepeated = transaction.isDismissed && twins.some(({ isDismissed }) => !isDismissed)
  if (isRepeated && result.hash !== undefined && result.hash !== hash) return

  // A wallet can report a batch as done without its hash. The twins then have to skip all blocks that may have it.
  if (result.outcome === 'done' && result.hash === undefined) {
    const head = store.view.value?.block.number ?? block
    for (const twin of twins) updateTransaction(twin.id, { sent: twin.sent && { ...twin.sent, block: head } })
  }

  updateTransaction(transaction.id, applyOutcome(transaction, result))
}

/**
 * Follows every call that a wallet was asked to send, until the chain has decided it. That does not depend on the
 * wallet's answer, which a reload loses, and which some wallets never give.
 */
export function followTransactions(): void {
  effect(() => {
    // A public node could report a false failure, after which the user would pay again.
    const network = readsPublicNode.value ? undefined : store.network.value
    const wallet = connection.value
    const outdated = new AbortController()

    for (const transaction of transactions.value) {
      if (network === undefined || transaction.sent === undefined) continue
      follow(transaction, transaction.sent, { network, wallet }, outdated.signal).catch(() => undefined)
    }

    return () => outdated.abort()
  })
}
