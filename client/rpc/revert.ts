import { isError } from 'ethers'
import { ChainError } from './errors.ts'

/**
 * Returns whether an error means that a call has reverted. Clients say so by code 3, or in words.
 */
export function isRevert(error: unknown): boolean {
  if (isError(error, 'CALL_EXCEPTION')) {
    // ethers calls every error of a call a revert, even a timeout.
    const answer = answerBehind(error)
    return error.data !== null || answer === undefined || answer.code === 3 || /revert/i.test(JSON.stringify(answer))
  }
  return error instanceof ChainError && error.code === 'REFUSED' && (error.data.rpcCode === 3 || /revert/i.test(error.message))
}

type Answer = { readonly code?: unknown; readonly message?: unknown }

/** Returns the JSON-RPC error behind an error of ethers. */
export function answerBehind(thrown: unknown): Answer | undefined {
  const { error, info } = thrown as { readonly error?: Answer; readonly info?: { readonly error?: Answer } }
  return error ?? info?.error
}
