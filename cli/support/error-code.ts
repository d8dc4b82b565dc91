import { CommanderError } from 'commander'
import { isError } from 'ethers'
import { ClientError } from '#client/errors.ts'
import { getRefusalCode } from '#client/messages/refusal-codes.ts'
import { isInsufficientFunds } from '#client/messages/refusals.ts'
import { decodeRevert } from '#client/messages/reverts.ts'
import { OpenPoolsError } from '#common/errors.ts'
import { BeaconError } from '#ethereum/ports/beacon.ts'
import { ChainError } from '#rpc/errors.ts'
import { findRpcError, isDelegationLimit, isRevert, isTransient } from '#rpc/revert.ts'
import { getFileErrorCode } from './failure.ts'

const TOO_MANY_REQUESTS = 429

const isRateLimit = (thrown: unknown): boolean =>
  thrown instanceof ChainError && thrown.data.status === TOO_MANY_REQUESTS

/** Returns the code of docs/reference/errors.md for anything that a command throws. */
export function getErrorCode(thrown: unknown): string {
  if (thrown instanceof CommanderError) return 'USAGE'
  if (thrown instanceof ClientError) return thrown.code
  if ([thrown, Object(thrown).cause].some(isRateLimit)) return 'NODE_BUSY'
  if (thrown instanceof OpenPoolsError) return thrown.code === 'REFUSED' ? getRefusedCode(thrown) : thrown.code
  // Node throws this if a host name has several IP addresses and none accepts the connection.
  if (thrown instanceof AggregateError) return getErrorCode(thrown.errors[0])
  return getFileErrorCode(thrown) ?? getNodeErrorCode(thrown) ?? 'UNKNOWN'
}

/** Contracts and both kinds of nodes share the code REFUSED, but a script has to treat them differently. */
function getRefusedCode(error: OpenPoolsError): string {
  if (error instanceof BeaconError) return 'NODE_REFUSED'
  if (error instanceof ChainError) return getNodeErrorCode(error) ?? 'NODE_REFUSED'
  return error.cause === undefined ? 'REFUSED' : getErrorCode(error.cause)
}

/** Returns the code for a revert, for another error in a node's response, or for a failure that ethers reports. */
function getNodeErrorCode(thrown: unknown): string | undefined {
  if (isRevert(thrown)) {
    const data: unknown = thrown instanceof ChainError ? thrown.data.revert : Object(thrown).data
    return getRefusalCode(typeof data === 'string' ? decodeRevert(data)?.name : undefined)
  }

  if (isInsufficientFunds(thrown)) return 'BALANCE_TOO_LOW'
  if (isDelegationLimit(thrown)) return 'ONE_PENDING_ONLY'
  if (isError(thrown, 'NONCE_EXPIRED') || isError(thrown, 'REPLACEMENT_UNDERPRICED')) return 'NONCE_IN_USE'
  if (isTransient(thrown)) return 'NODE_BUSY'
  if (findRpcError(thrown) !== undefined || isError(thrown, 'UNSUPPORTED_OPERATION')) return 'NODE_REFUSED'
  if (isError(thrown, 'BAD_DATA')) return 'MALFORMED'
  if (isError(thrown, 'TIMEOUT') || Object(thrown).name === 'TimeoutError') return 'TIMEOUT'
  return undefined
}
