import {
  AbiCoder,
  type ContractTransactionReceipt,
  type ContractTransactionResponse,
  getBytes,
  type TransactionReceipt,
  type TransactionResponse,
  toBeHex,
  ZeroHash,
} from 'ethers'
import type { NetworkConnection } from 'hardhat/types/network'
import systemContracts from '#ethereum/execution/system-contracts.json' with { type: 'json' }
import type { ProvableState } from '../network/beacon-state.ts'
import { BeaconChain, type WithdrawalRequest } from './beacon-chain.ts'
import type { Deposit } from './beacon-epoch.ts'
import { type BeaconRules, DAY, mainnetRules, secondsAt, slotAt } from './beacon-rules.ts'

const { depositContract, withdrawalRequests, beaconRoots, history } = systemContracts
/** Returns the word that its storage has under the given key. EDR writes its own roots into the real ring, at each block. */
const KEY_VALUE_CODE = '0x5f35545f5260205ff3'
/** Returns the first word of its storage. */
const STORED_WORD_CODE = '0x5f545f5260205ff3'
/** Slots for which EIP-4788 knows a root. */
const RING = 8_191
const GWEI = 10n ** 9n
/** EIP-7002: the requests per block that do not raise the fee, and the storage slots of its contract. */
const TARGET_REQUESTS = 2
const EXCESS_SLOT = 0
const COUNT_SLOT = 1

/** A beacon state, and the time under which EIP-4788 knows its block. */
export type Anchored = { readonly timestamp: number; readonly state: ProvableState }
type Parent = { readonly slot: number; readonly open: () => ProvableState; isPublished: boolean }

/**
 * A simulated Ethereum: Hardhat's chain is the execution layer of a `BeaconChain`. Each transaction has a slot of its own.
 * Deposit logs and requests of EIP-7002 go to the beacon chain, and its withdrawals come back after a block's transactions.
 */
export class Ethereum {
  readonly connection: NetworkConnection
  readonly beacon: BeaconChain
  readonly genesisTime: number
  /** By the time of an execution block: the state of its beacon block's parent. */
  #parents = new Map<number, Parent>()
  /** The last execution block that the beacon chain has seen. */
  #seen: { readonly number: number; readonly timestamp: number }

  /** The time of the block that is being made. */
  #open: number | undefined
  /** The contract that stands for SLOTNUM. */
  #probe: string | undefined
  /** The requests of EIP-7002 above its target, from which its fee follows. */
  #excess = 0

  private constructor(
    connection: NetworkConnection,
    rules: BeaconRules,
    genesis: { number: number; timestamp: number },
  ) {
    this.connection = connection
    this.beacon = new BeaconChain(rules)
    this.genesisTime = genesis.timestamp
    this.#seen = genesis
  }

  /** Installs the system contracts. The present block is genesis. The rules are mainnet's after Gloas, except for `choices`. */
  static async start(connection: NetworkConnection, choices: Partial<BeaconRules> = {}): Promise<Ethereum> {
    const { networkHelpers } = connection
    for (const { address, code } of [depositContract, withdrawalRequests]) await networkHelpers.setCode(address, code)
    for (const { address } of [beaconRoots, history]) await networkHelpers.setCode(address, KEY_VALUE_CODE)

    const genesis = { number: await networkHelpers.time.latestBlock(), timestamp: await networkHelpers.time.latest() }
    return new Ethereum(connection, mainnetRules(choices), genesis)
  }

  /** The chain's constants, as a deployment takes them. */
  get facts() {
    const { rules } = this.beacon
    return {
      genesisTime: BigInt(this.genesisTime),
      secondsPerSlot: BigInt(secondsAt(rules, 1)),
      slotsPerEpoch: BigInt(rules.preset.slotsPerEpoch),
      epochsPerHistoricalVector: BigInt(rules.preset.epochsPerHistoricalVector),
      epochsPerSlashingsVector: BigInt(rules.epochsPerSlashingsVector),
      shardCommitteePeriod: BigInt(rules.shardCommitteePeriod),
      pendingPartialWithdrawalsLimit: BigInt(rules.preset.pendingPartialWithdrawalsLimit),
      genesisForkVersion: rules.genesisForkVersion ?? '0x00000001',
      genesisValidatorsRoot: rules.genesisValidatorsRoot,
      depositContract: depositContract.address,
    }
  }

