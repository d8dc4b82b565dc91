import { computeThreshold } from '../rules/cluster.ts'

/** Epochs in a day of mainnet. */
export const EPOCHS_PER_DAY = 225
export const DAYS_PER_YEAR = 365
/** What a validator pays for missed attestations, as a part of its rewards (Altair's weights). */
export const MISSED_PENALTY = 40 / 64

/** The protocol's parameters in the units of the economic model: ETH, days and fractions. */
export interface ModelNetwork {
  readonly maxPoolSize: number
  readonly bond: number
  /** What each member pays for a slashing. */
  readonly poolPenalty: number
  readonly clusterSize: number
  /** The number of members that a signature needs. */
  readonly threshold: number
  readonly minProducers: number
  /** The maximum total assets per bonded ETH. */
  readonly maxLeverage: number
  readonly fee: number
  /** The part of `fee` for producers and upkeep. */
  readonly commission: number
  /** The part of `fee` that is set aside for upkeep. */
  readonly maxUpkeep: number
  readonly exitFee: number
  readonly activationDelayDays: number
  readonly proofIntervalDays: number
  readonly termDays: number
  readonly deadlineDays: number
  readonly checkInValidityDays: number
}

type Amounts = 'maxPoolSize' | 'bond' | 'poolPenalty' | 'dkgPenalty'
type Times = 'activationDelay' | 'balanceProofInterval' | 'term' | 'deadline' | 'checkInValidity'
type Numbers = 'clusterSize' | 'minProducers' | 'maxLeverage' | 'fee' | 'commission' | 'maxUpkeep' | 'exitFee'
/** What the model reads of a deployment's parameters: wei, epochs, basis points and numbers. */
export type ModelParameters = Readonly<Record<Amounts | Times | Numbers, bigint>>

/** Converts a deployment's parameters into the model's units. */
export function toModelNetwork(parameters: ModelParameters): ModelNetwork {
  const toEther = (wei: bigint): number => Number(wei / 10n ** 9n) / 1e9
  const toFraction = (basisPoints: bigint): number => Number(basisPoints) / 10_000
  const toDays = (epochs: bigint): number => Number(epochs) / EPOCHS_PER_DAY
  const clusterSize = Number(parameters.clusterSize)
  return {
    maxPoolSize: toEther(parameters.maxPoolSize),
    bond: toEther(parameters.bond),
    poolPenalty: toEther(parameters.poolPenalty),
    clusterSize,
    threshold: computeThreshold(clusterSize),
    minProducers: Number(parameters.minProducers),
    maxLeverage: Number(parameters.maxLeverage),
    fee: toFraction(parameters.fee),
    commission: toFraction(parameters.commission),
    maxUpkeep: toFraction(parameters.maxUpkeep),
    exitFee: toFraction(parameters.exitFee),
    activationDelayDays: toDays(parameters.activationDelay),
    proofIntervalDays: toDays(parameters.balanceProofInterval),
    termDays: toDays(parameters.term),
    deadlineDays: toDays(parameters.deadline),
    checkInValidityDays: toDays(parameters.checkInValidity),
  }
}
