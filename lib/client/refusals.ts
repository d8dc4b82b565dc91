import { Interface, isError } from 'ethers'
import { escapeControls } from '#common/text.ts'
import { formatEth, formatEthPair, formatExactEth, ROUNDING_TOLERANCE } from './amounts.ts'
import { getInterface } from './contracts.ts'
import { ClientError } from './errors.ts'
import type { Network } from './network.ts'
import { SLASHING_PAUSE_NOTICE } from './notices.ts'
import { computeExitFee, type Overview } from './queries.ts'
import { ChainError } from './rpc/errors.ts'
import { findRpcError, isDelegationLimit, isRevert, isTransient } from './rpc/revert.ts'

const STALE_PRICE_MESSAGE =
  'The price is stale, because the balances have not been proven for too long. Staking opens again after the next balance proof. Anybody can send it: "openpools prove-balances".'
const SLASHING_PAUSE_MESSAGE = `${SLASHING_PAUSE_NOTICE} Meanwhile nobody can stake or register, no request is paid, and no bond leaves.`
const CAPACITY_MESSAGE =
  'Stakes are limited by the producers’ bonds, which bear losses first. Come back when producers have joined, or stakers have left.'
const WOUND_DOWN_MESSAGE = 'This network has ended. It takes no deposits and no requests any more.'

/** The remaining capacity is shown in steps of 0.01 ETH, rounded down. */
const CAPACITY_STEP = 10n ** 16n

const formatDate = (seconds: bigint): string => new Date(Number(seconds) * 1_000).toISOString()

type ErrorArgs = Readonly<Record<string, bigint>>

/** The message for each custom error that a staker or a producer's owner can meet. */
const REVERT_MESSAGES: Readonly<Record<string, (args: ErrorArgs) => string>> = {
  DepositTooSmall: ({ minimum = 0n }) => `The smallest deposit is ${formatEth(minimum)}.`,
  MaxDepositExceeded: ({ maxDeposit = 0n }) =>
    `${maxDeposit < CAPACITY_STEP ? 'The network is full for now.' : `Only ${formatEth(maxDeposit - (maxDeposit % CAPACITY_STEP))} can be staked now.`} ${CAPACITY_MESSAGE}`,
  SlashingPauseActive: () => SLASHING_PAUSE_MESSAGE,
  StalePrice: () => STALE_PRICE_MESSAGE,
  SharesWorthless: () => 'This network has lost nearly all its ETH. It takes no deposits.',
  NotEnoughShares: () => 'You do not have that much.',
  RequestTooSmall: ({ minimum = 0n }) => `The smallest withdrawal is ${formatEth(minimum)}, after the exit fee.`,
  WoundDown: () => WOUND_DOWN_MESSAGE,
  NotRequestOwner: () => 'This request belongs to another account.',
  ERC721NonexistentToken: ({ tokenId }) =>
    `There is no open request ${tokenId}. Check its number: it may have been claimed already.`,
  NothingToClaim: () => 'The ETH of this request is not here yet.',
  PaymentRefused: () => 'Your account is a contract that does not take ETH.',
  LockTooSmall: ({ minimum = 0n }) => `The smallest amount to lock is ${formatExactEth(minimum)} CDT.`,
  NotPositionOwner: ({ positionId, owner = 0n }) =>
    BigInt(owner) === 0n
      ? `There is no position ${positionId}. Check its number.`
      : 'This position belongs to another account.',
  StillLocked: ({ until = 0n }) => `This CDT is locked until ${formatDate(until)}.`,
  NotOwner: () => 'This producer belongs to another account.',
  WrongBond: ({ expected = 0n }) => `The bond is ${formatEth(expected)}, for everybody.`,
  BondTooLarge: ({ missing = 0n }) =>
    missing > 0n ? `Only ${formatEth(missing)} are missing in this bond.` : 'This bond is whole.',
  OperatorTaken: () => 'This operator is registered already. Each key serves one producer, once.',
  SigningKeyTaken: () => 'This signing key is registered already. Each key serves one producer, once.',
  InvalidProofOfPossession: () => 'The signing key did not sign this registration. Print it again.',
  InvalidOperatorSignature: () => 'The operator key did not sign this registration. Print it again.',
  HasLeft: () => 'This producer has left. Leaving is final.',
  HasNotLeft: () => 'This producer has to leave before it can take its bond.',
  BondLocked: ({ unlocksAt = 0n }) => `This bond is free from ${formatDate(unlocksAt)} on.`,
  AmountTooLarge: ({ locked = 0n }) => `Only ${formatExactEth(locked)} CDT are locked in this position.`,
}

