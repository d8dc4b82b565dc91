import { decodeRevert } from '#client/messages/reverts.ts'
import { isOutbid } from '#ethereum/transactions/fees.ts'
import { ChainError } from '#rpc/errors.ts'
import { isRevert } from '#rpc/revert.ts'
import type { TransactionOutcome } from '../ports.ts'

export type Refusal = Extract<TransactionOutcome, { status: 'refused' }>

/**
 * Returns whether a client has rejected a transaction for good. "Replacement underpriced" is not final: the client
 * holds another transaction of the same nonce, perhaps one that the operator forgot when it was restored from a backup.
 * The sender then raises the fee until the new transaction replaces it.
 */
export const isRefused = (error: unknown): boolean =>
  error instanceof ChainError && error.code === 'REFUSED' && !isOutbid(error.message)

/** Returns the revert in a JSON-RPC error as a refusal. Returns undefined for any other error. */
export function parseRefusal(error: unknown): Refusal | undefined {
  if (!(error instanceof ChainError) || error.code !== 'REFUSED') return undefined

  const { revert } = error.data
  const custom = typeof revert === 'string' ? decodeRevert(revert) : undefined
  if (custom !== undefined) return { status: 'refused', error: custom.name, args: custom.args }
  if (isRevert(error)) return { status: 'refused', error: 'Reverted', args: { reason: error.message } }
  return undefined
}