  /** The time of the last block, in seconds since 1970. */
  get now(): number {
    return this.#seen.timestamp
  }

  /** Returns the time of a slot's block, in seconds since 1970. */
  getSlotTime(slot: number): number {
    return this.genesisTime + secondsAt(this.beacon.rules, slot)
  }

  /**
   * Sends a transaction in the next slot. One that is refused takes its slot too.
   * What is sent past this function, such as a deployment, reaches the beacon chain with the next block.
   * @param transaction Gets the time of its block. `stateAt` knows that time already.
   */
  send(transaction: (timestamp: number) => Promise<ContractTransactionResponse>): Promise<ContractTransactionReceipt>
  send(transaction: (timestamp: number) => Promise<TransactionResponse>): Promise<TransactionReceipt>
  async send(transaction: (timestamp: number) => Promise<TransactionResponse>): Promise<TransactionReceipt> {
    const receipt = await (await this.inSlot(transaction)).wait()
    if (receipt === null) throw new Error('expected a receipt')
    return receipt
  }

  /** Does the same for anything that mines at most one block. Inside another such call it takes no slot of its own. */
  async inSlot<T>(work: (timestamp: number) => Promise<T>): Promise<T> {
    if (this.#open !== undefined) return work(this.#open)

    const timestamp = await this.#beginBlock()
    this.#open = timestamp

    try {
      return await work(timestamp)
    } finally {
      this.#open = undefined
      await this.#endBlock(timestamp)
    }
  }

  /** Makes a block without transactions, in the next slot or a later one. */
  async mine(slot = 0): Promise<void> {
    await this.#endBlock(await this.#beginBlock(slot))
  }

  /** Lets time pass, at the price of two blocks. Afterwards `stateAt()` is the state of the slot before. */
  async wait({ days = 0, seconds = 0, epochs = 0 }): Promise<void> {
    const { rules, slot } = this.beacon
    const end = slotAt(rules, secondsAt(rules, slot + epochs * rules.preset.slotsPerEpoch) + days * DAY + seconds)
    await this.mine(end - 1)
    await this.mine()
  }

  /** Makes a beacon block whose payload never comes (Gloas). Its withdrawals are paid by the next payload. */
  async missPayload(): Promise<void> {
    if (this.beacon.rules.layout !== 'progressive')
      throw new Error('expected Gloas: before it, each block has its payload')
    this.beacon.block(await this.#nextSlot())
  }

  /** Makes the code at `address` return the slot, as SLOTNUM does (EIP-7843). Hardhat's chain knows nothing of these slots. */
  async installSlotProbe(address: string): Promise<void> {
    await this.connection.networkHelpers.setCode(address, STORED_WORD_CODE)
    this.#probe = address
    await this.mine()
  }

  /** Returns the state before the block of this time, or before the last block. EIP-4788 then knows it, as long as the real one would. */
  async stateAt(time: number | bigint = this.#seen.timestamp): Promise<Anchored> {
    const timestamp = Number(time)
    const parent = this.#parents.get(timestamp)
    if (parent === undefined)
      throw new Error(`expected the time of a block of the last ${RING} slots, got ${timestamp}`)

    const state = parent.open()
    await this.#setRoot(timestamp, state.blockRoot)
    parent.isPublished = true
    return { timestamp, state }
  }

  /** Returns a function that takes both layers back to this moment, as often as wanted. */
  async save(): Promise<() => Promise<void>> {
    const snapshot = await this.connection.networkHelpers.takeSnapshot()
    const restoreBeacon = this.beacon.save()
    const parents = new Map(this.#parents)
    const seen = this.#seen
    const probe = this.#probe
    const excess = this.#excess

    return async () => {
      await snapshot.restore()
      restoreBeacon()
      this.#parents = new Map(parents)
      this.#seen = seen
      this.#probe = probe
      this.#excess = excess
    }
  }

  async #nextSlot(): Promise<number> {
    const elapsed = (await this.connection.networkHelpers.time.latest()) - this.genesisTime
    return Math.max(this.beacon.slot, slotAt(this.beacon.rules, elapsed)) + 1
  }

  async #beginBlock(earliest = 0): Promise<number> {
    const slot = Math.max(earliest, await this.#nextSlot())
    const timestamp = this.getSlotTime(slot)

    for (const [time, parent] of this.#parents) {
      if (parent.slot > slot - RING) break
      if (parent.isPublished) await this.#setRoot(time, ZeroHash)
      this.#parents.delete(time)
    }

    // Skipped slots stand for blocks without requests.
    await this.#countRequests(0, slot - this.beacon.slot - 1)
    this.#parents.set(timestamp, { slot, open: this.beacon.capture(), isPublished: false })
    this.beacon.block(slot)
    if (this.#probe !== undefined) await this.connection.networkHelpers.setStorageAt(this.#probe, 0, slot)
    await this.connection.networkHelpers.time.setNextBlockTimestamp(timestamp)
    return timestamp
  }

  async #endBlock(timestamp: number): Promise<void> {
    const { networkHelpers, ethers } = this.connection
    // Each request costs time, and tests make tens of thousands of blocks.
    let block = await ethers.provider.getBlock('latest')

    if (block !== null && block.timestamp < timestamp) {
      await networkHelpers.mine()
      block = await ethers.provider.getBlock('latest')
    }

    if (block?.hash == null) throw new Error('expected a block')

    const filter = { address: [depositContract.address, withdrawalRequests.address], fromBlock: this.#seen.number + 1 }
    const isEmpty = block.number === filter.fromBlock && block.transactions.length === 0
    const logs = isEmpty ? [] : await ethers.provider.getLogs({ ...filter, toBlock: block.number })
    const isDeposit = ({ address }: { readonly address: string }) =>
      address.toLowerCase() === depositContract.address.toLowerCase()
    const deposits = logs.filter(isDeposit).map(({ data }) => getDeposit(data))
    const requests = logs.filter((log) => !isDeposit(log)).map(({ data }) => parseWithdrawalRequest(data))
    this.#seen = { number: block.number, timestamp }
    await this.#countRequests(requests.length, 1)
    await networkHelpers.setStorageAt(history.address, toBeHex(block.number, 32), block.hash)
    // A wallet's transaction makes a block that does not pass through here, and a balance proof may need its hash.
    const unseenParent = block.number > filter.fromBlock ? block.parentHash : undefined
    if (unseenParent !== undefined)
      await networkHelpers.setStorageAt(history.address, toBeHex(block.number - 1, 32), unseenParent)

    for (const [address, gwei] of this.beacon.payload({ hash: block.hash, deposits, requests }, unseenParent)) {
      await networkHelpers.setBalance(address, (await ethers.provider.getBalance(address)) + BigInt(gwei) * GWEI)
    }
  }

  /** Updates the fee of EIP-7002, as its system call does after each block. Hardhat's chain makes no such call. */
  async #countRequests(requests: number, blocks: number): Promise<void> {
    const { networkHelpers } = this.connection
    const excess = Math.max(0, this.#excess + requests - TARGET_REQUESTS * blocks)
    if (requests > 0) await networkHelpers.setStorageAt(withdrawalRequests.address, COUNT_SLOT, 0)
    if (excess !== this.#excess) await networkHelpers.setStorageAt(withdrawalRequests.address, EXCESS_SLOT, excess)
    this.#excess = excess
  }

  #setRoot(timestamp: number, root: string): Promise<void> {
    return this.connection.networkHelpers.setStorageAt(beaconRoots.address, toBeHex(timestamp, 32), root)
  }
}

/** Reads the deposit contract's DepositEvent (EIP-6110). */
function getDeposit(data: string): Deposit {
  const [publicKey, withdrawalCredentials, amount, signature] = AbiCoder.defaultAbiCoder().decode(
    Array(5).fill('bytes'),
    data,
  )
  return {
    publicKey,
    withdrawalCredentials,
    amount: Number(Buffer.from(getBytes(amount)).readBigUInt64LE()),
    signature,
  }
}

/** Reads the log of EIP-7002: the source address, the key and the amount. */
function parseWithdrawalRequest(data: string): WithdrawalRequest {
  return {
    source: data.slice(0, 42),
    publicKey: `0x${data.slice(42, 138)}`,
    amount: Number(BigInt(`0x${data.slice(138)}`)),
  }
}
