import { thresholdOf } from '../../client/cluster.ts'
import type { ProtocolParameters } from '../../deploy/parameters.ts'

/** Epochs in a day of mainnet. */
export const EPOCHS_A_DAY = 225
export const DAYS_A_YEAR = 365

/** The protocol's parameters as the model calculates with them: ETH, days, and parts of one. */
export interface Network {
  readonly poolMax: number
  readonly bond: number
  readonly seatCharge: number
  readonly clusterSize: number
  /** The members that sign together. */
  readonly threshold: number
  /** Seats that a producer has on average when no more pools can be opened. */
  readonly meanSeats: number
  readonly fee: number
  /** The part of `fee` for producers and upkeep. */
  readonly commission: number
  /** The part of all ETH that lies idle. */
  readonly idle: number
  readonly joinDays: number
  readonly countDays: number
  readonly payDays: number
  readonly rotationDays: number
}

/** Converts parameters from the units of their file. */
export function networkOf(parameters: ProtocolParameters): Network {
  const ether = (wei: bigint): number => Number(wei / 10n ** 9n) / 1e9
  const part = (basisPoints: bigint): number => Number(basisPoints) / 10_000
  const days = (epochs: bigint): number => Number(epochs) / EPOCHS_A_DAY
  const clusterSize = Number(parameters.clusterSize)
  return {
    poolMax: ether(parameters.poolMax),
    bond: ether(parameters.bond),
    seatCharge: ether(parameters.seatCharge),
    clusterSize,
    threshold: thresholdOf(clusterSize),
    meanSeats: part(parameters.meanSeats),
    fee: part(parameters.fee),
    commission: part(parameters.commission),
    idle: part(parameters.maxIdleShare),
    joinDays: days(parameters.joinAge),
    countDays: days(parameters.countInterval),
    payDays: days(parameters.payPeriod),
    rotationDays: days(parameters.rotationPeriod),
  }
}
