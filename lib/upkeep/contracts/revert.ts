import { type Interface, isError } from 'ethers'
import { ChainError } from '#client/rpc/errors.ts'
import { findRpcError, isRevert } from '#client/rpc/revert.ts'
import { getErrorMessage } from '#common/errors.ts'
import { escapeControls } from '#common/text.ts'
import { type CustomError, describeContractError } from './error-messages.ts'
import { INTERFACES } from './interfaces.ts'

/** Characters of a selector: 0x and four bytes. */
const SELECTOR_LENGTH = 10
const ALL: readonly Interface[] = [...new Set(Object.values(INTERFACES))]
const MAX_QUOTE_LENGTH = 500

/** Makes a text safe to print. Any contract that the user is told to call can choose the reason of its revert. */
const quote = (text: string): string => escapeControls(text.slice(0, MAX_QUOTE_LENGTH))

/** Decodes the custom error in revert data. Returns undefined if no contract of a deployment declares it. */
export function decodeRevert(data: string): CustomError | undefined {
  if (data.length < SELECTOR_LENGTH) return undefined
  for (const contract of ALL) {
    try {
      const parsed = contract.parseError(data)
      if (parsed !== null) return { name: parsed.name, args: parsed.args.toObject() }
    } catch {
      // The selector matches, but the arguments do not. Another contract may declare the right error.
    }
  }
  return undefined
}

/**
 * Returns a one-line message for users about any error: the meaning of a revert, or the error's own message without the
 * request data that ethers appends.
 */
export function explain(thrown: unknown): string {
  if (isError(thrown, 'CALL_EXCEPTION') && isRevert(thrown)) {
    const custom = thrown.data ? decodeRevert(thrown.data) : undefined
    if (custom !== undefined) return describeContractError(custom)
    return `the contract refused${thrown.reason ? `: ${quote(thrown.reason)}` : ', without a reason'}`
  }
  if (isError(thrown, 'INSUFFICIENT_FUNDS'))
    return 'the account has not enough ETH for the amount and the gas: send it some'
  if (isError(thrown, 'NONCE_EXPIRED') || isError(thrown, 'REPLACEMENT_UNDERPRICED')) {
    return 'another transaction of the same account came in between: try again when it is included'
  }
  if (isError(thrown, 'UNKNOWN_ERROR') || isError(thrown, 'CALL_EXCEPTION') || thrown instanceof ChainError) {
    const answer = findRpcError(thrown)
    if (typeof answer?.message === 'string') return `the execution client refused: ${quote(answer.message)}`
  }
  if (thrown instanceof Error && 'shortMessage' in thrown) return quote(String(thrown.shortMessage))
  // Node throws this if a host name has several IP addresses and none accepts the connection.
  if (thrown instanceof AggregateError && thrown.errors.length > 0) return explain(thrown.errors[0])
  return getErrorMessage(thrown).split('\n')[0] ?? ''
}
