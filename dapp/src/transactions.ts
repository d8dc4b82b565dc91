// The page's record of the user's actions, from the click until the user has dealt with the result. Each record is
// written to `localStorage` before the wallet is asked, so a reload or another tab finds it and follows it on the chain.
import { signal } from '@preact/signals'
import { boolean, hex, type Infer, integer, list, oneOf, optional, record, text } from '#common/schema.ts'
import { ACTION_NAMES } from './actions.ts'
import { withStorage } from './storage.ts'

const ANY_TEXT = /^/
const MAX_LENGTH = 1_000_000

/** A call that the wallet was asked to send, with all that is needed to find it on the chain. */
const sentSchema = record(
  {
    to: hex(20),
    data: hex(0, MAX_LENGTH),
    /** Wei, in decimal. */
    value: text(78, /^\d+$/),
    /** The latest block, and the account's next nonce, before the wallet was asked. */
    block: integer(),
    nonce: integer(),
    /** Whether the action is done once this call is. */
    isLast: boolean,
  },
  {
    hash: text(66, /^0x[\da-f]{64}$/i),
    /** The id under which the wallet reports the call's status (EIP-5792). */
    batchId: text(MAX_LENGTH, ANY_TEXT),
  },
)
export type Sent = Infer<typeof sentSchema>

/**
 * The valid combinations:
 *
 * | `stage`                 | `sent`                           | `isDismissed`           | `isCleared`      |
 * | ----------------------- | -------------------------------- | ----------------------- | ---------------- |
 * | `preparing`             | no                               | no                      | no               |
 * | `confirming`, `pending` | yes                              | may be                  | no               |
 * | `unknown`               | yes                              | may be, from before     | no               |
 * | `done`                  | no                               | may be, from before     | no               |
 * | `failed`                | no                               | may be, from before     | may be           |
 */
const transactionSchema = record({
  id: text(40),
  /** Milliseconds since 1970. */
  startedAt: integer(),
  account: text(42),
  action: oneOf(...ACTION_NAMES),
  figure: text(100, ANY_TEXT),
  /** The producer or the CDT position, if an account can have several. */
  subject: text(100),
  /** In the stage `unknown`, something has gone wrong, but the call may still be included. */
  stage: oneOf('preparing', 'confirming', 'pending', 'unknown', 'done', 'failed'),
  /** The call whose outcome is open. */
  sent: optional(sentSchema),
  /** How many of the action's calls are done. */
  doneCount: integer(),
  /** The hashes of the action's transactions that are in blocks. */
  hashes: list(text(66), MAX_LENGTH),
  /** What went wrong, in the stages `unknown` and `failed`. */
  error: text(MAX_LENGTH, ANY_TEXT),
  /** Whether the user has dismissed the action while the wallet had its call, which stays valid. */
  isDismissed: optional(boolean),
  /** Whether the record is hidden, and remains only so that no open call takes its transactions for its own. */
  isCleared: optional(boolean),
})

/** One action of the user. It may take several calls. */
export type Transaction = Infer<typeof transactionSchema>
export type Stage = Transaction['stage']

/** The actions that are not forgotten, of all accounts, the oldest first. */
export const transactions = signal<readonly Transaction[]>([])

export const isOpen = ({ stage }: Transaction): boolean => stage !== 'done' && stage !== 'failed'

export const findTransaction = (id: string): Transaction | undefined =>
  transactions.value.find((transaction) => transaction.id === id)

/** The ids of the actions that this tab is sending. Only this tab knows their next calls. */
export const sendingIds = new Set<string>()

/** Each action has a key of its own, so that two tabs never overwrite each other's records. */
let keyPrefix = ''

function show(id: string, transaction: Transaction | undefined): void {
  const others = transactions.value.filter((other) => other.id !== id)
  transactions.value = transaction ? [...others, transaction].sort((a, b) => a.startedAt - b.startedAt) : others
}

function persist(transaction: Transaction): void {
  withStorage((storage) => storage.setItem(keyPrefix + transaction.id, JSON.stringify(transaction)))
}

function save(transaction: Transaction): void {
  persist(transaction)
  show(transaction.id, transaction)
}

function remove(id: string): void {
  withStorage((storage) => storage.removeItem(keyPrefix + id))
  show(id, undefined)
}

/** Returns the hashes of an action's transactions, including that of its open call. */
export const listHashes = ({ hashes, sent }: Transaction): readonly string[] =>
  sent?.hash === undefined ? hashes : [...hashes, sent.hash]

