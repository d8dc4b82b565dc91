// One balance proof in a network that is too large for a test chain: the shipped upkeep against a model of Accounting.sol.
//
// Each turn belongs to another operator, and some operators are down. A transaction is included in the next block, and
// opening a state takes one block. A beacon node drops a state as soon as it is older than the finalized checkpoint.

import { POOL_STAGES } from '#client/stages.ts'
import { silentLog } from '#common/log.ts'
import { toAddress, toProducerId } from '#common/parse.ts'
import type { Call, ChainView, Contracts, TransactionOutcome } from '#contracts/ports.ts'
import { DEFAULT_OPERATOR_FUNDING } from '#contracts/transactions/funds.ts'
import { GasBudget } from '#contracts/transactions/gas-budget.ts'
import MAINNET from '#deploy/parameters/mainnet.json' with { type: 'json' }
import { capFirstFees, computeFees, getMinFeePerGas, min } from '#ethereum/transactions/fees.ts'
import { DEFAULT_GAS_LIMITS } from '#operator/app/config.ts'
import { computeGasLimit } from '#rpc/gas-limit.ts'
import { type ProofCall, ProofsError } from '#upkeep/ports/proofs.ts'
import { startUpkeep } from '#upkeep/service.ts'
import type { Snapshot } from '#upkeep/state/snapshots.ts'
import { listTurnCandidates } from '#upkeep/state/turns.ts'
import type { UpkeepPorts } from '#upkeep/task.ts'
import { balanceProofTask } from '#upkeep/tasks/balance-proofs.ts'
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
/** The execution gas of a pool, and of a call besides its pools. The last call also books the result. */
const EXECUTION_GAS = { perPool: 12_000, perCall: 200_000, lastCall: 450_000 }
/** A packed pool that has deposited. It has no validator index, so that nobody looks for its slashing. */
const LIVE_POOL = (1n << 80n) | (BigInt(POOL_STAGES.indexOf('deposited')) << 240n)

