import { expect } from 'chai'
import { type Contract, type ContractTransactionReceipt, type ContractTransactionResponse, keccak256, toUtf8Bytes, Wallet } from 'ethers'
import { at } from '../at.ts'
import { beaconState, MINIMAL, type ProvableState, type StateLayout } from './beacon-state.ts'
import { GENESIS_VALIDATORS_ROOT, type Money } from './money.ts'

const ETH = 10n ** 18n
const GWEI = 10n ** 9n
const FAR_FUTURE_EPOCH = '18446744073709551615'
const WITHDRAWAL_REQUESTS = '0x00000961Ef480Eb55e80D19ad83579A64c007002'

type Validator = {
  readonly ours: boolean
  readonly balance: string
  readonly eligible: string
  readonly active: string
  readonly exit: string
  readonly withdrawable: string
  readonly slashed: boolean
}
type Expected = Readonly<Record<'pot' | 'reserve' | 'totalShares' | 'price' | 'buffer' | 'vault' | 'free', string>> & {
  readonly openRequests: number
}
type Step = {
  readonly epoch: number
  readonly do: string
  readonly expect: Expected
  readonly owner?: string
  readonly producer?: string
  readonly members?: readonly string[]
  readonly amount?: string
  readonly pool?: number
  readonly pools?: number
  readonly id_?: number
  readonly serial?: number
  readonly credentials?: boolean
  readonly refused?: string
  readonly paid?: string
  readonly vaultReceives?: string
  readonly payloadMissing?: boolean
  readonly stateEpoch?: number
  readonly state?: Readonly<Record<string, Validator>>
  readonly pendingWithdrawals?: readonly { readonly pool: number; readonly amount: string; readonly withdrawableEpoch: number }[]
  readonly withdrawalRequests?: readonly { readonly pool: number; readonly amount: string }[]
}
export type Scenario = {
  readonly name: string
  readonly rule: string
  readonly parameters: Readonly<Record<string, string>>
  readonly steps: readonly Step[]
}

/** The model's names of parameters, and ours. */
export const PARAMETERS: Readonly<Record<string, string>> = {
  pool_max: 'poolMax',
  bond: 'bond',
  seat_charge: 'seatCharge',
  max_idle: 'maxIdle',
  min_deposit: 'minDeposit',
  spare_pools: 'sparePools',
  fill_wait: 'fillWait',
  release_time: 'releaseTime',
  max_growth: 'maxGrowth',
  stale_after: 'staleAfter',
  lost_after: 'lostAfter',
  wind_down_after: 'windDownAfter',
  hold_pause: 'holdPause',
  show_time: 'showTime',
}

const keyOf = (pool: number) => `0x${keccak256(toUtf8Bytes(`pool ${pool}`)).slice(2)}${'ab'.repeat(16)}`
/** Validators stand in the registry in another order than pools in the contracts. */
const indexOf = (pool: number) => 40 - pool * 3
const epochOf = (text: string) => (text === FAR_FUTURE_EPOCH ? Number.POSITIVE_INFINITY : Number(text))

/** Replays a scenario of the accounting model on the contracts, with real proofs from real states. */
export class Replay {
  readonly money: Money
  readonly #layout: StateLayout
  readonly #credentials: string
  readonly #snapshots = new Map<number, bigint>()
  readonly #requests = new Map<string, bigint[]>()
  readonly #people = new Map<string, number>()
  #isPayloadMissing = false
  readonly #missingAt = new Set<number>()

  constructor(money: Money, layout: StateLayout, credentials: string) {
    this.money = money
    this.#layout = layout
    this.#credentials = credentials
  }

  async apply(step: Step): Promise<void> {
    this.money.toEpoch(step.epoch)
    const act = this.#actionOf(step)
    if (act === undefined) return
    // A snapshot without its parent's payload is taken, and void.
    if (step.refused !== undefined && step.do !== 'snapshot') {
      await this.money.next()
      await expect(act(), `${step.do} is refused: ${step.refused}`).to.be.revert(this.money.connection.ethers)
      return
    }
    await this.money.next()
    const receipt = await act()
    if (step.withdrawalRequests !== undefined) this.#checkRequests(receipt, step.withdrawalRequests)
  }