/** Takes an action off the page, in all tabs. No further call of it is sent. */
export function forget(id: string): void {
  const transaction = findTransaction(id)
  const hashes = transaction === undefined ? [] : listHashes(transaction)
  const hasOpenCall = transactions.value.some((other) => other.id !== id && other.sent !== undefined)

  if (!hasOpenCall) {
    for (const other of transactions.value) if (other.id === id || other.isCleared) remove(other.id)
  } else if (transaction !== undefined && hashes.length > 0) {
    // A success is stored as failed too. The record only keeps its hashes, and as `done` it would be announced again.
    save({ ...transaction, hashes, stage: 'failed', sent: undefined, isDismissed: false, isCleared: true })
  } else {
    remove(id)
  }
}

/**
 * Gives up on an action, so that the user can start it again. A call that the wallet already has may still be sent, so
 * its record stays, and the page warns of it until it has a result. In the stage `unknown`, the user has already
 * been told to check the wallet before dismissing.
 */
export function dismiss(id: string): void {
  const transaction = findTransaction(id)
  if (transaction?.sent === undefined || transaction.stage === 'unknown') forget(id)
  else updateTransaction(id, { isDismissed: true })
}

/** Records a new action, in place of the results of earlier ones. Returns its id. */
export function beginTransaction(action: Pick<Transaction, 'account' | 'action' | 'figure' | 'subject'>): string {
  for (const earlier of transactions.value) if (!isOpen(earlier)) forget(earlier.id)

  const id = crypto.getRandomValues(new Uint32Array(2)).join('-')
  const progress = { stage: 'preparing', sent: undefined, doneCount: 0, hashes: [], error: '' } as const
  save({ ...action, ...progress, isDismissed: false, isCleared: false, id, startedAt: Date.now() })
  return id
}

/** Changes the record of an action. Does nothing if it is forgotten. */
export function updateTransaction(id: string, changes: Partial<Transaction>): void {
  const transaction = findTransaction(id)
  if (transaction !== undefined) save({ ...transaction, ...changes })
}

/** Returns the record of an action that has ended early. It says how many of the action's calls are done. */
export function toFailed(transaction: Transaction, reason: string): Transaction {
  const { doneCount } = transaction
  const done = doneCount === 1 ? 'The first transaction is done' : `${doneCount} transactions are done`
  const error = doneCount === 0 ? reason : `${done}, but not the next. ${reason}`
  return { ...transaction, stage: 'failed', sent: undefined, error }
}

/** Like `toFailed`, for an action whose next call was never signed. */
export const toUnsent = (transaction: Transaction, reason: string): Transaction =>
  toFailed(transaction, transaction.doneCount === 0 ? `${reason} Nothing was sent.` : reason)

/** Why an action ends if the tab that knew its next call is gone. */
export const INTERRUPTED = 'You left the page too early, so start again.'

/** Returns undefined for a record that is missing or damaged. */
function readStored(key: string): Transaction | undefined {
  return withStorage((storage) => transactionSchema(JSON.parse(storage.getItem(key) ?? ''), key)) ?? undefined
}

/**
 * Dismisses each success that the user has seen, when they go to another screen, reload or leave. A success that arrives
 * in a hidden tab stays, because the user would otherwise never learn of it.
 */
function dismissSeenSuccesses(): void {
  let seen: readonly Transaction[] = []

  const updateSeen = () => {
    if (!document.hidden) seen = transactions.value.filter(({ stage }) => stage === 'done')
  }

  transactions.subscribe(updateSeen)
  document.addEventListener('visibilitychange', updateSeen)

  for (const event of ['hashchange', 'pagehide']) {
    addEventListener(event, () => {
      for (const { id } of seen) forget(id)
    })
  }
}

/** Loads the records of a deployment, and keeps them in sync with other tabs. */
export function loadTransactions(chainId: number, registry: string): void {
  keyPrefix = `open-pools:transaction:${chainId}:${registry.toLowerCase()}:`

  const keys = withStorage((storage) => Object.keys(storage)) ?? []

  for (const stored of keys.filter((key) => key.startsWith(keyPrefix)).flatMap((key) => readStored(key) ?? [])) {
    // This is not saved: if another tab is still sending the action, its next write corrects it.
    show(stored.id, isOpen(stored) && stored.sent === undefined ? toUnsent(stored, INTERRUPTED) : stored)
  }

  addEventListener('storage', ({ key }) => {
    if (!key?.startsWith(keyPrefix)) return

    const id = key.slice(keyPrefix.length)
    const stored = readStored(key)
    const own = sendingIds.has(id) ? findTransaction(id) : undefined
    // Another tab takes an action for interrupted when one of its calls is done. The sending tab knows better.
    if (stored === undefined || stored.isCleared || own === undefined) show(id, stored)
    else if (stored.isDismissed && !own.isDismissed) dismiss(id)
    else persist(own)
  })
  dismissSeenSuccesses()
}