export type LargeProofOptions = {
  readonly pools: number
  readonly seed: number
  /** The base fee, in wei per gas. */
  readonly gasPrice?: bigint
  /** The base fee doubles after this many blocks. */
  readonly doublesAfter?: number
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
  readonly #pools: number
  readonly #snapshots = new Map<bigint, Omit<Snapshot, 'id'>>()
  #serial = 0n
  #provenId = 0n
  #provenAt: bigint
  #waiting: (() => void)[] = []

  /** The last proof is `age` seconds old at `block`. */
  constructor(pools: number, block: number, age = 2 * DAY + 600) {
    this.#pools = pools
    this.block = block
    this.#provenAt = BigInt(block * SLOT_SECONDS - age)
    this.bytesPerPool = 32 * (Math.log2(BALANCE_LEAVES / pools) + 1.1)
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

  nextBlock = (): Promise<void> => new Promise((resolve) => this.#waiting.push(resolve))

  mine(): void {
    this.block++
    for (const resolve of this.#waiting.splice(0)) resolve()
  }

  /** Answers the views that a balance proof reads. The operator's other tasks fail on theirs. */
  read({ method, args }: Call): unknown {
    const views: Readonly<Record<string, () => unknown>> = {
      lastIds: () => ({ producerId: BigInt(PRODUCERS_PER_POOL * this.#pools), poolId: BigInt(this.#pools) }),
      pools: () => new Array(Number(args[1])).fill(LIVE_POOL),
      getProofTargets: () => ({ poolIds: [], validators: [], queued: [] }),
      isWoundDown: () => false,
      isSlashingPaused: () => false,
      lastSlashingSerial: () => 0n,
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

    const { first, size } = getRequest(call)
    const fixed = first + size > this.#pools ? EXECUTION_GAS.lastCall : EXECUTION_GAS.perCall
    return Math.round(Math.max(GAS_PER_BYTE * this.bytesPerPool * size, EXECUTION_GAS.perPool * size + fixed))
  }

  isValid(call: Call): boolean {
    if (call.method !== 'proveBalances') return call.method === 'takeSnapshot'

    const { snapshotId, first, size } = getRequest(call)
    const next = Number(this.#snapshots.get(BigInt(snapshotId))?.nextPoolId)
    return snapshotId > this.#provenId && first <= next && next < first + size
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
type Operator = { wallet: bigint; onHead?: (view: ChainView) => void }

function createPorts(chain: ModelChain, operator: Operator, id: number, { getBaseFee, tip }: Prices): UpkeepPorts {
  const refused = { status: 'refused', error: 'NothingToProve', args: {} } as const
  const hash = `0x${'01'.repeat(32)}` as never
  const getFinalizedEpoch = (): number => Math.floor(chain.block / SLOTS_PER_EPOCH) - 2
  const budget = new GasBudget({ limits: DEFAULT_GAS_LIMITS, store: memoryStore(), log: silentLog })
  let openedState: number | undefined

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
    if (openedState !== request.timestamp) {
      const slot = request.timestamp / SLOT_SECONDS - 1
      if (slot < getFinalizedEpoch() * SLOTS_PER_EPOCH) throw new ProofsError('NO_STATE', 'the state is pruned')
      await chain.nextBlock()
      openedState = request.timestamp
    }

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
      parameters: { ...MAINNET.epochs, ...MAINNET.basisPoints, ...MAINNET.genesisEpochs },
      chain: { slotsPerEpoch: SLOTS_PER_EPOCH, secondsPerSlot: SLOT_SECONDS },
      read: async (call: Call) => chain.read(call),
      getBalance: async () => operator.wallet,
      getCalldataSize: (call: Call) => chain.bytesPerPool * getRequest(call).size,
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
      getFinality: async () => ({ finalized: { epoch: getFinalizedEpoch() } }),
    }),
    proofs: partialMock({ prove, runStep: <T>(work: () => Promise<T>) => work() }),
    getGasPrice: async () => getBaseFee(),
    getGasFunds: async () =>
      createGasFunds({ ...budget.getUsage(), balance: operator.wallet, baseFee: getBaseFee(), tip }),
    maxExitFee: 0n,
    mayDeposit: () => false,
    log: silentLog,
  }
}

export async function simulateLargeProof(options: LargeProofOptions): Promise<LargeProofResult> {
  const { pools, seed, gasPrice = 10n ** 9n, tip = 10n ** 7n, down = 0.05, maxBlocks = 1_500 } = options
  const { wallet = DEFAULT_OPERATOR_FUNDING, minWallet = wallet, doublesAfter = Number.POSITIVE_INFINITY } = options
  const random = new Random(seed)
  // The later in its epoch a snapshot is taken, the sooner its state is pruned.
  const start = 10_001 * SLOTS_PER_EPOCH + TURN_BLOCKS * random.int(0, 3)
  const chain = new ModelChain(pools, start - 1, options.age)
  if (options.staleProgress !== undefined) chain.addStaleSnapshot(options.staleProgress)

  const getBaseFee = (): bigint => (chain.block < start + doublesAfter ? gasPrice : 2n * gasPrice)
  const operators: Operator[] = []
  const stop = new AbortController()
  const head = { producers: { has: () => true, get: () => ({ isBondWithdrawn: false }) }, pools: new Map() }

  while (chain.isBusy && chain.block < start + maxBlocks) {
    chain.mine()

    if (chain.block % TURN_BLOCKS === 0 && !random.chance(down)) {
      const [id = 0] = listTurnCandidates(balanceProofTask.id, chain.block / TURN_BLOCKS, PRODUCERS_PER_POOL * pools)
      const operator = { wallet: minWallet + ((wallet - minWallet) * BigInt(random.int(0, 100))) / 100n }
      operators.push(operator)
      startUpkeep(createPorts(chain, operator, id, { getBaseFee, tip }), AbortSignal.any([stop.signal]))
    }

    // An operator gets its receipt before the new head, which is the order in which it sends the most.
    await new Promise(setImmediate)
    // Earlier operators have no further turn, and already know that theirs has ended.
    for (const { onHead } of operators.slice(-2)) onHead?.({ head, headBlock: chain.block } as unknown as ChainView)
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
    lowestWallet: operators.reduce((lowest, { wallet: left }) => (left < lowest ? left : lowest), wallet),
  }
}