  async check(expected: Expected): Promise<void> {
    const { money } = this
    // Views answer for the latest block: it has to be of this epoch.
    await money.next()
    await money.connection.networkHelpers.mine()
    const pool = money.contractOf('stakingPool')
    const [pot, reserve, totalShares, free, address] = await Promise.all([
      pool.getFunction('totalSupply')(),
      pool.getFunction('reserve')(),
      pool.getFunction('totalShares')(),
      pool.getFunction('freeEther')(),
      pool.getAddress(),
    ])
    const balance = await money.connection.ethers.provider.getBalance(address)
    const queue = money.contractOf('withdrawalQueue')
    const made = [...this.#requests.values()].flat().length
    const open = BigInt(made) + 1n - (await queue.getFunction('nextRequestId')())
    const actual = {
      pot: `${pot}`,
      reserve: `${reserve}`,
      totalShares: `${totalShares}`,
      price: `${(ETH * pot) / totalShares}`,
      ether: `${balance}`,
      free: `${free}`,
      openRequests: Number(open),
    }
    const { buffer, vault, ...rest } = expected
    expect(actual).to.deep.equal({ ...rest, ether: `${BigInt(buffer) + BigInt(vault)}` })
  }

  #actionOf(step: Step): (() => Promise<ContractTransactionReceipt | undefined>) | undefined {
    const { money } = this
    const amount = BigInt(step.amount ?? 0)
    const pools = money.contractOf('pools')
    const counts = money.contractOf('counts')
    const clusters = money.contractOf('clusters')
    const id = (step.id_ ?? 0) + 1
    switch (step.do) {
      case 'wait':
        return async () => {
          this.#isPayloadMissing = step.payloadMissing === true
          await money.give(BigInt(step.vaultReceives ?? 0))
          return undefined
        }
      case 'gift':
        return step.pool === -1 ? async () => void (await money.give(amount)) as undefined : undefined
      case 'deposit':
        return () => this.#send(money.contractOf('stakingPool', this.#person(step.owner)), 'deposit', [], amount)
      case 'register':
        return () => this.#send(clusters, 'register', [this.#producer(step.producer)], money.parameters.bond)
      case 'leave':
        return async () => this.#send(clusters, 'leave', [this.#producer(step.producer), this.#person(step.owner)])
      case 'charge':
        return () => this.#send(clusters, 'charge', [[this.#producer(step.producer)], amount, 0])
      case 'request':
        return async () => {
          const queue = money.contractOf('withdrawalQueue', this.#person(step.owner))
          const receipt = await this.#send(queue, 'requestWithdrawal', [amount])
          const made = [...this.#requests.values()].flat().length
          this.#requests.set(step.owner ?? '', [...(this.#requests.get(step.owner ?? '') ?? []), BigInt(made) + 1n])
          return receipt
        }
      case 'claim':
        return () => this.#claim(step)
      case 'create':
        return async () => {
          const next = Number(await pools.getFunction('lastPoolId')()) + 1
          await money.next()
          await this.#send(clusters, 'choose', [next, (step.members ?? []).map((member) => this.#producer(member))])
          await money.next()
          return this.#send(money.contractOf('pools', money.keyGeneration), 'create', [next, keyOf(next - 1), `0x${'11'.repeat(96)}`])
        }
      case 'snapshot':
        return async () => {
          const receipt = await this.#send(counts, 'snapshot', [])
          this.#snapshots.set(step.serial ?? -1, await this.#lastSnapshot(receipt))
          if (this.#isPayloadMissing) this.#missingAt.add(step.serial ?? -1)
          return receipt
        }
      case 'count':
        return () => this.#count(step)
      case 'prove':
      case 'fill':
      case 'report':
        return async () => {
          const { timestamp, state } = await this.#stateOf(step)
          await money.next()
          return this.#send(pools, step.do, [id, timestamp, state.state, state.validator(indexOf(id - 1))])
        }
      case 'close':
        return async () => {
          const { timestamp, state } = await this.#stateOf(step)
          const index = indexOf(id - 1)
          await money.next()
          return this.#send(counts, 'close', [id, timestamp, state.state, state.validator(index), state.balances([index])])
        }
      case 'show':
        return () => this.#show(step, id)
      case 'withdraw_from_pools':
        return async () => {
          const { timestamp, state } = await this.#stateOf(step)
          const withdrawals = money.contractOf('poolWithdrawals')
          const candidates: bigint[] = await withdrawals.getFunction('candidates')(8)
          const indices = candidates.map((pool) => indexOf(Number(pool) - 1))
          const records = indices.map((index) => state.validator(index))
          await money.next()
          return this.#send(withdrawals, 'withdrawFromPools', [timestamp, state.state, records, state.balances(indices)], 10n)
        }
      case 'wind_down':
        return () => this.#send(money.contractOf('windDown'), 'declare', [])
      case 'exit_all':
        return async () => {
          const last = Number(await pools.getFunction('lastPoolId')())
          const ids = Array.from({ length: last }, (_, i) => i + 1)
          await money.next()
          return this.#send(money.contractOf('poolWithdrawals'), 'exitAll', [ids], 10n)
        }
      case 'redeem':
        return () => this.#redeem(step)
      case 'validatorEarns':
      case 'validatorLoses':
      case 'membersExit':
      case 'membersGetSlashed':
      case 'beaconDropsRequests':
        return undefined
      default:
        throw new Error(`expected a step of the model, got ${step.do}`)
    }
  }

  async #count(step: Step): Promise<ContractTransactionReceipt> {
    const { money } = this
    const counts = money.contractOf('counts')
    const snapshotId = this.#snapshots.get(step.serial ?? -1) ?? 999_999n
    const taken = await counts.getFunction('snapshotOf')(snapshotId)
    const before = Number(taken.blockNumber) - 1
    const hashes = { missing: `0x${'aa'.repeat(32)}`, come: `0x${'bb'.repeat(32)}` }
    await money.setBlockHash(before, hashes.missing)
    const isMissing = this.#missingAt.has(step.serial ?? -1)
    const { state } = await this.#stateOf(step, isMissing ? hashes.missing : hashes.come, Number(taken.timestamp))
    const pools = step.pools ?? 1_000
    const known =
      taken.timestamp === 0n ? { poolIds: [], validators: [] } : await counts.getFunction('provable')(snapshotId, taken.nextPoolId, pools)
    const indices = [...known.validators].map(Number)
    const records = []
    for (const [i, poolId] of [...known.poolIds].entries()) {
      const { arrived, sent } = await money.contractOf('pools').getFunction('pool')(poolId)
      const balance = BigInt(step.state?.[Number(poolId) - 1]?.balance ?? 0)
      const isHere = (arrived !== 0n && arrived <= snapshotId) || 16n * balance >= 15n * sent * GWEI
      if (!isHere) records.push(state.validator(at(indices, i)))
    }
    const payload = this.#layout === 'progressive' && taken.nextPoolId === 1n ? [state.latestBlockHash()] : []
    await money.next()
    const proof = { state: state.state, balances: state.balances(indices), records, payload }
    return this.#send(counts, 'count', [snapshotId, taken.nextPoolId, pools, proof])
  }

  async #show(step: Step, id: number): Promise<ContractTransactionReceipt> {
    const withdrawals = this.money.contractOf('poolWithdrawals')
    const { timestamp, state } = await this.#stateOf(step)
    const position = (step.pendingWithdrawals ?? []).findIndex(({ pool }) => pool === id - 1)
    const isExit: boolean = await withdrawals.getFunction('askedForExit')(id)
    await this.money.next()
    if (isExit || position === -1)
      return this.#send(withdrawals, 'showExit', [id, timestamp, state.state, state.validator(indexOf(id - 1))])
    return this.#send(withdrawals, 'showWithdrawal', [id, timestamp, state.state, state.pendingWithdrawal(position)])
  }

  async #claim(step: Step): Promise<ContractTransactionReceipt> {
    const queue = this.money.contractOf('withdrawalQueue', this.#person(step.owner))
    const ids = []
    for (const requestId of this.#requests.get(step.owner ?? '') ?? []) {
      if ((await queue.getFunction('request')(requestId)).claimable > 0n) ids.push(requestId)
    }
    const receiver = Wallet.createRandom().address
    await this.money.next()
    const receipt = await this.#send(queue, 'claimWithdrawals', [ids, receiver])
    expect(`${await this.money.connection.ethers.provider.getBalance(receiver)}`).to.equal(step.paid)
    return receipt
  }

  async #redeem(step: Step): Promise<ContractTransactionReceipt> {
    const { provider } = this.money.connection.ethers
    const person = this.#person(step.owner)
    // The end turns open requests into shares again.
    const queue = this.money.contractOf('withdrawalQueue', person)
    for (const requestId of this.#requests.get(step.owner ?? '') ?? []) {
      const { owner, isPaid } = await queue.getFunction('request')(requestId)
      if (owner !== person.address || isPaid) continue
      await this.money.next()
      await this.#send(queue, 'takeBack', [requestId])
    }
    const before = await provider.getBalance(person.address)
    await this.money.next()
    const receipt = await this.#send(this.money.contractOf('windDown', person), 'redeem', [])
    const after = await provider.getBalance(person.address)
    expect(`${after - before + receipt.fee}`).to.equal(step.paid)
    return receipt
  }

