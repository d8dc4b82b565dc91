import { isError } from 'ethers'
import { getErrorMessage } from '#common/errors.ts'
import { escapeControls } from '#common/text.ts'
import { ChainError } from '#rpc/errors.ts'
import { findRpcError, isRevert } from '#rpc/revert.ts'
import { explainRefusal } from './refusals.ts'

const MAX_QUOTE_LENGTH = 500

/** Makes a text safe to print. Any contract that the user is told to call can choose the reason of its revert. */
const quote = (text: string): string => escapeControls(text.slice(0, MAX_QUOTE_LENGTH))

/**
 * Returns one line for a terminal about any error. Refusals are worded as on the page. Unlike `explainError`, it keeps
 * the details of a node's failure, because the user of a command can often repair the node.
 */
export function formatError(thrown: unknown): string {
  const refusal = explainRefusal(thrown)
  if (refusal !== undefined) return refusal
  if (isError(thrown, 'CALL_EXCEPTION') && isRevert(thrown))
    return `the contract reverted${thrown.reason ? `: ${quote(thrown.reason)}` : ' without a reason'}`

  if (isError(thrown, 'UNKNOWN_ERROR') || isError(thrown, 'CALL_EXCEPTION') || thrown instanceof ChainError) {
    const answer = findRpcError(thrown)
    if (typeof answer?.message === 'string') return `the execution client refused: ${quote(answer.message)}`
  }

  if (thrown instanceof Error && 'shortMessage' in thrown) return quote(String(thrown.shortMessage))
  // Node throws this if a host name has several IP addresses and none accepts the connection.
  if (thrown instanceof AggregateError && thrown.errors.length > 0) return formatError(thrown.errors[0])
  return getErrorMessage(thrown).split('\n')[0] ?? ''
}
