import { isError } from 'ethers'
import { formatEthPair, WEI_PER_GWEI } from '#common/amounts.ts'
import { escapeControls } from '#common/text.ts'
import { ChainError } from '#rpc/errors.ts'
import { findRpcError, isDelegationLimit, isRevert, isTransient } from '#rpc/revert.ts'
import { ClientError } from '../errors.ts'
import type { Network } from '../network.ts'
import { computeExitFee, type Overview } from '../reads/queries.ts'
import { decodeRevert, describeRevert, explainRevert, REVERT_MESSAGES } from './reverts.ts'
import {
  DECLINED_CAUSE,
  DECLINED_MESSAGE,
  explainWalletError,
  findReason,
  findWalletError,
  isDeclined,
} from './wallet-errors.ts'

/** Wei by which a withdrawal request may exceed the balance (`ROUNDING_TOLERANCE` in StakingPool.sol). */
const MAX_REQUEST_EXCESS = WEI_PER_GWEI
/** 1 CDT (`MIN_LOCK_AMOUNT` in CdtStaking.sol). */
const MIN_CDT_LOCK = 10n ** 18n
const REVERTED_CAUSE = 'The contract rejected this.'

/**
 * Returns a sentence for the user if the contract would refuse a deposit of `amount` (wei), and otherwise undefined.
 * @example
 * const refusal = checkDeposit(network, overview, parseEther('0.001'))
 * console.log(refusal) // The minimum deposit is 0.01 ETH.
 */
export function checkDeposit(network: Network, overview: Overview, amount: bigint): string | undefined {
  const { minDeposit } = network
  const { maxDeposit, isWoundDown, isSlashingPaused, isStale } = overview
  if (isWoundDown) return REVERT_MESSAGES.WoundDown()
  if (isSlashingPaused) return REVERT_MESSAGES.SlashingPauseActive()
  if (isStale) return REVERT_MESSAGES.StalePrice()
  if (amount < minDeposit) return REVERT_MESSAGES.DepositTooSmall({ minimum: minDeposit, actual: amount })
  if (amount > maxDeposit) return REVERT_MESSAGES.MaxDepositExceeded({ maxDeposit, actual: amount })
  return undefined
}

/**
 * Returns a sentence for the user if a withdrawal of `amount` from `balance` (both in wei) is not possible, and
 * otherwise undefined.
 * @example
 * const balance = await view.read('stakingPool', 'balanceOf', account)
 * const refusal = checkWithdrawal(network, overview, { amount: parseEther('5'), balance })
 * console.log(refusal) // You have 1 ETH staked, less than 5 ETH.
 */
export function checkWithdrawal(
  network: Network,
  overview: Overview,
  request: { amount: bigint; balance: bigint },
): string | undefined {
  const { isWoundDown } = overview
  const { amount, balance } = request
  const { minRequest } = network
  if (isWoundDown) return REVERT_MESSAGES.WoundDown()

  // The contract forgives an excess that is only a rounding error, and takes the whole balance.
  if (amount > balance + MAX_REQUEST_EXCESS) {
    const [balanceText, amountText] = formatEthPair(balance, amount)
    return `You have ${balanceText} staked, less than ${amountText}.`
  }

  if (amount - computeExitFee(network, amount) < minRequest)
    return REVERT_MESSAGES.RequestTooSmall({ minimum: minRequest, actual: amount })
  return undefined
}

/**
 * Returns a sentence for the user if `amount` of CDT is too small to lock, and otherwise undefined. A simulation would
 * show that only after the user has paid for the approval.
 */
export const checkCdtLock = (amount: bigint): string | undefined =>
  amount < MIN_CDT_LOCK ? REVERT_MESSAGES.LockTooSmall({ minimum: MIN_CDT_LOCK, actual: amount }) : undefined

/**
 * Returns a sentence for the user about an error from ethers, viem, Hardhat, a wallet or this package. It decodes the
 * contracts' custom errors, and tells a revert from an outage of the node. An outage does not mean that a transaction
 * has failed: the node may have accepted it, so check the account before you send it again.
 * @example
 * await signer.sendTransaction(deposit(network, 1n)).catch((error: unknown) => {
 *   console.log(explainError(error)) // The minimum deposit is 0.01 ETH.
 * })
 */
