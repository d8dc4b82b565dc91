// One balance proof in a network that is too large for a test chain: the shipped upkeep against a model of Accounting.sol.
//
// Operators keep their keys from turn to turn, and miss some turns. A transaction is included in the next block, and
// opening a state takes one block. A beacon node drops a state as soon as it is older than the finalized checkpoint.

import { listIds } from '#client/rules/network-state.ts'
import { POOL_STAGES } from '#client/rules/stages.ts'
import { min, WEI_PER_GWEI } from '#common/amounts.ts'
import type { Milliseconds } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import { toAddress, toProducerId } from '#common/parse.ts'
import type { Call, ChainView, Contracts, GasLimits, TransactionOutcome } from '#contracts/ports.ts'
import { DEFAULT_OPERATOR_FUNDING } from '#contracts/transactions/funds.ts'
import { GasBudget } from '#contracts/transactions/gas-budget.ts'
import MAINNET from '#deploy/parameters/mainnet.json' with { type: 'json' }
import { capFirstFees, computeFees, getMinFeePerGas } from '#ethereum/transactions/fees.ts'
import { DEFAULT_GAS_LIMITS } from '#operator/app/config.ts'
import { createConditionReader } from '#operator/app/status/network-condition.ts'
import { ChainError } from '#rpc/errors.ts'
import { computeGasLimit } from '#rpc/gas-limit.ts'
import { Accounting__factory } from '#typechain/index.ts'
import { type ProofCall, ProofsError } from '#upkeep/ports/proofs.ts'
import { startUpkeep } from '#upkeep/service.ts'
import type { Snapshot } from '#upkeep/state/snapshots.ts'
import { listTurnCandidates } from '#upkeep/state/turns.ts'
import type { UpkeepPorts } from '#upkeep/task.ts'
import { balanceProofTask } from '#upkeep/tasks/balance-proofs.ts'
import type { GasNeeds } from '#upkeep/tasks/gas-needs.ts'
import { createGasFunds } from '../gas-funds.ts'
import { partialMock } from '../mock.ts'
import { memoryStore } from '../operator/pay.ts'
import { Random } from './random.ts'

const SLOTS_PER_EPOCH = 32
const SLOT_SECONDS = 12
const TURN_BLOCKS = 8
const DAY = 86_400
const PRODUCERS_PER_POOL = 5
/** Mainnet's 2.2 million balances fill this many leaves. */
const BALANCE_LEAVES = 550_000
/** After Glamsterdam, a proof costs the floor price of its calldata (EIP-7976). */
const GAS_PER_BYTE = 64
const SNAPSHOT_GAS = 281_000
const SLASHINGS_PROOF = { gas: 4_269_000, bytes: 66_372 }
/** The execution gas of a pool, and of a call besides its pools. The last call also books the result. */
const EXECUTION_GAS = { perPool: 12_000, perCall: 200_000, lastCall: 450_000 }
/** A packed pool that has deposited. It has no validator index, so that nobody looks for its slashing. */
const LIVE_POOL = (1n << 80n) | (BigInt(POOL_STAGES.indexOf('deposited')) << 240n)
const POOL_BALANCE = BigInt(MAINNET.wei.maxPoolSize)
/** A slashed validator gets its correlation penalty this many epochs later. */
const PENALTY_DELAY = 4_096
const SLASHINGS_PROOF_NEEDED = Accounting__factory.createInterface().encodeErrorResult('SlashingsProofNeeded', [1])

/** How many of a network's pools are slashed, the wei that are slashed on the whole chain, and whether the pause is on. */
export const SITUATIONS = {
  'a healthy network': { countSlashed: () => 0, slashedStake: 0n, isPaused: false },
  'one slashed pool': { countSlashed: () => 1, slashedStake: POOL_BALANCE, isPaused: false },
  'a slashing pause': {
    countSlashed: (pools: number) => Math.ceil(pools / 3),
    slashedStake: BigInt(MAINNET.wei.totalLossThreshold),
    isPaused: true,
  },
} as const
export type Situation = keyof typeof SITUATIONS

