import { network } from 'hardhat'
import type { Address, Hex, Root } from '../../../../client/ids.ts'
import { ChainError } from '../../../../client/rpc/errors.ts'
import { toAddress, toPoolId, toProducerId } from '../../../../ethereum/core/parse.ts'
import type { ChainRpc } from '../../../../ethereum/execution/rpc.ts'
import { balanceProof } from '../../../../ethereum/proofs/anchored-state.ts'
import type { PendingWithdrawal, ProvableState } from '../../../../ethereum/proofs/provable-state.ts'
import type { PoolWithdrawals } from '../../../../typechain-types/contracts/pools/PoolWithdrawals.ts'
import { PoolWithdrawals__factory } from '../../../../typechain-types/factories/contracts/pools/PoolWithdrawals__factory.ts'
import { createContracts } from '../../../../upkeep/contracts/contracts.ts'
import { type Deployment, readDeployment } from '../../../../upkeep/contracts/deployment.ts'
import { decodeRevert } from '../../../../upkeep/contracts/revert.ts'
import { readNetwork } from '../../../../upkeep/contracts/views.ts'
import type { NetworkState } from '../../../../upkeep/core/network.ts'
import type { Contracts, TransactionOutcome } from '../../../../upkeep/core/ports/chain.ts'
import { callWith } from '../../../../upkeep/proofs/calls.ts'
import type { AskThread } from '../../../../upkeep/proofs/prover.ts'
import type { TransactionRequest } from '../../../../upkeep/transactions/pending.ts'
import { type PoolLife, startPool } from '../../../support/network/pool-life.ts'
import type { Scheduler } from '../scheduler.ts'
import { ExitBeacon, type Moment } from './beacon.ts'

const GAS = 8_000_000n
/** RANDAO mixes that a state has. */
const MIXES = 12
const MOST_ANSWERS = 1_000

/** A transaction that some operator has sent. */
export type Sent = { readonly by: Address; readonly label: string; readonly slot: number; readonly isIncluded: boolean }
type Waiting = {
  readonly by: Address
  readonly request: TransactionRequest
  readonly slot: number
  readonly resolve: (outcome: TransactionOutcome) => void
}

type ExitLife = PoolLife & { readonly poolWithdrawals: PoolWithdrawals }
type Provider = { request(call: { readonly method: string; readonly params?: readonly unknown[] }): Promise<unknown> }

/**
 * The contracts of a deployment on a chain in this process, with one pool that is active. A block
 * comes in each slot, and nodes may lag behind.
 */
export class ExitChain {
  readonly life: ExitLife
  readonly beacon: ExitBeacon
  readonly deployment: Deployment
  readonly sent: Sent[] = []
  readonly #provider: Provider
  readonly #scheduler: Scheduler
  #waiting: Waiting[] = []
  #turn: Promise<unknown> = Promise.resolve()
  /** What contracts answered at a block. All operators ask the same. */
  readonly #answers = new Map<string, Promise<unknown>>()
  /** The number of the block of each slot. */
  readonly #numbers = new Map<number, number>()

  private constructor(options: {
    readonly life: ExitLife
    readonly provider: Provider
    readonly startBlock: number
    readonly beacon: ExitBeacon
    readonly deployment: Deployment
    readonly scheduler: Scheduler
  }) {
    this.life = options.life
    this.beacon = options.beacon
    this.deployment = options.deployment
    this.#provider = options.provider
    this.#numbers.set(options.beacon.last.slot, options.startBlock)
    this.#scheduler = options.scheduler
  }

