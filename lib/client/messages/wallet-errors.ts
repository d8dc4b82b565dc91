import { ChainError } from '#rpc/errors.ts'
import { findRpcError, findWrappedError, type RpcError } from '#rpc/revert.ts'

/** The error codes of wallets: EIP-1193, EIP-3326 (4902), and JSON-RPC with EIP-1474 (the negative ones). */
export const WALLET_ERROR = {
  userRejected: 4001,
  unauthorized: 4100,
  unsupportedMethod: 4200,
  disconnected: 4900,
  chainDisconnected: 4901,
  unrecognizedChain: 4902,
  requestPending: -32_002,
  transactionRejected: -32_003,
  methodNotSupported: -32_004,
  limitExceeded: -32_005,
  methodNotFound: -32_601,
  invalidParams: -32_602,
  internal: -32_603,
} as const

export const DECLINED_CAUSE = 'You declined in your wallet.'
export const DECLINED_MESSAGE = `${DECLINED_CAUSE} Nothing was sent.`

const MESSAGES = new Map<unknown, string>([
  [
    WALLET_ERROR.unauthorized,
    'Your wallet has not authorized this page for that account. Unlock it and connect again.',
  ],
  [WALLET_ERROR.disconnected, 'Your wallet is offline. Check its connection, then try again.'],
  [WALLET_ERROR.chainDisconnected, 'Your wallet cannot reach this network. Check its RPC URL, then try again.'],
  [WALLET_ERROR.requestPending, 'A request is already waiting in your wallet. Open it, and confirm or reject that.'],
  [WALLET_ERROR.limitExceeded, 'Your wallet’s node is limiting requests. Wait a minute, then try again.'],
])

type ProviderError = {
  readonly code?: unknown
  readonly message?: unknown
  readonly data?: { readonly originalError?: { readonly code?: unknown } } | null
}

/** Returns the code of a wallet's error. MetaMask's mobile app wraps the real error in an internal one. */
export function getErrorCode(error: unknown): unknown {
  const { code, data }: ProviderError = Object(error)
  return code === WALLET_ERROR.internal ? (data?.originalError?.code ?? code) : code
}

/** Whether the user said no. Some wallets report that only in the message. */
export const isDeclined = (error: unknown): boolean =>
  getErrorCode(error) === WALLET_ERROR.userRejected || /user (denied|rejected)/i.test(String(Object(error).message))

/** Whether the wallet does not implement the method that was called. */
function isUnsupported(error: unknown): boolean {
  const { unsupportedMethod, methodNotSupported, methodNotFound } = WALLET_ERROR
  return [unsupportedMethod, methodNotSupported, methodNotFound].some((code) => code === getErrorCode(error))
}

/**
 * Whether the wallet has refused a request before it signed anything. After any other error a transaction may be on its
 * way: a wallet can time out or go offline after its node has accepted it.
 */
export function isRefusedUnsigned(error: unknown): boolean {
  const { unauthorized, requestPending, invalidParams } = WALLET_ERROR
  const isRefused = [unauthorized, requestPending, invalidParams].some((code) => code === getErrorCode(error))
  return isRefused || isDeclined(error) || isUnsupported(error)
}

/** A wallet, its connector and its node may each wrap an error. */
const MAX_WRAPPERS = 3
/** The message of a wrapper that has nothing to say itself. */
const GENERIC_MESSAGE = /^internal (json-rpc )?error\.?$/i

/**
 * Returns a provider's error with the reasons inside it as its `message`, and with the innermost `data`. Returns any
 * other error unchanged. Except for a lack of funds, a node's words must not decide whether a transaction counts as sent.
 */
export function findReason(error: unknown, wrappers = MAX_WRAPPERS): RpcError {
  const { code, data, message = '' } = Object(error)
  if (typeof code !== 'number' || wrappers === 0) return Object(error)
  if (typeof data === 'string' && data !== '' && !data.startsWith('0x'))
    return { message: message ? `${message} (${data})` : data }

  const inner = findWrappedError(error)
  if (!inner?.message) return Object(error)

  // Either message can be the useful one: a hardware wallet wraps a bare status code in its advice.
  const reasons = new Set([message, inner.message].filter((text) => text && !GENERIC_MESSAGE.test(text)))
  return findReason({ code, message: [...reasons].join(': ') || message, data: inner.data }, wrappers - 1)
}

/** Returns the error as a wallet has thrown it, without the wrapping of ethers. Undefined if it may be a node's. */
export function findWalletError(thrown: unknown): unknown {
  if (thrown instanceof ChainError) return undefined
  // Hardhat's provider passes a node's code on without wrapping it.
  if (Object(thrown).name === 'ProviderError' && Number(getErrorCode(thrown)) < 0) return undefined

  const wrapped = findRpcError(thrown)
  if (wrapped === undefined) return thrown
  // ethers wraps a node's errors in the same way, and nodes use the negative codes with other meanings.
  return Number(getErrorCode(wrapped)) >= WALLET_ERROR.userRejected ? wrapped : undefined
}

/**
 * Returns a sentence for the user if an error is one of the standard errors of wallets, and otherwise undefined.
 * @param reason the error's own message, safe to display
 */
export function explainWalletError(thrown: unknown, reason: string): string | undefined {
  const error = findWalletError(thrown)
  if (isDeclined(error)) return DECLINED_MESSAGE
  if (isUnsupported(error)) return 'Your wallet does not support this request. Try another wallet.'

  const code = getErrorCode(error)
  if (code === WALLET_ERROR.transactionRejected) return `Your wallet’s node rejected the transaction: ${reason}`
  return MESSAGES.get(code)
}
