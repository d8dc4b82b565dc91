// The ledger of Bonds.sol, without any I/O. A bond is a number of units, and each unit owns an equal part of the
// ledger's bETH shares. So one producer's shares depend on the events of all of them.
import { ceilDiv } from '#common/amounts.ts'
import { createContradictionError } from '#rpc/missing-logs.ts'

/** The methods throw ChainError HISTORY_PRUNED for an event that cannot follow the earlier ones. */
export class BondReplay {
  readonly #unitsByProducer = new Map<string, bigint>()
  #units = 0n
  #shares = 0n

  get totalShares(): bigint {
    return this.#shares
  }

  getShares(producer: string): bigint {
    const units = this.#getUnits(producer)
    return units === 0n ? 0n : (units * this.#shares) / this.#units
  }

  add(producer: string, shares: bigint): void {
    if (this.#units > 0n && this.#shares === 0n) throw createContradictionError('a new bond')
    this.#change(producer, this.#units === 0n ? shares : (shares * this.#units) / this.#shares, shares)
  }

  penalize(producer: string, shares: bigint): void {
    if (shares > this.getShares(producer)) throw createContradictionError('a penalty')
    if (shares > 0n) this.#change(producer, -ceilDiv(shares * this.#units, this.#shares), -shares)
  }

  withdraw(producer: string, shares: bigint): void {
    if (shares !== this.getShares(producer)) throw createContradictionError('a bond’s withdrawal')
    this.#change(producer, -this.#getUnits(producer), -shares)
  }

  /** Takes shares from all bonds. A wipe-out begins a new ledger. */
  coverLoss(shares: bigint, isWipedOut: boolean): void {
    if (isWipedOut ? shares !== this.#shares : shares > this.#shares) throw createContradictionError('a shared loss')
    this.#shares -= shares
    if (!isWipedOut) return

    this.#units = 0n
    this.#unitsByProducer.clear()
  }

  #getUnits(producer: string): bigint {
    return this.#unitsByProducer.get(producer) ?? 0n
  }

  #change(producer: string, units: bigint, shares: bigint): void {
    this.#unitsByProducer.set(producer, this.#getUnits(producer) + units)
    this.#units += units
    this.#shares += shares
  }
}
