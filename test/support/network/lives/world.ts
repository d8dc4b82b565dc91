import { type ContractTransactionReceipt, type ContractTransactionResponse, keccak256, parseEther, type Signer, toUtf8Bytes } from 'ethers'
import { network } from 'hardhat'
import type { NetworkConnection } from 'hardhat/types/network'
import type { ProtocolParameters } from '../../../../deploy/parameters.ts'
import { Pools__factory } from '../../../../typechain-types/factories/contracts/pools/Pools__factory.ts'
import { PoolWithdrawals__factory } from '../../../../typechain-types/factories/contracts/pools/PoolWithdrawals__factory.ts'
import { Counts__factory } from '../../../../typechain-types/factories/contracts/staking/Counts__factory.ts'
import { StakingPool__factory } from '../../../../typechain-types/factories/contracts/staking/StakingPool__factory.ts'
import { WindDown__factory } from '../../../../typechain-types/factories/contracts/staking/WindDown__factory.ts'
import { WithdrawalQueue__factory } from '../../../../typechain-types/factories/contracts/staking/WithdrawalQueue__factory.ts'
import { at } from '../../at.ts'
import { beaconState, MINIMAL, type ProvableState, type StateLayout, type ValidatorContent } from '../beacon-state.ts'
import { deployMoney, GENESIS_VALIDATORS_ROOT, type Money } from '../money.ts'
import { recordOf } from './beacon-chain.ts'
import { requestOf } from './ethereum.ts'
import { keyOf, PoolChain, type PoolPartial, type PoolValidator, type QuickRules, STRANGER } from './pool-chain.ts'

export { keyOf }

export const GWEI = 10n ** 9n
export const ETH = parseEther('1')
export const WITHDRAWAL_REQUESTS = '0x00000961Ef480Eb55e80D19ad83579A64c007002'

export const RULES: QuickRules = {
  depositWait: 0,
  depositChurn: 500e9,
  leastAge: 2,
  exitDelay: 2,
  slashingTime: 8,
  sweepTime: 1,
  others: 500e9,
  reward: 0,
}
const CHOICES: Partial<ProtocolParameters> = {
  poolMax: 96n * ETH,
  sparePools: 2n,
  fillWait: 2n,
  releaseTime: 4n,
  maxGrowth: 400n,
  staleAfter: 40n,
  lostAfter: 60n,
  windDownAfter: 45n,
  holdPause: 90n,
  showTime: 3n,
}

/** A state of the beacon chain, as contracts meet it in the blocks of an epoch. */
type Moment = {
  readonly epoch: number
  readonly validators: ReadonlyMap<number, PoolValidator>
  readonly partials: readonly PoolPartial[]
  readonly isPayloadMissing: boolean
  proven?: ProvableState
}
export type WorldChoices = {
  readonly parameters?: Partial<ProtocolParameters>
  readonly rules?: Partial<QuickRules>
  readonly layout?: StateLayout
}

/** Validators stand in the registry in another order than pools in the contracts. */
const indexOf = (pool: number) => (pool * 27) % 64
const hashOf = (text: string) => keccak256(toUtf8Bytes(text))

/**
 * The contracts that hold and count ETH, beside a small beacon chain. What the contracts send there arrives there, and every
 * proof is made from its states. `age` is how many epochs old the proof is.
 */
export class World {
  readonly money: Money
  readonly beacon: PoolChain
  readonly #layout: StateLayout
  readonly #moments: Moment[] = []
  readonly stakingPool
  readonly queue
  readonly pools
  readonly counts
  readonly withdrawals
  readonly windDown

  private constructor(money: Money, beacon: PoolChain, layout: StateLayout) {
    this.money = money
    this.beacon = beacon
    this.#layout = layout
    const addressOf = (name: string) => String(money.addresses[name])
    this.stakingPool = StakingPool__factory.connect(addressOf('stakingPool'), this.keeper)
    this.queue = WithdrawalQueue__factory.connect(addressOf('withdrawalQueue'), this.keeper)
    this.pools = Pools__factory.connect(addressOf('pools'), this.keeper)
    this.counts = Counts__factory.connect(addressOf('counts'), this.keeper)
    this.withdrawals = PoolWithdrawals__factory.connect(addressOf('poolWithdrawals'), this.keeper)
    this.windDown = WindDown__factory.connect(addressOf('windDown'), this.keeper)
    this.#remember()
  }

  static async start(connection: NetworkConnection, { parameters = {}, rules = {}, layout = 'fixed' }: WorldChoices = {}): Promise<World> {
    const all = { ...RULES, ...rules }
    const facts = { shardCommitteePeriod: all.leastAge, epochsPerSlashingsVector: all.slashingTime }
    const money = await deployMoney(connection, { ...CHOICES, ...parameters }, facts)
    const credentials: string = await money.contractOf('stakingPool').getFunction('withdrawalCredentials')()
    return new World(money, new PoolChain(all, credentials), layout)
  }