  /** Makes the state that a step proves from, and lets EIP-4788 know its block. */
  async #stateOf(
    step: Step,
    latestBlockHash?: string,
    known?: number,
  ): Promise<{ readonly timestamp: number; readonly state: ProvableState }> {
    const epoch = step.stateEpoch ?? step.epoch
    const validators = []
    const balances = Array.from({ length: 41 }, () => 0)
    for (const [pool, record] of Object.entries(step.state ?? {})) {
      const index = indexOf(Number(pool))
      balances[index] = Number(BigInt(record.balance) / GWEI)
      validators[index] = {
        publicKey: keyOf(Number(pool)),
        withdrawalCredentials: record.ours ? this.#credentials : `0x01${'00'.repeat(11)}${'99'.repeat(20)}`,
        effectiveBalance: Number(BigInt(record.balance) / ETH) * 1e9,
        slashed: record.slashed,
        activationEligibilityEpoch: epochOf(record.eligible),
        activationEpoch: epochOf(record.active),
        exitEpoch: epochOf(record.exit),
        withdrawableEpoch: epochOf(record.withdrawable),
      }
    }
    const state = beaconState({
      layout: this.#layout,
      preset: MINIMAL,
      slot: epoch * MINIMAL.slotsPerEpoch,
      genesisValidatorsRoot: GENESIS_VALIDATORS_ROOT,
      validators,
      balances,
      ...(latestBlockHash === undefined || this.#layout !== 'progressive' ? {} : { latestBlockHash }),
      pendingWithdrawals: (step.pendingWithdrawals ?? []).map(({ pool, amount, withdrawableEpoch }) => ({
        validatorIndex: indexOf(pool),
        amount: BigInt(amount) / GWEI,
        withdrawableEpoch,
      })),
    })
    const timestamp = known === undefined || known === 0 ? this.money.timeOf(epoch) : known
    await this.money.setBlockRoot(timestamp, state.blockRoot)
    return { timestamp, state }
  }

  #checkRequests(
    receipt: ContractTransactionReceipt | undefined,
    expected: readonly { readonly pool: number; readonly amount: string }[],
  ): void {
    // EIP-7002 logs the source address, the key and the amount.
    const logs = (receipt?.logs ?? []).filter(({ address }) => address === WITHDRAWAL_REQUESTS)
    const actual = logs.map(({ data }) => ({ key: `0x${data.slice(42, 138)}`, amount: BigInt(`0x${data.slice(138)}`) * GWEI }))
    expect(actual).to.deep.equal(expected.map(({ pool, amount }) => ({ key: keyOf(pool), amount: BigInt(amount) })))
  }

  #person(name = ''): ReturnType<typeof at<Money['signers'][number]>> {
    const place = this.#people.get(name) ?? this.#people.size + 2
    this.#people.set(name, place)
    return at(this.money.signers, place)
  }

  #producer(name = ''): number {
    const place = this.#people.get(`producer ${name}`) ?? this.#people.size + 2
    this.#people.set(`producer ${name}`, place)
    return place
  }

  async #lastSnapshot(receipt: ContractTransactionReceipt): Promise<bigint> {
    return BigInt(at(at(receipt.logs, 0).topics, 1))
  }

  async #send(contract: Contract, method: string, args: readonly unknown[], value = 0n): Promise<ContractTransactionReceipt> {
    const sent: ContractTransactionResponse = await contract.getFunction(method)(...args, { value })
    const receipt = await sent.wait()
    if (receipt === null) throw new Error(`expected a receipt of ${method}, got none`)
    return receipt
  }
}
