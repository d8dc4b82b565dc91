import { ChainError } from './errors.ts'

// Tells a contract's revert from a failure of the node. Users of the package bring their own providers, so the errors
// of ethers are understood too.

/** The error in an answer of JSON-RPC, or of a wallet (EIP-1193). */
export type RpcError = { readonly code?: unknown; readonly message?: unknown; readonly data?: unknown }

/** The code of "limit exceeded" (EIP-1474). */
const LIMIT_EXCEEDED = -32_005
/** Hosted nodes use this HTTP status as the code of an error too. */
const TOO_MANY_REQUESTS = 429
/** The messages of a node that is overloaded. */
const BUSY_MESSAGES =
  /rate limit|too many (\w+ )?requests|try again|retry later|timeout|timed out|deadline exceeded|busy|overloaded|temporarily/i
/** The messages of a node that lags behind another node of the same load balancer. */
const LAGGING_MESSAGES = /header not found|unknown block|block not found|beyond current head/i

/** Clients report a revert by code 3 or in the message. A wallet nests the client's error in its own `data`. */
const indicatesRevert = ({ code, message, data }: RpcError): boolean =>
  code === 3 || /revert/i.test(JSON.stringify([message, data]))

/** Returns the `ChainError` REFUSED for the error in an answer. */
export function toRefusedError(method: string, error: RpcError): ChainError {
  const { code, message, data } = error
  // Clients give revert data as hex, as "Reverted 0x…", or inside an object.
  const revert = JSON.stringify(data)?.match(/0x(?:[0-9a-fA-F]{2})*/)?.[0]
  const rpcMessage = String(message)
  return new ChainError('REFUSED', `${method}: ${rpcMessage}`, {
    method,
    rpcCode: code,
    rpcMessage,
    revert,
    isRevert: indicatesRevert(error),
  })
}

/** Returns the JSON-RPC error that the node has sent, or undefined if the failure was of another kind. */
export function findRpcError(thrown: unknown): RpcError | undefined {
  if (thrown instanceof ChainError) {
    return thrown.code === 'REFUSED'
      ? { code: thrown.data.rpcCode, message: thrown.data.rpcMessage ?? thrown.message }
      : undefined
  }

  const { error, info } = Object(thrown) as { readonly error?: RpcError; readonly info?: { readonly error?: RpcError } }
  return error ?? info?.error
}

/** Returns the node's own error from inside a wallet's. MetaMask itself says only "Internal JSON-RPC error". */
export function findWrappedError(error: unknown): RpcError | undefined {
  const { data } = Object(error)
  return [data?.originalError, data?.cause, data].find((candidate) => typeof candidate?.message === 'string')
}

/** Returns whether an error means that a call has reverted. */
export function isRevert(thrown: unknown): boolean {
  const rpcError = findRpcError(thrown)
  if (thrown instanceof ChainError)
    return thrown.data.isRevert === true || (rpcError !== undefined && indicatesRevert(rpcError))

  // ethers reports every failure of an `eth_call` as CALL_EXCEPTION, even a timeout.
  const { code, data } = Object(thrown) as RpcError
  return code === 'CALL_EXCEPTION' && (data !== null || rpcError === undefined || indicatesRevert(rpcError))
}

/** How clients refuse a transaction that they already have. */
export const ALREADY_KNOWN = /already ?(known|in)|\bknown transaction/i

/** Returns whether a node is overloaded. Its answer then says nothing about what it has. */
function isBusy({ code, message }: RpcError): boolean {
  // The same code is used for too many logs and too much gas, and a retry does not help with those.
  const isLimited = code === LIMIT_EXCEEDED && !/range|results|size|logs|gas/i.test(String(message))
  return isLimited || code === TOO_MANY_REQUESTS || BUSY_MESSAGES.test(String(message))
}

/** Returns whether a node has refused a request that it may serve a moment later. */
export function isTransient(thrown: unknown): boolean {
  const rpcError = findRpcError(thrown)
  if (rpcError === undefined || isRevert(thrown)) return false
  return isBusy(rpcError) || isLagging(thrown)
}

/** Returns whether a node does not have a block yet. */
export const isLagging = (thrown: unknown): boolean =>
  (thrown instanceof ChainError && thrown.code === 'BEHIND') ||
  (!isRevert(thrown) && LAGGING_MESSAGES.test(String(findRpcError(thrown)?.message)))

/**
 * Returns whether a node lacks a block, a state or logs, because it has pruned them or does not have them yet. Each
 * client words that differently, so any refusal counts that is neither a revert nor that of a busy node.
 */
export function isMissingData(thrown: unknown): boolean {
  const rpcError = findRpcError(thrown)
  return thrown instanceof ChainError && rpcError !== undefined && !isRevert(thrown) && !isBusy(rpcError)
}

/**
 * Returns whether a node has refused a transaction because its account is delegated (EIP-7702) and has another one
 * pending. The pool drops that one only a moment after its block.
 */
export const isDelegationLimit = (thrown: unknown): boolean =>
  /(in-flight transaction limit|gapped-nonce tx).* delegated account|delegation nonce gap/i.test(
    String(findRpcError(thrown)?.message ?? Object(thrown).message),
  )

/** Returns whether a node has rejected a request for good, by a revert or otherwise. */
export const isRefusal = (thrown: unknown): boolean =>
  isRevert(thrown) || (findRpcError(thrown) !== undefined && !isTransient(thrown))
