import { ENTRY_QUEUE_DAYS, TOTAL_STAKED_ETH } from '#client/economics/assumptions.ts'
import { DAYS_PER_YEAR, EPOCHS_PER_DAY, type ModelNetwork } from '#client/economics/network.ts'

/**
 * Constants of consensus-specs, specs/electra/beacon-chain.md and the files that it builds on.
 * Balances are in gwei.
 */
const MIN_SLASHING_PENALTY_QUOTIENT = 4_096n
const PROPORTIONAL_SLASHING_MULTIPLIER = 3n
const EPOCHS_PER_SLASHINGS_VECTOR = 8_192n
const EFFECTIVE_BALANCE_INCREMENT = 10n ** 9n
const BASE_REWARD_FACTOR = 64n
const WEIGHT_DENOMINATOR = 64n
/**
 * Votes for source and target that a slashed validator misses. A missed head vote costs nothing.
 */
const MISSED_WEIGHTS = [14n, 26n] as const

const GWEI = 1e9

export interface Slashing {
  /** Effective balance of the slashed validator, ETH. */
  readonly balance: number
  /**
   * The part of all staked ETH that is slashed within 18 days before and after, this validator
   * included.
   */
  readonly together: number
}

/**
 * ETH that a slashed validator loses, as Ethereum takes it: at once, after 18 days, and for the
 * votes that it misses.
 */
export function slashingLoss({ balance, together }: Slashing, staked = TOTAL_STAKED_ETH): number {
  const effective = BigInt(Math.floor(balance)) * EFFECTIVE_BALANCE_INCREMENT
  const increments = effective / EFFECTIVE_BALANCE_INCREMENT
  const total = BigInt(staked) * EFFECTIVE_BALANCE_INCREMENT
  const slashed = BigInt(Math.round(staked * together * GWEI))

  const initial = effective / MIN_SLASHING_PENALTY_QUOTIENT
  const counted = slashed * PROPORTIONAL_SLASHING_MULTIPLIER
  const correlated = ((counted < total ? counted : total) / (total / EFFECTIVE_BALANCE_INCREMENT)) * increments
  const baseReward = ((EFFECTIVE_BALANCE_INCREMENT * BASE_REWARD_FACTOR) / squareRoot(total)) * increments
  const missed = MISSED_WEIGHTS.reduce((sum, weight) => sum + (baseReward * weight) / WEIGHT_DENOMINATOR, 0n)
  return Number(initial + correlated + missed * EPOCHS_PER_SLASHINGS_VECTOR) / GWEI
}

/** Returns the ETH that a cluster pays when its pool is slashed. */
export const slashingPenalty = ({ clusterSize, poolPenalty }: ModelNetwork): number => clusterSize * poolPenalty

/** Parts of their ETH that producers and stakers lose. */
export interface Losses {
  readonly bonds: number
  readonly stakers: number
}

/**
 * Returns the losses when all pools are slashed on one day, and the reserve is empty. `leverage` is
 * the stakers' ETH for each bonded ETH. The members' penalties are a part of what the bonds bear.
 */
export function lossesOfAll({ maxPoolSize }: ModelNetwork, leverage: number, together: number): Losses {
  const loss = ((1 + leverage) * Math.min(maxPoolSize, slashingLoss({ balance: maxPoolSize, together }))) / maxPoolSize
  return { bonds: Math.min(1, loss), stakers: Math.max(0, loss - 1) / leverage }
}

/** Returns the part of all staked ETH up to which bonds cover the slashing of all our pools. */
export function coveredByBonds({ maxPoolSize }: ModelNetwork, leverage: number): number {
  const alone = slashingLoss({ balance: maxPoolSize, together: 0 }) / maxPoolSize
  return (1 / (1 + leverage) - alone) / Number(PROPORTIONAL_SLASHING_MULTIPLIER)
}

/** ETH slashed together up to which the penalties cover a full pool's loss. */
export function coveredSlashing(network: ModelNetwork): number {
  const alone = slashingLoss({ balance: network.maxPoolSize, together: 0 })
  return (
    ((slashingPenalty(network) - alone) / (Number(PROPORTIONAL_SLASHING_MULTIPLIER) * network.maxPoolSize)) *
    TOTAL_STAKED_ETH
  )
}

/** ETH that a slashed pool does not earn until its ETH is active again. */
export function missedIncome({ maxPoolSize }: ModelNetwork, rewards: number): number {
  const days = Number(EPOCHS_PER_SLASHINGS_VECTOR) / EPOCHS_PER_DAY + ENTRY_QUEUE_DAYS
  return (maxPoolSize * rewards * days) / DAYS_PER_YEAR
}

/** The whole part of a square root, by Newton's method. */
function squareRoot(value: bigint): bigint {
  let root = BigInt(Math.floor(Math.sqrt(Number(value)))) + 1n
  while (root * root > value) root = (root + value / root) / 2n
  return root
}