  /** Deploys once. Each call of what it returns goes back to the chain as it was then. */
  static async repeatable(): Promise<(scheduler: Scheduler) => Promise<ExitChain>> {
    const connection = await network.create()
    const { networkHelpers, provider } = connection
    const life = await startPool(connection, { meanSeats: 10_000n, sparePools: 1n })
    const poolWithdrawals = PoolWithdrawals__factory.connect(life.addresses.poolWithdrawals, life.deployer)
    for (const { operator } of life.members) await life.as(operator)
    const call = (to: Address, data: Hex) => provider.request({ method: 'eth_call', params: [{ to, data }, 'latest'] }) as Promise<Hex>
    const deployment = await readDeployment(call, toAddress(life.directory.target))
    const validator = {
      publicKey: await life.pools.publicKey(life.poolId),
      withdrawalCredentials: await life.stakingPool.withdrawalCredentials(),
    }
    const { genesisTime, secondsPerSlot, slotsPerEpoch } = deployment.chain
    const facts = { genesisTimeMs: genesisTime * 1_000, slotMs: secondsPerSlot * 1_000, slotsPerEpoch, validator }
    const startBlock = Number(await provider.request({ method: 'eth_blockNumber' }))
    const [snapshot, start] = [await networkHelpers.takeSnapshot(), await networkHelpers.time.latest()]
    await provider.request({ method: 'evm_setAutomine', params: [false] })
    return async (scheduler) => {
      await snapshot.restore()
      const beacon = new ExitBeacon(facts)
      const balance = Number(deployment.parameters.poolMax / 10n ** 9n)
      beacon.moments.push({ slot: Math.floor((start - genesisTime) / secondsPerSlot), balance, pending: [] })
      return new ExitChain({ life: { ...life, poolWithdrawals }, provider, startBlock, beacon, deployment, scheduler })
    }
  }

