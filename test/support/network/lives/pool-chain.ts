import { id } from 'ethers'
import { MINIMAL } from '../beacon-state.ts'
import { BeaconChain } from './beacon-chain.ts'
import { lose, type PendingDeposit, type Validator } from './beacon-epoch.ts'
import { DAY, mainnetRules } from './beacon-rules.ts'

export const STRANGER = `0x01${'00'.repeat(11)}${'99'.repeat(20)}`
export const keyOf = (pool: number): string => `${id(`pool ${pool}`)}${'ab'.repeat(16)}`

/** Balances are in gwei, times in epochs. */
export type QuickRules = {
  /** Epochs that a deposit takes behind those of strangers. */
  readonly depositWait: number
  readonly depositChurn: number
  /** SHARD_COMMITTEE_PERIOD. */
  readonly leastAge: number
  /** From an exit to the epoch in which the ETH may leave. */
  readonly exitDelay: number
  /** EPOCHS_PER_SLASHINGS_VECTOR. */
  readonly slashingTime: number
  /** The time of one round of the sweep. */
  readonly sweepTime: number
  /** Everybody else's stake, for correlated penalties. */
  readonly others: number
  /** Parts per million of an effective balance that a validator earns in an epoch. */
  readonly reward: number
}

export type PoolValidator = Validator & { readonly isOurs: boolean }
export type PoolPartial = { readonly pool: number; readonly amount: number; readonly withdrawable: number }

/** A `BeaconChain` in quick motion, as `World` needs it: one block in each epoch, finality at once, and validators by their pool. */
export class PoolChain {
  readonly #chain: BeaconChain
  readonly #credentials: string
  readonly #pools = new Map<string, number>()
  /** The network's own deposits. */
  readonly #sent: PendingDeposit[] = []
  readonly #gifts = new Set<PendingDeposit>()
  /** Requests of EIP-7002 in the payload under way. An amount of 0 asks for an exit. */
  requests: { readonly pool: number; readonly amount: number }[] = []
  isParentMissing = false

  constructor(rules: QuickRules, credentials: string) {
    this.#credentials = credentials
    this.#chain = new BeaconChain(
      mainnetRules({
        layout: 'fixed',
        preset: { ...MINIMAL, slotsPerEpoch: 1 },
        slotSchedule: [{ epoch: 0, seconds: DAY }],
        strangers: 0,
        strangersStake: rules.others,
        entryQueueDays: Math.max(0, rules.depositWait - 1),
        sweepDays: rules.sweepTime,
        depositChurn: rules.depositChurn,
        exitChurn: 1e15,
        reward: rules.reward,
        finalityLag: 0,
        seedLookahead: 0,
        shardCommitteePeriod: rules.leastAge,
        withdrawabilityDelay: rules.exitDelay,
        epochsPerSlashingsVector: rules.slashingTime,
      }),
    )
  }

  get epoch(): number {
    return this.#chain.epoch
  }

  get validators(): ReadonlyMap<number, PoolValidator> {
    const all = [...this.#chain.validators.values()]
    const marked = all.map((validator) => Object.assign(validator, { isOurs: validator.withdrawalCredentials === this.#credentials }))
    return new Map(marked.map((validator) => [this.#pools.get(validator.publicKey) ?? 0, validator]))
  }

  get partials(): readonly PoolPartial[] {
    return this.#chain.pendingPartials.map(({ publicKey, ...partial }) => ({ pool: this.#pools.get(publicKey) ?? 0, ...partial }))
  }

  /** Penalties, and the network's deposits that have gone to a thief's validator. */
  get losses(): number {
    const pending = new Set(this.#chain.pendingDeposits)
    const stolen = this.#sent.filter((deposit) => !pending.has(deposit) && !this.#isOurs(deposit))
    return this.#sumOf('lost') + stolen.reduce((sum, { amount }) => sum + amount, 0)
  }

  get rewards(): number {
    return this.#sumOf('earned')
  }

  /** Returns all that is the network's on the beacon chain, with its own deposits under way. */
  total(): number {
    const gifts = this.#chain.pendingDeposits.filter((deposit) => this.#gifts.has(deposit) && this.#isOurs(deposit))
    return this.#chain.totalOf(this.#address) - gifts.reduce((sum, { amount }) => sum + amount, 0)
  }

  deposit(pool: number, amount: number, { isGift = false, isOurs = true } = {}): void {
    this.#pools.set(keyOf(pool), pool)
    const deposit = this.#chain.deposit({ publicKey: keyOf(pool), withdrawalCredentials: isOurs ? this.#credentials : STRANGER, amount })
    if (isGift) this.#gifts.add(deposit)
    else this.#sent.push(deposit)
  }

  exit(pool: number): boolean {
    return this.#chain.exit(keyOf(pool))
  }

  slash(pool: number): boolean {
    return this.#chain.slash(keyOf(pool))
  }

  lose(validator: Validator, amount: number): void {
    lose(validator, amount)
  }

  /** Makes the next block. Returns the gwei that its payload brings to the network. */
  advance(isMissing = false): number {
    this.#chain.block()
    this.isParentMissing = isMissing
    if (isMissing) return 0
    const requests = this.requests.map(({ pool, amount }) => ({ source: this.#address, publicKey: keyOf(pool), amount }))
    this.requests = []
    return this.#chain.payload({ requests }).get(this.#address) ?? 0
  }

  get #address(): string {
    return `0x${this.#credentials.slice(26)}`
  }

  #isOurs(deposit: PendingDeposit): boolean {
    return (this.#chain.validators.get(deposit.publicKey) ?? deposit).withdrawalCredentials === this.#credentials
  }

  #sumOf(field: 'lost' | 'earned'): number {
    return [...this.validators.values()].reduce((sum, validator) => (validator.isOurs ? sum + validator[field] : sum), 0)
  }
}
