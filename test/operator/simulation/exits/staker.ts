import { toAddress } from '../../../../ethereum/core/parse.ts'
import type { PendingWithdrawal } from '../../../../ethereum/proofs/provable-state.ts'
import type { Contracts } from '../../../../upkeep/core/ports/chain.ts'
import type { Random } from '../random.ts'
import type { ExitChain } from './chain.ts'

const GWEI = 10n ** 9n
const LEAST_GIVEN = 32n * 10n ** 18n
/** Epochs from a request to the epoch in which its ETH may leave, and by which the beacon chain may be late. */
const [DELAY, LATEST] = [3, 4]

/** `PoolWithdrawals.asked`. The amount is in gwei. */
type Asked = { readonly amount: bigint; readonly epoch: bigint; readonly isExit: boolean }

/** A staker that asks for ETH which the pool has to give, and the beacon chain that pays it late. */
export class Withdrawals {
  pending: readonly PendingWithdrawal[] = []
  readonly #chain: ExitChain
  readonly #random: Random
  readonly #contracts: Contracts
  #takenOn = 0n
  #paidIn = 0

  constructor(chain: ExitChain, random: Random) {
    this.#chain = chain
    this.#random = random
    const headSlot = () => chain.beacon.last.slot
    this.#contracts = chain.contractsOf(toAddress(chain.life.staker.address), { headSlot, delay: () => 0 })
  }

  async request(): Promise<void> {
    const free = (await this.#contracts.read({ contract: 'stakingPool', method: 'freeEther', args: [] })) as bigint
    // The transaction is included later.
    void this.#contracts.send({ contract: 'withdrawalQueue', method: 'requestWithdrawal', args: [free + LEAST_GIVEN] })
  }

  /** Takes requests of the contracts on, and pays what is due. Returns what leaves the validator (gwei). */
  async pay(epoch: number): Promise<number> {
    const { life } = this.#chain
    const asked = (await this.#contracts.read({ contract: 'poolWithdrawals', method: 'asked', args: [life.poolId] })) as Asked
    if (asked.epoch > this.#takenOn && !asked.isExit) {
      this.#takenOn = asked.epoch
      this.#paidIn = epoch + DELAY + this.#random.int(0, LATEST)
      this.pending = [{ validatorIndex: 0n, amount: asked.amount, withdrawableEpoch: BigInt(epoch + DELAY) }]
    }
    const [due] = this.pending
    if (due === undefined || epoch < this.#paidIn) return 0
    this.pending = []
    const pool = toAddress(life.stakingPool.target)
    const balance = (await this.#contracts.balance(pool)) + due.amount * GWEI
    await this.#chain.request('hardhat_setBalance', [pool, `0x${balance.toString(16)}`])
    return Number(due.amount)
  }
}