  /** Makes the next block. It includes all transactions that have come by now. */
  async mine(moment: Moment): Promise<void> {
    const due = this.#waiting.filter(({ slot }) => slot <= moment.slot)
    this.#waiting = this.#waiting.filter(({ slot }) => slot > moment.slot)
    const hashes: Root[] = []
    for (const { by, request } of due) {
      const { to, data, value } = request
      const transaction = { from: by, to, data, value: hex(value ?? 0n), gas: hex(GAS) }
      hashes.push((await this.request('eth_sendTransaction', [transaction])) as Root)
    }
    this.beacon.moments.push(moment)
    await this.request('evm_setNextBlockTimestamp', [this.beacon.timestampOf(moment)])
    await this.request('evm_mine', [])
    if (this.#answers.size > MOST_ANSWERS) this.#answers.clear()
    this.#numbers.set(moment.slot, Number(await this.request('eth_blockNumber', [])))
    for (const [at, { by, request, resolve }] of due.entries()) {
      const hash = hashes[at] as Root
      const receipt = (await this.request('eth_getTransactionReceipt', [hash])) as { readonly status: Hex; readonly blockNumber: Hex }
      const isIncluded = receipt.status === '0x1'
      this.sent.push({ by, label: request.label, slot: moment.slot, isIncluded })
      const included = { status: 'included', hash, blockNumber: Number(receipt.blockNumber), gasUsed: 0n } as const
      resolve(isIncluded ? included : { status: 'refused', error: 'Reverted', args: { hash } })
    }
  }

  /** Returns the contracts as an operator meets them whose node has the blocks up to a slot. */
  contractsOf(by: Address, node: { readonly headSlot: () => number; readonly delay: () => number }): Contracts {
    const head = () => hex(BigInt(this.#numbers.get(this.beacon.until(node.headSlot())?.slot ?? 0) ?? 0))
    const ask = (method: string, params: unknown) => {
      const [about, block] = params as readonly [unknown, unknown]
      if (method === 'eth_estimateGas') {
        return this.request(method, [about]).catch((cause: unknown) => Promise.reject(new ChainError('REFUSED', String(cause))))
      }
      const asked = [about, block === 'latest' ? head() : block]
      const name = `${method} ${JSON.stringify(asked)}`
      const answer = this.#answers.get(name) ?? this.request(method, asked)
      this.#answers.set(name, answer)
      return answer
    }
    const rpc = { identity: { chainId: this.life.chainId }, request: ask } as unknown as ChainRpc
    const simulate = async ({ to, data, value }: TransactionRequest) => {
      try {
        // Only the newest state has the beacon roots that proofs are made for.
        await this.request('eth_call', [{ from: by, to, data, value: hex(value ?? 0n), gas: hex(GAS) }, 'latest'])
        return undefined
      } catch (error) {
        const known = decodeRevert(revertData(error))
        return { status: 'refused', error: known?.name ?? String(error), args: known?.args ?? {} } as const
      }
    }
    const send = async (request: TransactionRequest): Promise<TransactionOutcome> => {
      const refusal = await simulate(request)
      if (refusal !== undefined) return refusal
      const slot = this.beacon.last.slot + 1 + node.delay()
      return new Promise((resolve) => this.#waiting.push({ by, request, slot, resolve }))
    }
    return createContracts({ rpc, deployment: this.deployment, sender: { simulate, send } })
  }

  /** Reads all producers and pools at the head. */
  async network(): Promise<NetworkState> {
    const { life } = this
    const contracts = this.contractsOf(toAddress(life.deployer.address), HEAD)
    const last = Number(await contracts.read({ contract: 'clusters', method: 'lastPoolId', args: [] }))
    const pools = Array.from({ length: last }, (_, at) => toPoolId(at + 1))
    return readNetwork(contracts, { producers: life.members.map(({ id }) => toProducerId(id)), pools }, 'latest')
  }

  /** Proves what the state of a slot says, as the thread of proofs does. */
  readonly ask: AskThread = async ({ slot, anchor, about }) => {
    const moment = this.beacon.until(slot)
    if (moment === undefined) return { isMissing: true }
    const { state, header } = await this.#stateOf(moment, anchor.timestamp)
    const from = { header, timestamp: anchor.timestamp, state }
    return { answer: typeof about === 'number' ? balanceProof(from, about) : callWith(from, about) }
  }

  async #stateOf({ slot, balance, pending }: Moment, timestamp: number) {
    const { slotsPerEpoch, validator } = this.beacon.facts
    const epoch = Math.floor(slot / slotsPerEpoch)
    const mixes = Array.from({ length: Math.min(MIXES, epoch) }, (_, ago) => ({ epoch: epoch - ago, mix: mixOf(epoch - ago) }))
    const record = { ...validator, activationEligibilityEpoch: 0, activationEpoch: 0 }
    const content = { slot, validators: [record], balances: [balance], mixes, pendingWithdrawals: pending.map(plainly) }
    const made = this.life.proveState(content, BigInt(timestamp))
    const proven = await this.#scheduler.hold(made)
    const state = {
      ...proven,
      slot,
      slotsPerEpoch,
      genesisBranch: proven.state.genesisBranch,
      balanceOf: () => BigInt(balance),
      indexOf: () => 0,
      latestBlockHash: () => undefined,
      pendingWithdrawals: pending,
    }
    return { state: state as unknown as ProvableState, header: proven.state.header as never }
  }

  /** Answers come in the order of the requests, so that a schedule can be told again. */
  request(method: string, params: readonly unknown[]): Promise<unknown> {
    const answer = this.#turn.then(() => this.#provider.request({ method, params }))
    this.#turn = answer.catch(() => undefined)
    return this.#scheduler.hold(answer)
  }
}

const HEAD = { headSlot: () => Number.POSITIVE_INFINITY, delay: () => 0 }
const plainly = ({ validatorIndex, amount, withdrawableEpoch }: PendingWithdrawal) => ({
  validatorIndex: Number(validatorIndex),
  amount,
  withdrawableEpoch: Number(withdrawableEpoch),
})
const hex = (value: bigint): Hex => `0x${value.toString(16)}`
const mixOf = (epoch: number) => `0x${epoch.toString(16).padStart(64, '7')}`

/** Returns the revert data in an error of the chain, wherever it stands. */
function revertData(error: unknown): string {
  const { data } = error as { readonly data?: unknown }
  if (typeof data === 'string') return data
  return typeof data === 'object' && data !== null ? String((data as { readonly data?: unknown }).data ?? '') : ''
}