export type LargeProofOptions = {
  readonly pools: number
  readonly seed: number
  /** The base fee, in wei per gas. */
  readonly gasPrice?: bigint
  /** The base fee from a later block on. */
  readonly priceChange?: { readonly afterBlocks: number; readonly gasPrice: bigint }
  readonly situation?: Situation
  /** Each operator's gas limits, where they differ from the defaults. */
  readonly limits?: Partial<GasLimits>
  /** The operator of the first turn is up, and takes exactly the balance and the limits that `status` names. */
  readonly followsAdvice?: boolean
  /** Seconds since the last proof. The default is just over two days, when the next one is due at any price. */
  readonly age?: number
  /** The model gives up after this many blocks. The default is five hours. */
  readonly maxBlocks?: number
  /** The priority fee, in wei per gas. */
  readonly tip?: bigint
  /** A stranger has proven this share of a snapshot whose state is pruned by now. */
  readonly staleProgress?: number
  /** Wei in each operator's gas account. The default is what `register` sends there. */
  readonly wallet?: bigint
  /** If set, each account has a random amount between this and `wallet`. */
  readonly minWallet?: bigint
  /** The share of operators that are down. */
  readonly down?: number
}

export type LargeProofResult = {
  /** Undefined if the proof did not complete. */
  readonly minutes: number | undefined
  readonly gas: number
  /** `gas`, divided by that of one snapshot and one proof of each pool. */
  readonly gasFactor: number
  /** The wei that all operators have paid. */
  readonly cost: bigint
  /** The least wei that any operator has left. */
  readonly lowestWallet: bigint
  /** What `status` has named, with `followsAdvice`. */
  readonly advice: GasNeeds | undefined
}

type BalancesCall = Extract<ProofCall, { readonly kind: 'proveBalances' }>
/** The model's prover puts its request in the place of a call's arguments. */
const getRequest = ({ args }: Call) => args[0] as unknown as BalancesCall

/** The chain: its blocks, and what Accounting.sol does with snapshots. */
class ModelChain {
  block: number
  completedAt: number | undefined
  gas = 0
  cost = 0n
  /** A pool's share of a multiproof. */
  readonly bytesPerPool: number
  readonly producers: number
  readonly situation: (typeof SITUATIONS)[Situation]
  readonly #pools: number
  readonly #slashedPools: number
  readonly #packedPools: readonly bigint[]
  /** The ids of the snapshots whose `slashings` vector is proven. */
  readonly #withSlashings = new Set<number>()
  readonly #snapshots = new Map<bigint, Omit<Snapshot, 'id'>>()
  #serial = 1n
  #provenId = 0n
  #lastActiveBlock = 0
  #provenAt: bigint
  #waiting: (() => void)[] = []

