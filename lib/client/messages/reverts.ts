// Decodes the custom errors of the contracts, and words them for the page, the commands and the package.
import { ErrorFragment, Interface, isError } from 'ethers'
import { formatEth, formatEthPair, formatExactEth } from '#common/amounts.ts'
import { formatTime } from '#common/text.ts'
import { CONTRACTS, type ErrorAbi, getInterface } from '../abi/contracts.ts'
import { LIBRARY_ERRORS } from '../abi/library-errors.ts'
import { SLASHING_PAUSE_NOTICE } from './notices.ts'

/** Errors that the tokens inherit from OpenZeppelin, so that their interfaces do not declare them. */
const INHERITED_ERRORS = [
  { type: 'error', name: 'ERC721NonexistentToken', inputs: [{ name: 'tokenId', type: 'uint256' }] },
  {
    type: 'error',
    name: 'ERC20InsufficientAllowance',
    inputs: [
      { name: 'spender', type: 'address' },
      { name: 'allowance', type: 'uint256' },
      { name: 'needed', type: 'uint256' },
    ],
  },
  {
    type: 'error',
    name: 'ERC20InsufficientBalance',
    inputs: [
      { name: 'sender', type: 'address' },
      { name: 'balance', type: 'uint256' },
      { name: 'needed', type: 'uint256' },
    ],
  },
  {
    type: 'error',
    name: 'ERC4626ExceededMaxRedeem',
    inputs: [
      { name: 'owner', type: 'address' },
      { name: 'shares', type: 'uint256' },
      { name: 'max', type: 'uint256' },
    ],
  },
  {
    type: 'error',
    name: 'ERC4626ExceededMaxWithdraw',
    inputs: [
      { name: 'owner', type: 'address' },
      { name: 'assets', type: 'uint256' },
      { name: 'max', type: 'uint256' },
    ],
  },
] as const

type KnownError = ErrorAbi | (typeof INHERITED_ERRORS)[number]

/** The name of a custom error that a contract of a deployment declares. */
export type ErrorName = KnownError['name'] | NameOf<(typeof LIBRARY_ERRORS)[number]>
type NameOf<Signature> = Signature extends `error ${infer Name}(${string}` ? Name : never

/** The arguments of a custom error, by name. */
type ErrorArgs<Name extends KnownError['name']> = {
  readonly [Input in Extract<
    KnownError,
    { name: Name }
  >['inputs'][number] as Input['name']]: Input['type'] extends `${'u' | ''}int${string}` ? bigint : string
}

/** A decoded custom error of a contract. */
export type CustomError = { readonly name: ErrorName; readonly args: Readonly<Record<string, unknown>> }

const CAPACITY_MESSAGE =
  'Staking is capped by the producers’ bonds, which absorb losses first. Try again once producers have joined or stakers have left.'
const REGISTER_AGAIN = 'Run "openpools register" again, with the data directory that "openpools init" created.'
const KEY_TAKEN =
  'A key can be registered only once. For another producer, run "openpools init" with a new data directory.'

/** The remaining capacity is shown in steps of 0.01 ETH, rounded down. */
const CAPACITY_STEP = 10n ** 16n
/** The last time that a `Date` can hold, in seconds since 1970. */
const MAX_TIME = 8_640_000_000_000n

const formatSeconds = (seconds: bigint): string => formatTime(Number(seconds < MAX_TIME ? seconds : MAX_TIME) * 1_000)