export function explainError(thrown: unknown): string {
  const error = unwrapViemError(thrown)
  const refusal = explainRefusal(error) ?? explainRevertData(error)
  if (refusal !== undefined) return refusal
  if (isRevert(error)) return `${REVERTED_CAUSE} Nothing was changed.`
  if (error instanceof ClientError && error.code !== 'NO_ANSWER') return error.message
  if (error instanceof ChainError && 'hasNoCode' in error.data)
    return 'The node’s response does not match these contracts. Check the network’s address, or use another node.'
  if (isOutage(error)) return 'Cannot reach Ethereum. Your ETH is not affected.'

  const message = extractMessage(error)
  return explainWalletError(error, message) ?? message
}

/** viem hides the error of a node or a wallet under several of its own. Returns that error as ethers wraps it. */
function unwrapViemError(thrown: unknown): unknown {
  const { walk } = Object(thrown)
  const innermost = typeof walk === 'function' ? walk.call(thrown) : undefined
  return typeof innermost?.code === 'number' ? { error: innermost } : thrown
}

/** Like `explainError`, but never says that nothing was sent or changed. An earlier call of the action may be done. */
export function explainCause(thrown: unknown): string {
  if (isRevert(thrown)) return explainRefusal(thrown) ?? explainRevertData(thrown) ?? REVERTED_CAUSE
  return isError(thrown, 'ACTION_REJECTED') || isDeclined(findWalletError(thrown))
    ? DECLINED_CAUSE
    : explainError(thrown)
}

/** Decodes a custom error that ethers has not recognized as a revert, such as one from Hardhat's signers or a wallet. */
function explainRevertData(thrown: unknown): string | undefined {
  const { data } = findReason(findRpcError(thrown) ?? thrown)
  const error = typeof data === 'string' ? decodeRevert(data) : undefined
  return error && describeRevert(error)
}

/** The words of Besu and Hardhat, of geth, and of Nethermind. ethers knows only geth's. */
const INSUFFICIENT_FUNDS = /upfront cost|insufficient funds for|\bInsufficientFunds\b/i

/** Returns whether a node says that the sender lacks ETH, directly or inside a wallet's error. */
export function isInsufficientFunds(thrown: unknown): boolean {
  if (isError(thrown, 'INSUFFICIENT_FUNDS')) return true

  const answer = findRpcError(thrown) ?? (typeof Object(thrown).code === 'number' ? thrown : undefined)
  return INSUFFICIENT_FUNDS.test(String(findReason(answer).message))
}

/** Returns a sentence if a wallet, a node or a contract has refused a transaction for a known reason. */
export function explainRefusal(thrown: unknown): string | undefined {
  if (isError(thrown, 'ACTION_REJECTED')) return DECLINED_MESSAGE
  if (isInsufficientFunds(thrown)) return 'Your account does not have enough ETH for the amount and the network fee.'
  if (isDelegationLimit(thrown) || isDelegationLimit(findReason(thrown)))
    return 'Your account (EIP-7702) may have only one pending transaction. Wait until the last one is confirmed, then try again.'
  if (isError(thrown, 'NONCE_EXPIRED') || isError(thrown, 'REPLACEMENT_UNDERPRICED'))
    return 'A transaction with the same nonce is already pending or included. It may be this one, so check your account before you try again.'
  return explainRevert(thrown)
}

function isOutage(thrown: unknown): boolean {
  if (thrown instanceof ClientError || isTransient(thrown)) return true
  if (thrown instanceof ChainError) return thrown.code !== 'HISTORY_PRUNED' && thrown.code !== 'REFUSED'
  return isError(thrown, 'NETWORK_ERROR') || isError(thrown, 'SERVER_ERROR') || isError(thrown, 'TIMEOUT')
}

/** Messages of wallets and nodes are cut off at this length. */
const MAX_MESSAGE_LENGTH = 200

/** Returns the original message of a wallet or a node. ethers wraps it in a much longer one. */
function extractMessage(thrown: unknown): string {
  const { shortMessage, message } = findReason(thrown) as {
    readonly shortMessage?: unknown
    readonly message?: unknown
  }
  const text = findReason(findRpcError(thrown)).message ?? shortMessage ?? message
  return typeof text === 'string' && text !== ''
    ? escapeControls(text.slice(0, MAX_MESSAGE_LENGTH))
    : 'An unknown error occurred.'
}