  /** The last proof is `age` seconds old at `block`. */
  constructor({ pools, age = 2 * DAY + 600, situation = 'a healthy network' }: LargeProofOptions, block: number) {
    this.#pools = pools
    this.producers = Math.max(MAINNET.numbers.minProducers, PRODUCERS_PER_POOL * pools)
    this.situation = SITUATIONS[situation]
    this.#slashedPools = this.situation.countSlashed(pools)
    this.block = block
    this.#provenAt = BigInt(block * SLOT_SECONDS - age)
    this.bytesPerPool = 32 * (Math.log2(BALANCE_LEAVES / pools) + 1.1)

    const penaltyEpoch = this.#provenAt / BigInt(SLOT_SECONDS * SLOTS_PER_EPOCH) + BigInt(PENALTY_DELAY)
    this.#packedPools = listIds(pools).map((id) =>
      id <= this.#slashedPools ? LIVE_POOL | (penaltyEpoch << 176n) | BigInt(id) : LIVE_POOL,
    )
  }

  get #bonds(): bigint {
    return BigInt(this.producers) * BigInt(MAINNET.wei.bond)
  }

  /** Returns whether a call would complete a proof without a `slashings` vector that the contract demands. */
  #lacksSlashings(call: Call): boolean {
    const { snapshotId, first, size } = getRequest(call)
    const isDemanded = BigInt(this.#slashedPools) * POOL_BALANCE > this.#bonds
    return isDemanded && first + size > this.#pools && !this.#withSlashings.has(snapshotId)
  }

  /** Adds a snapshot that is 25 minutes old, and recent enough for the proof that is due. */
  addStaleSnapshot(progress: number): void {
    this.#provenAt -= 3_600n
    this.#snapshots.set(++this.#serial, {
      timestamp: BigInt((this.block - 125) * SLOT_SECONDS),
      lastPoolId: BigInt(this.#pools),
      nextPoolId: BigInt(Math.floor(progress * this.#pools)),
    })
  }

  get isBusy(): boolean {
    return this.completedAt === undefined || this.#waiting.length > 0
  }

  now = (): Milliseconds => (this.block * SLOT_SECONDS * 1_000) as Milliseconds

  /** Whether no operator has opened a state or sent a call for a whole turn. */
  get isQuiet(): boolean {
    return this.block > this.#lastActiveBlock + TURN_BLOCKS
  }

  nextBlock(): Promise<void> {
    this.#lastActiveBlock = this.block
    return new Promise((resolve) => this.#waiting.push(resolve))
  }

  mine(): void {
    this.block++
    for (const resolve of this.#waiting.splice(0)) resolve()
  }

  /** Answers the views that a balance proof reads. The operator's other tasks fail on theirs. */
  read(call: Call): unknown {
    const { method, args } = call
    const views: Readonly<Record<string, () => unknown>> = {
      lastIds: () => ({ producerId: BigInt(this.producers), poolId: BigInt(this.#pools) }),
      pools: () => this.#packedPools.slice(Number(args[0]) - 1, Number(args[0]) - 1 + Number(args[1])),
      lastPoolId: () => BigInt(this.#pools),
      firstDepositAt: () => 1n,
      declarableFrom: () => this.#provenAt + BigInt(28 * DAY),
      getProofTargets: () => ({ poolIds: [], validators: [], queued: [] }),
      isWoundDown: () => false,
      isSlashingPaused: () => this.situation.isPaused,
      lastSlashingSerial: () => (this.#slashedPools > 0 ? 1n : 0n),
      activeBondShares: () => this.#bonds,
      totalSupply: () => BigInt(this.#pools) * POOL_BALANCE,
      proveBalances: () => {
        if (this.#lacksSlashings(call))
          throw new ChainError('REFUSED', 'execution reverted', { revert: SLASHINGS_PROOF_NEEDED })
      },
      lastProofAt: () => this.#provenAt,
      auctionFrom: () => this.#provenAt + BigInt(DAY),
      priceAt: () => 0n,
      getPooledEthByShares: () => args[0],
      withdrawalCredentials: () => `0x${'02'.repeat(32)}`,
      lastProvenSnapshotId: () => this.#provenId,
      takeSnapshot: () => this.#serial + 1n,
      getSnapshot: () => this.#snapshots.get(args[0] as bigint) ?? { timestamp: 0n, lastPoolId: 0n, nextPoolId: 0n },
    }
    const view = views[method]
    if (view === undefined) throw new Error(`the model has no view ${method}`)
    return view()
  }

  getGas(call: Call): number {
    if (call.method === 'takeSnapshot') return SNAPSHOT_GAS
    if (call.method === 'proveSlashings') return SLASHINGS_PROOF.gas

    const { first, size } = getRequest(call)
    const fixed = first + size > this.#pools ? EXECUTION_GAS.lastCall : EXECUTION_GAS.perCall
    return Math.round(Math.max(GAS_PER_BYTE * this.bytesPerPool * size, EXECUTION_GAS.perPool * size + fixed))
  }

  isValid(call: Call): boolean {
    if (call.method === 'proveSlashings') return getRequest(call).snapshotId > this.#provenId
    if (call.method !== 'proveBalances') return call.method === 'takeSnapshot'

    const { snapshotId, first, size } = getRequest(call)
    const next = Number(this.#snapshots.get(BigInt(snapshotId))?.nextPoolId)
    return snapshotId > this.#provenId && first <= next && next < first + size && !this.#lacksSlashings(call)
  }

  /** Includes a call in this block. Returns whether it has succeeded. One that reverts pays for its calldata too. */
  include(call: Call): boolean {
    this.gas += this.getGas(call)
    if (!this.isValid(call)) return false

    const lastPoolId = BigInt(this.#pools)

    if (call.method === 'takeSnapshot') {
      this.#snapshots.set(++this.#serial, { timestamp: BigInt(this.block * SLOT_SECONDS), lastPoolId, nextPoolId: 1n })
      return true
    }

    if (call.method === 'proveSlashings') {
      this.#withSlashings.add(getRequest(call).snapshotId)
      return true
    }

    const { snapshotId, timestamp, first, size } = getRequest(call)
    const nextPoolId = BigInt(first + size)
    this.#snapshots.set(BigInt(snapshotId), { timestamp: BigInt(timestamp), lastPoolId, nextPoolId })

    if (nextPoolId > lastPoolId) {
      this.#provenId = BigInt(snapshotId)
      this.#provenAt = BigInt(timestamp)
      this.completedAt ??= this.block
    }

    return true
  }
}

type Prices = { readonly getBaseFee: () => bigint; readonly tip: bigint }
type Operator = { wallet: bigint; limits: GasLimits; onHead?: (view: ChainView) => void }

function createPorts(chain: ModelChain, operator: Operator, id: number, { getBaseFee, tip }: Prices): UpkeepPorts {
  const refused = { status: 'refused', error: 'NothingToProve', args: {} } as const
  const hash = `0x${'01'.repeat(32)}` as never
  const getFinalizedEpoch = (): number => Math.floor(chain.block / SLOTS_PER_EPOCH) - 2
  const budget = new GasBudget({ limits: operator.limits, store: memoryStore(), log: silentLog, now: chain.now })
  let openedState: number | undefined
  let lastProvenAt = 0

  async function send(call: Call): Promise<TransactionOutcome> {
    if (!chain.isValid(call)) return refused

    const gas = BigInt(chain.getGas(call))
    const gasLimit = computeGasLimit({ estimate: gas, blockGasLimit: undefined })
    const expense = { id: String(chain.block), label: call.method, gasLimit, urgency: call.urgency }
    const head = { baseFeePerGas: getBaseFee() }
    const getFees = (ceiling: bigint) => capFirstFees(computeFees(head.baseFeePerGas, tip), ceiling)
    const fees = getFees(budget.getPriceCeiling(expense, (ceiling) => getMinFeePerGas(head, getFees(ceiling))))
    if (gasLimit * fees.maxFeePerGas > operator.wallet) throw new Error('insufficient funds')
    await chain.nextBlock()

    const cost = gas * min(getBaseFee() + fees.maxPriorityFeePerGas, fees.maxFeePerGas)
    budget.settle(expense.id, cost)
    operator.wallet -= cost
    chain.cost += cost
    return chain.include(call)
      ? { status: 'included', hash, blockNumber: chain.block, gasUsed: BigInt(chain.getGas(call)) }
      : { ...refused, hash }
  }

  async function prove(request: BalancesCall): Promise<Call> {
    // A prover does not keep its state until the operator's next turn.
    if (openedState !== request.timestamp || chain.block > lastProvenAt + TURN_BLOCKS) {
      const slot = request.timestamp / SLOT_SECONDS - 1
      if (slot < getFinalizedEpoch() * SLOTS_PER_EPOCH) throw new ProofsError('NO_STATE', 'the state is pruned')
      await chain.nextBlock()
      openedState = request.timestamp
    }

    lastProvenAt = chain.block
    return { contract: 'accounting', method: request.kind, args: [request] } as unknown as Call
  }

  return {
    ownProducerIds: [toProducerId(id)],
    payer: toAddress(`0x${'aa'.repeat(20)}`),
    chain: partialMock({
      onChange(listener: (view: ChainView) => void) {
        operator.onHead = listener
        return () => {}
      },
    }),
    contracts: partialMock<Contracts>({
      parameters: {
        ...MAINNET.epochs,
        ...MAINNET.basisPoints,
        ...MAINNET.genesisEpochs,
        totalLossThreshold: BigInt(MAINNET.wei.totalLossThreshold),
      },
      chain: { slotsPerEpoch: SLOTS_PER_EPOCH, secondsPerSlot: SLOT_SECONDS },
      read: async (call: Call) => chain.read(call),
      getBalance: async () => operator.wallet,
      getCalldataSize: (call: Call) =>
        call.method === 'proveSlashings' ? SLASHINGS_PROOF.bytes : chain.bytesPerPool * getRequest(call).size,
      estimate: async (call: Call) => (chain.isValid(call) ? BigInt(chain.getGas(call)) : undefined),
      send,
    }),
    beacon: partialMock({
      spec: { slotsPerEpoch: SLOTS_PER_EPOCH, genesisTimeMs: 0, slotDurationMs: SLOT_SECONDS * 1_000 },
      // A block's root is its slot.
      async getHeader(root: string) {
        const slot = root === 'head' ? chain.block : Number(root)
        return { slot, parentRoot: String(slot - 1) }
      },
      getValidators: async (indices) =>
        indices.map((index) => ({ index: Number(index), balance: POOL_BALANCE / WEI_PER_GWEI })),
      getFinality: async () => ({ finalized: { epoch: getFinalizedEpoch() } }),
    }),
    proofs: partialMock({
      prove,
      runStep: <T>(work: () => Promise<T>) => work(),
      getSlashedStake: async () => chain.situation.slashedStake / WEI_PER_GWEI,
    }),
    getGasPrice: async () => getBaseFee(),
    getGasFunds: async () =>
      createGasFunds({ ...budget.getUsage(), balance: operator.wallet, baseFee: getBaseFee(), tip }),
    maxExitFee: 0n,
    mayDeposit: () => false,
    hasIzarBegun: () => false,
    log: silentLog,
  }
}

/** Gives an operator what `BALANCE_PROOF_LATE` names, and returns that. The limits take effect at its next start. */
async function followAdvice(chain: ModelChain, operator: Operator, ports: UpkeepPorts): Promise<GasNeeds | undefined> {
  const { lateProof } = await createConditionReader({ ...ports, spec: ports.beacon.spec, clock: chain })()
  if (lateProof === undefined) throw new Error('the proof is not late yet, so there is no advice to follow')

  const { balance = operator.wallet, ...limits } = lateProof.gasNeeds ?? {}
  operator.wallet = balance
  operator.limits = { ...operator.limits, ...limits }
  return lateProof.gasNeeds
}

export async function simulateLargeProof(options: LargeProofOptions): Promise<LargeProofResult> {
  const { pools, seed, gasPrice = 10n ** 9n, tip = 10n ** 7n, down = 0.05, maxBlocks = 1_500 } = options
  const { wallet = DEFAULT_OPERATOR_FUNDING, minWallet = wallet, priceChange } = options
  const random = new Random(seed)
  // The later in its epoch a snapshot is taken, the sooner its state is pruned.
  const start = 10_001 * SLOTS_PER_EPOCH + TURN_BLOCKS * random.int(0, 3)
  const chain = new ModelChain(options, start - 1)
  if (options.staleProgress !== undefined) chain.addStaleSnapshot(options.staleProgress)

  const getBaseFee = (): bigint =>
    priceChange && chain.block >= start + priceChange.afterBlocks ? priceChange.gasPrice : gasPrice
  const prices = { getBaseFee, tip }
  const operators = new Map<number, Operator>()
  const turns: Operator[] = []
  let advice: GasNeeds | undefined
  const stop = new AbortController()
  const head = { producers: { has: () => true, get: () => ({ isBondWithdrawn: false }) }, pools: new Map() }

  async function startOperator(id: number, followsAdvice = false): Promise<Operator> {
    const operator = {
      wallet: minWallet + ((wallet - minWallet) * BigInt(random.int(0, 100))) / 100n,
      limits: { ...DEFAULT_GAS_LIMITS, ...options.limits },
    }
    if (followsAdvice) advice = await followAdvice(chain, operator, createPorts(chain, operator, id, prices))
    operators.set(id, operator)
    startUpkeep(createPorts(chain, operator, id, prices), AbortSignal.any([stop.signal]))
    return operator
  }

  while (chain.isBusy && chain.block < start + maxBlocks) {
    chain.mine()
    // While all operators wait, each gets only the first head of its turn. That makes days affordable to simulate.
    if (chain.isQuiet && chain.block % TURN_BLOCKS !== 0) continue

    const followsAdvice = options.followsAdvice && chain.block === start

    if (chain.block % TURN_BLOCKS === 0 && (followsAdvice || !random.chance(down))) {
      const [id = 0] = listTurnCandidates(balanceProofTask.id, chain.block / TURN_BLOCKS, chain.producers)
      turns.push(operators.get(id) ?? (await startOperator(id, followsAdvice)))
    }

    // An operator gets its receipt before the new head, which is the order in which it sends the most.
    await new Promise(setImmediate)
    // Earlier operators already know that their turn has ended.
    for (const { onHead } of new Set(turns.slice(chain.isQuiet ? -1 : -2)))
      onHead?.({ head, headBlock: chain.block } as unknown as ChainView)
    await new Promise(setImmediate)
  }

  stop.abort()
  const { completedAt, gas, cost, bytesPerPool } = chain
  return {
    minutes: completedAt === undefined ? undefined : ((completedAt - start) * SLOT_SECONDS) / 60,
    gas,
    cost,
    gasFactor:
      gas /
      (SNAPSHOT_GAS +
        Math.max(GAS_PER_BYTE * bytesPerPool * pools, EXECUTION_GAS.perPool * pools + EXECUTION_GAS.lastCall)),
    advice,
    lowestWallet: turns.reduce((lowest, { wallet: left }) => (left < lowest ? left : lowest), wallet),
  }
}