  /** Deploys once. Each call of what it returns takes the contracts back to their first block, beside a new beacon chain. */
  static async repeatable(
    parameters: Partial<ProtocolParameters> = {},
  ): Promise<(choices?: Omit<WorldChoices, 'parameters'>) => Promise<World>> {
    const connection = await network.create({ override: { allowBlocksWithSameTimestamp: true } })
    const { money, ...first } = await World.start(connection, { parameters })
    const snapshot = await connection.networkHelpers.takeSnapshot()
    const credentials = await first.stakingPool.withdrawalCredentials()
    return async ({ rules = {}, layout = 'fixed' } = {}) => {
      await snapshot.restore()
      money.toEpoch(0)
      return new World(money, new PoolChain({ ...RULES, ...rules }, credentials), layout)
    }
  }

  /** Does what nobody is paid for, and what anybody may do. */
  get keeper() {
    return at(this.money.signers, 0)
  }

  /** A person by number, from 0. */
  person(place: number) {
    return at(this.money.signers, place + 2)
  }

  /** Sends a transaction in the present epoch, and tells the beacon chain what it asks for. */
  async send(transaction: () => Promise<ContractTransactionResponse>): Promise<ContractTransactionReceipt> {
    await this.money.next()
    const receipt = await (await transaction()).wait()
    if (receipt === null) throw new Error('expected a receipt')
    for (const log of receipt.logs) {
      if (log.address === WITHDRAWAL_REQUESTS) {
        const { publicKey, amount } = requestOf(log.data)
        this.beacon.requests.push({ pool: await this.#poolOf(publicKey), amount })
      }
      const event = log.address === this.stakingPool.target ? this.stakingPool.interface.parseLog(log) : null
      if (event?.name === 'BeaconDeposit') {
        const pool = await this.#poolOf(event.args.publicKey)
        this.beacon.deposit(pool, Number(event.args.amount / GWEI), { isOurs: !this.#stolen.has(pool) })
      }
    }
    return receipt
  }
  readonly #stolen = new Set<number>()

  /** Lets epochs pass. Views answer for the last of them. */
  async tick(epochs = 1, isMissing = false): Promise<void> {
    for (let i = 0; i < epochs; i++) {
      const paid = this.beacon.advance(isMissing)
      if (paid > 0) await this.money.give(BigInt(paid) * GWEI)
      this.#remember()
    }
    this.money.toEpoch(this.beacon.epoch)
    await this.money.next()
    await this.money.connection.networkHelpers.mine()
  }

  // What people do

  deposit(who: Signer, amount: bigint) {
    return this.send(() => this.stakingPool.connect(who).deposit({ value: amount }))
  }

  request(who: Signer, amount: bigint) {
    return this.send(() => this.queue.connect(who).requestWithdrawal(amount))
  }

  register(producer: number) {
    const value = this.money.parameters.bond
    return this.send(() => this.money.contractOf('clusters').getFunction('register')(producer, { value }))
  }

  // The life of a pool

  /** Ends a key generation. `isStolen`: somebody has deposited under the key before, for another address. */
  async create(members: readonly number[] = [], isStolen = false): Promise<number> {
    const pool = Number(await this.pools.lastPoolId()) + 1
    await this.send(() => this.money.contractOf('clusters').getFunction('choose')(pool, members))
    if (isStolen) this.#stolen.add(pool)
    else this.#stolen.delete(pool)
    await this.send(() => this.pools.connect(this.money.keyGeneration).create(pool, keyOf(pool), `0x${'11'.repeat(96)}`))
    return pool
  }

  async prove(pool: number, age = 0) {
    const { timestamp, state } = await this.stateOf(age)
    return this.send(() => this.pools.prove(pool, timestamp, state.state, state.validator(indexOf(pool))))
  }

  async fill(pool: number, age = 0) {
    const { timestamp, state } = await this.stateOf(age)
    return this.send(() => this.pools.fill(pool, timestamp, state.state, state.validator(indexOf(pool))))
  }

  async report(pool: number, age = 0) {
    const { timestamp, state } = await this.stateOf(age)
    return this.send(() => this.pools.report(pool, timestamp, state.state, state.validator(indexOf(pool))))
  }

  async close(pool: number, age = 0) {
    const { timestamp, state } = await this.stateOf(age)
    const index = indexOf(pool)
    return this.send(() => this.counts.close(pool, timestamp, state.state, state.validator(index), state.balances([index])))
  }

  /** Creates a pool with a staker's ETH and fills it. It is active some epochs later. */
  async openPool(staker: Signer, members: readonly number[] = [], amount = this.money.parameters.poolMax): Promise<number> {
    await this.deposit(staker, ETH)
    const pool = await this.create(members)
    await this.tick(2)
    await this.prove(pool)
    await this.deposit(staker, amount - ETH)
    await this.tick(2)
    await this.fill(pool)
    return pool
  }

  // Counts and withdrawals

  async snapshot(): Promise<bigint> {
    const receipt = await this.send(() => this.counts.snapshot())
    return BigInt(at(at(receipt.logs, 0).topics, 1))
  }

  /** Proves the next pools of a snapshot. */
  async count(snapshotId: bigint, most = 1_000) {
    const { timestamp, blockNumber, nextPoolId } = await this.counts.snapshotOf(snapshotId)
    const moment = this.#moments.findLast(({ epoch }) => this.money.timeOf(epoch) === Number(timestamp)) ?? at(this.#moments, 0)
    const { state } = await this.#open(moment)
    const { poolIds, validators } =
      timestamp === 0n ? { poolIds: [], validators: [] } : await this.counts.provable(snapshotId, nextPoolId, most)
    const records: ReturnType<ProvableState['validator']>[] = []
    for (const poolId of poolIds) {
      const { arrived, sent } = await this.pools.pool(poolId)
      const balance = moment.validators.get(Number(poolId))?.balance ?? 0
      const isHere = (arrived !== 0n && arrived <= snapshotId) || 16n * BigInt(balance) >= 15n * sent
      if (!isHere) records.push(state.validator(indexOf(Number(poolId))))
    }
    const isLater = this.#layout === 'progressive'
    if (isLater) await this.money.setBlockHash(Number(blockNumber) - 1, hashOf(moment.isPayloadMissing ? 'before' : 'parent'))
    const payload = isLater && nextPoolId === 1n ? [state.latestBlockHash()] : []
    const balances = state.balances(validators.map(Number))
    return this.send(() => this.counts.count(snapshotId, nextPoolId, most, { state: state.state, balances, records, payload }))
  }

  /** Counts all pools at this moment. */
  async countAll() {
    return this.count(await this.snapshot())
  }

  /** Makes the contract ask pools for what open requests lack. */
  async ask({ age = 0, most = 8, who = this.keeper as Signer } = {}) {
    const { timestamp, state } = await this.stateOf(age)
    const indices = (await this.withdrawals.candidates(most)).map((pool) => indexOf(Number(pool)))
    const records = indices.map((index) => state.validator(index))
    const withdrawals = this.withdrawals.connect(who)
    return this.send(() => withdrawals.withdrawFromPools(timestamp, state.state, records, state.balances(indices), { value: 10n }))
  }

  /** Shows what the beacon chain took on of a request to a pool. */
  async show(pool: number, age = 0) {
    const { timestamp, state, moment } = await this.stateOf(age)
    const position = moment.partials.findIndex((partial) => partial.pool === pool)
    if (position === -1 || (await this.withdrawals.askedForExit(pool)))
      return this.send(() => this.withdrawals.showExit(pool, timestamp, state.state, state.validator(indexOf(pool))))
    return this.send(() => this.withdrawals.showWithdrawal(pool, timestamp, state.state, state.pendingWithdrawal(position)))
  }

  /** Returns the state before the blocks of an epoch, and lets EIP-4788 know it. */
  async stateOf(age: number) {
    const moment = at(this.#moments, Math.max(0, this.#moments.length - 1 - age))
    return { moment, ...(await this.#open(moment)) }
  }

  // Internals

  #remember(): void {
    const { epoch, validators, partials, isParentMissing } = this.beacon
    const copies = new Map([...validators].map(([pool, validator]) => [pool, { ...validator }]))
    this.#moments.push({ epoch, validators: copies, partials: [...partials], isPayloadMissing: isParentMissing })
  }

  async #open(moment: Moment): Promise<{ readonly timestamp: number; readonly state: ProvableState }> {
    const timestamp = this.money.timeOf(moment.epoch)
    if (moment.proven === undefined) {
      moment.proven = this.#stateFrom(moment)
      await this.money.setBlockRoot(timestamp, moment.proven.blockRoot)
    }
    return { timestamp, state: moment.proven }
  }

  #stateFrom({ epoch, validators, partials }: Moment): ProvableState {
    const records: ValidatorContent[] = []
    const balances = Array.from({ length: 64 }, () => 0)
    // A record that is not there yet is somebody else's.
    for (let index = 0; index < 64; index++) records.push({ publicKey: keyOf(-index), withdrawalCredentials: STRANGER })
    for (const [pool, validator] of validators) {
      balances[indexOf(pool)] = validator.balance
      records[indexOf(pool)] = recordOf(validator)
    }
    return beaconState({
      layout: this.#layout,
      preset: MINIMAL,
      slot: epoch * MINIMAL.slotsPerEpoch,
      genesisValidatorsRoot: GENESIS_VALIDATORS_ROOT,
      validators: records,
      balances,
      ...(this.#layout === 'progressive' ? { latestBlockHash: hashOf('before') } : {}),
      pendingWithdrawals: partials.map(({ pool, amount, withdrawable }) => ({
        validatorIndex: indexOf(pool),
        amount,
        withdrawableEpoch: withdrawable,
      })),
    })
  }

  async #poolOf(publicKey: string): Promise<number> {
    const last = Number(await this.pools.lastPoolId())
    for (let pool = 1; pool <= last; pool++) if (keyOf(pool) === publicKey.toLowerCase()) return pool
    throw new Error(`expected the key of a pool, got ${publicKey}`)
  }
}