/** The message for each custom error that a user can meet. It says what to do next. */
export const REVERT_MESSAGES = {
  DepositTooSmall: ({ minimum }) => `The minimum deposit is ${formatEth(minimum)}.`,
  MaxDepositExceeded: ({ maxDeposit }) =>
    `${maxDeposit < CAPACITY_STEP ? 'The network is full for now.' : `Only ${formatEth(maxDeposit - (maxDeposit % CAPACITY_STEP))} can be staked now.`} ${CAPACITY_MESSAGE}`,
  SlashingPauseActive: () =>
    `${SLASHING_PAUSE_NOTICE} In the meantime, no one can stake or register, no request is paid, and no bond can be withdrawn.`,
  StalePrice: () =>
    'The price is stale, because the balances have not been proven for too long. Staking reopens after the next balance proof. Anyone can send it with "openpools prove-balances", unless Ethereum’s Izar fork has ended the network.',
  SharesWorthless: () => 'This network has lost nearly all its ETH. It does not accept deposits.',
  NotEnoughShares: () => 'You do not have that much.',
  ERC20InsufficientBalance: () => 'You do not have that much.',
  ERC4626ExceededMaxRedeem: () => 'You do not have that much.',
  ERC4626ExceededMaxWithdraw: () => 'You do not have that much.',
  ERC20InsufficientAllowance: ({ spender }) => `${spender} is not allowed to spend that much. Approve it first.`,
  RequestTooSmall: ({ minimum }) => `The minimum withdrawal is ${formatEth(minimum)}, after the exit fee.`,
  WoundDown: () =>
    'This network is wound down, and no longer accepts deposits or requests. Redeem your ETH on the staking page, or with "openpools rescue all" or "openpools wind-down redeem".',
  NotWoundDown: () => 'This is possible only after the network has ended.',

  DepositNotProven: ({ poolId }) =>
    `Pool ${poolId} has a validator that has not been reported. Prove the balances again, which reports it.`,
  SnapshotVoided: ({ snapshotId }) =>
    `A slashing was reported after snapshot ${snapshotId}. Prove the balances again, which takes a new snapshot.`,
  SlashingsProofNeeded: () =>
    'Slashed pools hold more ETH than the bonds. Prove the balances again, which first proves the slashed stake of the chain.',

  NotRequestOwner: ({ requestId, expected }) => `Request ${requestId} belongs to another account, ${expected}.`,
  ERC721NonexistentToken: ({ tokenId }) =>
    `There is no open request ${tokenId}. Check its number: it may have been claimed already.`,
  NothingToClaim: ({ requestId }) =>
    `The ETH for request ${requestId} has not arrived yet. Try again after the next balance proof.`,
  AlreadyPaid: ({ requestId }) => `Request ${requestId} is paid. Claim it.`,
  PartlyClaimed: ({ requestId }) =>
    `Part of request ${requestId} was claimed, so it cannot be transferred. Claim the rest when it is paid.`,
  PaymentRefused: ({ receiver }) =>
    `${receiver} does not accept ETH. Use your wallet to transfer the withdrawal request (an NFT), or the bETH that you want to redeem, to an account that does. Then try again from that account.`,

  LockTooSmall: ({ minimum }) => `The minimum amount to lock is ${formatExactEth(minimum)} CDT.`,
  NotPositionOwner: ({ positionId, owner }) =>
    BigInt(owner) === 0n
      ? `There is no position ${positionId}. Check its number.`
      : `Position ${positionId} belongs to another account, ${owner}.`,
  StillLocked: ({ until }) => `This CDT is locked until ${formatSeconds(until)}.`,
  AmountTooLarge: ({ locked }) => `Only ${formatExactEth(locked)} CDT is locked in this position.`,

  WrongBond({ expected, actual }) {
    const [bond, sent] = formatEthPair(expected, actual)
    return `The bond is ${bond} for everyone, not ${sent}.`
  },
  BondTooLarge: ({ missing }) =>
    missing > 0n ? `This bond is only ${formatEth(missing)} short.` : 'This bond is already full.',
  OperatorTaken: ({ by }) => `This operator is already registered as producer ${by}. ${KEY_TAKEN}`,
  SigningKeyTaken: () => `This signing key is already registered. ${KEY_TAKEN}`,
  InvalidProofOfPossession: () => `The signing key did not sign this registration. ${REGISTER_AGAIN}`,
  InvalidOperatorSignature: () => `The operator key did not sign this registration. ${REGISTER_AGAIN}`,
  PeerAddressTooLong: ({ maximum, actual }) =>
    `A registered address can have at most ${maximum} bytes, but this one has ${actual}. Use a shorter --address.`,
  UnknownProducer: ({ producerId }) => `There is no producer ${producerId}.`,
  UnknownOperator: ({ signer }) => `Operator ${signer} is not registered. Run "openpools register".`,
  // `acceptOwner` expects the proposed owner, which is zero without a proposal.
  NotOwner: ({ expected }) =>
    BigInt(expected) === 0n
      ? 'No new owner is proposed for this producer.'
      : `Only another account can do this for the producer: ${expected}.`,
  HasLeft: ({ producerId, timestamp }) =>
    `Producer ${producerId} left on ${formatSeconds(timestamp)}, and that is final. "openpools leave --status --producer ${producerId}" shows what is next.`,
  HasNotLeft: ({ producerId }) => `Producer ${producerId} must leave before it can withdraw its bond.`,
  BondLocked: ({ unlocksAt }) => `This bond is locked until ${formatSeconds(unlocksAt)}.`,
  PenaltiesTooHigh: ({ producerId, penalties }) =>
    `Producer ${producerId} has penalties of ${formatEth(penalties)}, more than half a bond. Top up its bond so that it can check in again.`,
} satisfies { readonly [Name in KnownError['name']]?: (args: ErrorArgs<Name>) => string }

let allErrors: Interface | undefined

/** Decodes the custom error in revert data. Returns undefined if no contract of a deployment declares it. */
export function decodeRevert(data: string): CustomError | undefined {
  allErrors ??= new Interface([
    ...CONTRACTS.flatMap((contract) => getInterface(contract).fragments.filter(ErrorFragment.isFragment)),
    ...INHERITED_ERRORS,
    ...LIBRARY_ERRORS,
  ])

  try {
    const error = allErrors.parseError(data)
    // ethers also decodes Solidity's `Error(string)` and `Panic(uint256)`. Any contract can choose that string.
    if (error === null || error.name === 'Error' || error.name === 'Panic') return undefined
    return { name: error.name as ErrorName, args: error.args.toObject() }
  } catch {
    // The data is too short for a selector, or for the arguments.
    return undefined
  }
}

/** Returns a sentence for users about a custom error. One without a message is shown by its name and arguments. */
export function describeRevert({ name, args }: { readonly name: string } & Pick<CustomError, 'args'>): string {
  const messages: Readonly<Record<string, (args: never) => string>> = REVERT_MESSAGES
  const values = Object.entries(args).map(([key, value]) => `${key.replace(/_$/, '')} ${String(value)}`)
  // The arguments were decoded with the ABI from which their type is derived.
  return (
    messages[name]?.(args as never) ??
    `The contract reverted with ${name}${values.length > 0 ? ` (${values.join(', ')})` : ''}.`
  )
}

/** Returns the sentence for an error of ethers that carries a custom error, and otherwise undefined. */
export function explainRevert(thrown: unknown): string | undefined {
  const error = isError(thrown, 'CALL_EXCEPTION') && thrown.data ? decodeRevert(thrown.data) : undefined
  return error && describeRevert(error)
}
