// BondEther.sol's share price between two balance proofs, without any I/O. Amounts are in wei, and times in seconds.
import { ceilDiv, min } from '#common/amounts.ts'
import type { Network } from '../network.ts'
import type { Price } from '../reads/price-history.ts'
import { convertToAssets } from '../reads/queries.ts'

const PPM = 1_000_000n
const ETHER = 10n ** 18n

/** The totals of the staking pool. */
export type Totals = Price & { readonly reserve: bigint }

export type ReplayStart = Totals & {
  readonly time: number
  /** The validators' balance in the last balance proof, which caps the rate. */
  readonly proven: bigint
}

export class PriceReplay {
  readonly #network: Pick<Network, 'secondsPerEpoch' | 'parameters'>
  readonly #proven: bigint
  /** Like the contract's, it excludes what was released since `#since`. */
  #assets: bigint
  #shares: bigint
  #reserve: bigint
  #since: number
  /** Wei released per epoch. */
  #rate = 0n

  constructor(network: Pick<Network, 'secondsPerEpoch' | 'parameters'>, start: ReplayStart) {
    this.#network = network
    this.#proven = start.proven - (start.proven % ETHER)
    this.#assets = start.totalAssets
    this.#shares = start.totalShares
    this.#reserve = start.reserve
    this.#since = start.time
    this.#setRate()
  }

  getTotals(time: number): Totals {
    // BondEther._released: min(reserve, rate × seconds / secondsPerEpoch)
    const flowed = (this.#rate * BigInt(time - this.#since)) / BigInt(this.#network.secondsPerEpoch)
    const released = min(this.#reserve, flowed)
    return { totalAssets: this.#assets + released, totalShares: this.#shares, reserve: this.#reserve - released }
  }

  mint(amount: bigint, shares: bigint): void {
    this.#assets += amount
    this.#shares += shares
  }

  /** Burns shares into the reserve, and returns their value. */
  burn(time: number, shares: bigint): bigint {
    this.#accrue(time)

    const value = convertToAssets(this.getTotals(time), shares)
    this.#assets -= value
    this.#shares -= shares
    this.#reserve += value
    return value
  }

  /** Burns the shares of a withdrawal request for a payment, which resets the rate. */
  pay(time: number, shares: bigint, payment: bigint): void {
    this.burn(time, shares)
    this.#reserve -= payment
    this.#setRate()
  }

  /** The wind-down ends the release. */
  stop(time: number): void {
    this.#accrue(time)
    this.#rate = 0n
  }

  #accrue(time: number): void {
    const { totalAssets, reserve } = this.getTotals(time)
    this.#assets = totalAssets
    this.#reserve = reserve
    this.#since = time
  }

  #setRate(): void {
    // BondEther._setRate: min(⌈reserve / releaseTime⌉, min(proven, assets) × maxGrowth / 1,000,000)
    const { releaseTime, maxGrowth } = this.#network.parameters
    this.#rate = min(ceilDiv(this.#reserve, releaseTime), (min(this.#proven, this.#assets) * maxGrowth) / PPM)
  }
}
