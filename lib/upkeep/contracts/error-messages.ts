import { formatEth, formatEthPair } from '#client/amounts.ts'

type Args = Readonly<Record<string, unknown>>

/** A decoded custom error of a contract. */
export type CustomError = { readonly name: string; readonly args: Args }

/** Formats two amounts of wei for one message. */
const formatAmounts = (first: unknown, second: unknown): readonly [string, string] =>
  formatEthPair(BigInt(String(first)), BigInt(String(second)))

/** Formats a Unix time in seconds, for example as "2027-01-31 14:05 UTC". */
export const formatUtcTime = (seconds: unknown): string =>
  `${new Date(Number(seconds) * 1000).toISOString().slice(0, 16).replace('T', ' ')} UTC`

/**
 * Messages for the custom errors that a user can run into, each with what to do next. Other errors are shown by name
 * and arguments.
 */
const MESSAGES: Readonly<Record<string, (args: Args) => string>> = {
  DepositTooSmall({ minimum, actual }) {
    const [minimumText, given] = formatAmounts(minimum, actual)
    return `a deposit is at least ${minimumText}, this one is ${given}: deposit more`
  },
  MaxDepositExceeded({ maxDeposit, actual }) {
    const [maxDepositText, given] = formatAmounts(maxDeposit, actual)
    return `the network takes ${maxDepositText} more now, this is ${given}: deposit less, or wait until more producers have bonded`
  },
  StalePrice: ({ lastProofAt }) =>
    `the balances were last proven on ${formatUtcTime(lastProofAt)}: wait for the operators' next balance proof, or send one with "openpools prove-balances"`,
  SlashingPauseActive: () =>
    'a slashing pause is active, because slashed pools may lose more ETH than the bonds cover: wait until their penalties are proven',
  DepositNotProven: ({ poolId }) =>
    `pool ${poolId} has a validator that nobody has reported: prove the balances again, which reports it`,
  SnapshotVoided: ({ snapshotId }) =>
    `a slashing was reported after snapshot ${snapshotId}: prove the balances again, which takes a new snapshot`,
  SlashingsProofNeeded: () =>
    'slashed pools hold more ETH than the bonds: prove the balances again, which first proves the slashed stake of the chain',
  SharesWorthless: () => 'nearly all ETH of the network is lost: no more bETH is sold',
  NotEnoughShares: ({ account }) =>
    `${account} holds less bETH than that: see how much with "openpools balance", or withdraw all of it with "openpools withdraw all"`,
  ERC20InsufficientAllowance: ({ spender }) => `${spender} may not take that much: approve it first`,
  RequestTooSmall({ minimum, actual }) {
    const [minimumText, given] = formatAmounts(minimum, actual)
    return `a withdrawal request is for at least ${minimumText} of bETH, this one is for ${given}: request more, or "all"`
  },
  WoundDown: () => 'the network has ended: bETH is redeemed for its part of all ETH that arrives',
  NotWoundDown: () => 'the network has not ended: this is possible only then',
  NotRequestOwner: ({ requestId, expected }) =>
    `withdrawal request ${requestId} belongs to ${expected}: claim it with the key of that account`,
  NothingToClaim: ({ requestId }) =>
    `no ETH waits for withdrawal request ${requestId}: try again after the next balance proof; "openpools requests" shows its status`,
  AlreadyPaid: ({ requestId }) => `withdrawal request ${requestId} is paid: claim it`,
  PartlyClaimed: ({ requestId }) =>
    `a part of withdrawal request ${requestId} was claimed, so it cannot be transferred: claim the rest when it is paid`,
  PaymentRefused: ({ receiver }) =>
    `${receiver} does not take ETH: name another receiver, or transfer the request to an account that does`,
  LockTooSmall({ minimum, actual }) {
    const [minimumText, given] = formatAmounts(minimum, actual).map((text) => text.replace(' ETH', ' CDT'))
    return `at least ${minimumText} can be locked, this is ${given}: lock more`
  },
  NotPositionOwner: ({ positionId, owner }) =>
    `position ${positionId} belongs to ${owner}: use the key of that account`,
  StillLocked: ({ positionId, until }) => `the CDT of position ${positionId} is locked until ${formatUtcTime(until)}`,
  AmountTooLarge({ positionId, locked, actual }) {
    const [held, given] = formatAmounts(locked, actual).map((text) => text.replace(' ETH', ' CDT'))
    return `position ${positionId} holds ${held}, less than ${given}: unlock less`
  },
  WrongBond({ expected, actual }) {
    const [bond, given] = formatAmounts(expected, actual)
    return `every producer bonds ${bond}, this is ${given}: send exactly that`
  },
  BondTooLarge({ missing, actual }) {
    const [missingText, given] = formatAmounts(missing, actual)
    return `the bond lacks ${missingText}, this is ${given}: send no more than is missing`
  },
  OperatorTaken: ({ operator, by }) =>
    `operator ${operator} is registered already, as producer ${by}: run it, or make keys in another data directory`,
  SigningKeyTaken: () =>
    'the signing key is registered already: make keys in another data directory with "openpools init"',
  InvalidProofOfPossession: () =>
    'the signing key did not sign for this owner and operator: register with the data directory that "openpools init" made',
  InvalidOperatorSignature: ({ operator }) =>
    `the key of operator ${operator} did not sign this registration: register with the data directory that "openpools init" made`,
  PeerAddressTooLong: ({ maximum, actual }) =>
    `a registered address has at most ${maximum} bytes, this one has ${actual}: give a shorter --address`,
  UnknownProducer: ({ producerId }) => `there is no producer ${producerId}`,
  NotOwner: ({ expected, actual }) =>
    `only the producer's owner, ${expected}, may do this, not ${actual}: use the key of that account`,
  HasLeft: ({ producerId, timestamp }) =>
    `producer ${producerId} has left on ${formatUtcTime(timestamp)}: "openpools leave --status --producer ${producerId}" shows what is next`,
  HasNotLeft: ({ producerId }) => `producer ${producerId} has not asked to leave: "openpools leave" does`,
  BondLocked: ({ producerId, unlocksAt }) =>
    `the bond of producer ${producerId} is free on ${formatUtcTime(unlocksAt)}: take it then`,
  PenaltiesTooHigh: ({ producerId, penalties }) =>
    `producer ${producerId} has penalties of ${formatEth(BigInt(String(penalties)))}, more than half of a bond: add to its bond, and it can check in again`,
  UnknownOperator: ({ signer }) => `operator ${signer} is not registered: "openpools register" does that`,
}

/** Returns a message for users about a contract's custom error. */
export function describeContractError({ name, args }: CustomError): string {
  const known = MESSAGES[name]
  if (known !== undefined) return `the contract refused: ${known(args)}`
  const values = Object.entries(args).map(([key, value]) => `${key.replace(/_$/, '')} ${String(value)}`)
  return `the contract refused with ${name}${values.length > 0 ? ` (${values.join(', ')})` : ''}`
}