/**
 * Returns a sentence for the user if the contract would refuse a deposit of `amount` (wei), and otherwise undefined.
 * @example
 * const refusal = checkDeposit(network, overview, parseEther('0.001'))
 * console.log(refusal) // The smallest deposit is 0.01 ETH.
 */
export function checkDeposit(network: Network, overview: Overview, amount: bigint): string | undefined {
  const { minDeposit } = network
  const { maxDeposit, isWoundDown, isSlashingPaused, isStale } = overview
  if (isWoundDown) return WOUND_DOWN_MESSAGE
  if (isSlashingPaused) return SLASHING_PAUSE_MESSAGE
  if (isStale) return STALE_PRICE_MESSAGE
  if (amount < minDeposit) return REVERT_MESSAGES.DepositTooSmall?.({ minimum: minDeposit })
  if (amount > maxDeposit) return REVERT_MESSAGES.MaxDepositExceeded?.({ maxDeposit })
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
  if (isWoundDown) return WOUND_DOWN_MESSAGE
  // The contract caps a request at the balance, so an excess that is only a rounding error does no harm.
  if (amount > balance + ROUNDING_TOLERANCE) {
    const [balanceText, amountText] = formatEthPair(balance, amount)
    return `You have ${balanceText} staked, less than ${amountText}.`
  }
  if (amount - computeExitFee(network, amount) < minRequest)
    return REVERT_MESSAGES.RequestTooSmall?.({ minimum: minRequest })
  return undefined
}

/**
 * Returns a sentence for the user about an error from ethers, a wallet or this package. It decodes the contracts'
 * custom errors, and tells a revert from an outage of the node.
 * @example
 * await signer.sendTransaction(deposit(network, 1n)).catch((error: unknown) => {
 *   console.log(explainError(error)) // The smallest deposit is 0.01 ETH.
 * })
 */
export function explainError(thrown: unknown): string {
  if (isError(thrown, 'ACTION_REJECTED')) return 'You declined in your wallet. Nothing was sent.'
  if (isError(thrown, 'INSUFFICIENT_FUNDS'))
    return 'Your account has too little ETH for the amount and the network fee.'
  if (isDelegationLimit(thrown))
    return 'Your account (EIP-7702) may have only one pending transaction. Wait until the last one is confirmed, then try again.'
  if (isRevert(thrown)) return explainRevert(thrown) ?? 'The contract refused this. Nothing was changed.'
  if (thrown instanceof ClientError && thrown.code !== 'NO_ANSWER') return thrown.message
  if (isOutage(thrown)) return 'Ethereum does not answer. That does not affect your ETH.'
  return extractMessage(thrown)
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
  const { shortMessage, message } = Object(thrown) as { readonly shortMessage?: unknown; readonly message?: unknown }
  const text = findRpcError(thrown)?.message ?? shortMessage ?? message
  return typeof text === 'string' && text !== ''
    ? escapeControls(text.slice(0, MAX_MESSAGE_LENGTH))
    : 'That did not work, for an unknown reason. Try again.'
}

/** Returns the message for a revert, or undefined if it is not one of the custom errors in `REVERT_MESSAGES`. */
export function explainRevert(thrown: unknown): string | undefined {
  if (!isError(thrown, 'CALL_EXCEPTION') || !thrown.data) return undefined
  const contracts = ['stakingPool', 'withdrawalQueue', 'cdtStaking', 'producers'] as const
  // The queue inherits this error (ERC-6093), so its interface does not declare it.
  const inherited = new Interface(['error ERC721NonexistentToken(uint256 tokenId)'])
  for (const abi of [...contracts.map(getInterface), inherited]) {
    const error = abi.parseError(thrown.data)
    if (error !== null) return REVERT_MESSAGES[error.name]?.(error.args.toObject())
  }
  return undefined
}
