import type { Address, ProducerId } from '../../../../client/ids.ts'
import type { Log } from '../../../../ethereum/core/ports/log.ts'
import type { ChainView, Contracts } from '../../../../upkeep/core/ports/chain.ts'
import { createProofs } from '../../../../upkeep/proofs/prover.ts'
import { startUpkeep } from '../../../../upkeep/service.ts'
import type { Random } from '../random.ts'
import type { ExitChain } from './chain.ts'
import type { Plan } from './plan.ts'

/** Wei. */
const [GAS_PRICE, MAX_EXIT_FEE] = [10n ** 9n, 10n]

export type OperatorOptions = {
  readonly id: ProducerId
  readonly address: Address
  readonly plan: Plan
  readonly random: Random
  readonly log: Log
}

/** An operator that does upkeep with the shipped code, on a machine that is down at times and behind others. */
export class SimOperator {
  readonly #chain: ExitChain
  readonly #options: OperatorOptions
  readonly #contracts: Contracts
  readonly #listeners = new Set<(view: ChainView) => void>()
  #running: AbortController | undefined
  /** Slots by which this operator's node is behind. */
  #lag = 0

  constructor(chain: ExitChain, options: OperatorOptions) {
    this.#chain = chain
    this.#options = options
    const { plan, random } = options
    this.#contracts = chain.contractsOf(options.address, { headSlot: this.#headSlot, delay: () => random.int(0, plan.lag) })
  }

  readonly #headSlot = (): number => this.#chain.beacon.last.slot - this.#lag

  /** Starts or stops the machine. What it had in memory is lost. */
  beginEpoch(epoch: number): void {
    const { id, plan, random } = this.#options
    this.#lag = random.int(0, plan.lag)
    const isDown = random.chance(plan.downtime) || (epoch >= plan.silentFrom && plan.gone.includes(id))
    if (isDown) this.stop()
    else if (this.#running === undefined) this.#start()
  }

  onHead(view: ChainView): void {
    for (const listener of [...this.#listeners]) listener(view)
  }

  stop(): void {
    this.#running?.abort()
    this.#running = undefined
  }

  #start(): void {
    const controller = new AbortController()
    const node = this.#chain.beacon.node(this.#headSlot)
    const chain = {
      view: () => {
        throw new Error('upkeep does not ask')
      },
      onChange: (listener: (view: ChainView) => void) => {
        this.#listeners.add(listener)
        return () => this.#listeners.delete(listener)
      },
    }
    const { id, address: payer, log } = this.#options
    const proofs = createProofs({ beacon: node, ask: this.#chain.ask })
    const clients = { chain, contracts: this.#contracts, beacon: node, proofs, gasPrice: async () => GAS_PRICE }
    startUpkeep({ selves: [id], payer, ...clients, maxExitFee: MAX_EXIT_FEE, log }, controller.signal)
    this.#running = controller
  }
}
