import type { Pool } from '#client/rules/network-state.ts'
import type { Address, BlsSignature, Epoch, Hex, PoolId, Root } from '#common/ids.ts'
import type { Call, TransactionOutcome } from '#contracts/ports.ts'
import type { DepositChain, DepositDomain, ParentBlock } from '#operator/ports/deposit.ts'
import { blst } from '#operator/protocol/bls/backend.ts'
import { computeBoundDeposit } from '#operator/protocol/bls/deposit.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import type { toG2Struct } from '#operator/protocol/bls/words.ts'
import { sha } from '../crypto.ts'
import type { Random } from '../random.ts'
import type { Scheduler } from '../scheduler.ts'

export const SLOT_MS = 12_000
export const SPEC = { genesisTimeMs: 0, slotDurationMs: SLOT_MS, slotsPerEpoch: 32 }
export const DOMAIN: DepositDomain = {
  chainId: 1n,
  pools: `0x${'a1'.repeat(20)}` as Address,
  stakingPool: `0x${'b2'.repeat(20)}` as Address,
  genesisForkVersion: '0x00000000',
}
/** Blocks from the head to the last final one. */
const FINAL_AFTER = 80

/** What the chain does to a cluster. Times are in milliseconds. */
export type Conditions = {
  /** Returns the time from a slot's start until its payload is published. */
  readonly revealedAfter: (random: Random) => number
  /** Parts of all slots that have no payload, and whose payload is seen and then left out. */
  readonly empty: number
  readonly orphaned: number
  /** The fraction of blocks with somebody else's deposit. Half of those come before ours. */
  readonly foreignDeposits: number
  /** Whether somebody puts a deposit of its own before each of ours. */
  readonly isAttacked?: boolean
}

/** Mainnet had some 2 million deposits in 4.5 years: 1,250 a day. Here none comes in a batch. */
const FOREIGN_DEPOSIT_RATE = 1 - Math.exp(-1_250 / 7_200)
export const FULU: Conditions = {
  revealedAfter: (random) => random.int(500, 3_500),
  empty: 0.01,
  orphaned: 0.005,
  foreignDeposits: FOREIGN_DEPOSIT_RATE,
}
/** A payload is due after 6 s (PAYLOAD_DUE_BPS). A tenth come up to 3 s later, and still count. */
export const GLOAS: Conditions = {
  revealedAfter: (random) => (random.chance(0.1) ? random.int(6_000, 9_000) : random.int(3_000, 6_000)),
  empty: 0.03,
  orphaned: 0.01,
  foreignDeposits: FOREIGN_DEPOSIT_RATE,
}

export type Block = ParentBlock & {
  readonly parent: Block | undefined
  readonly root: Root
  readonly count: bigint
  readonly pools: ReadonlyMap<PoolId, Pool>
}
type Sent = { readonly call: Call; readonly arrivesAt: number; readonly settle: (outcome: TransactionOutcome) => void }
/** An included deposit: the parent that it was signed for, and the slot of its block. */
export type IncludedDeposit = { readonly parentHash: Root; readonly slot: number }

/** Ethereum with the rules of `Pools.deposit`. The contract's own tests compare the two. */
export class SimDepositChain {
  readonly deposits = new Map<PoolId, IncludedDeposit>()
  /** Transactions that failed at the first two checks, and those that failed later. */
  readonly reverted = { early: 0, late: 0 }
  readonly #scheduler: Scheduler
  readonly #random: Random
  readonly #conditions: Conditions
  readonly #blocks = new Map<Root, Block>()
  readonly #listeners: ((block: Block) => void)[] = []
  readonly #genesis: Block
  #tip: Block
  #waiting: readonly Sent[] = []

  constructor(parts: { scheduler: Scheduler; random: Random; conditions: Conditions; pools: readonly Pool[] }) {
    this.#scheduler = parts.scheduler
    this.#random = parts.random
    this.#conditions = parts.conditions

    const hash = sha('genesis', parts.random.next()) as Root
    const pools = new Map(parts.pools.map((pool) => [pool.id, pool]))
    this.#genesis = { number: 0, hash, timestamp: 0, parent: undefined, root: hash, count: 0n, pools }
    this.#tip = this.#genesis
    this.#planSlot(Math.floor(parts.scheduler.now / SLOT_MS) + 1)
  }

  /** Returns one member's execution client. It has a payload 0.3 to 1.2 s after its publication. */
  client(random: Random) {
    let head = this.#genesis
    this.#listeners.push((block) =>
      this.#scheduler.at(this.#scheduler.now + random.int(300, 1_200), () => {
        head = block
      }),
    )

    const answer = <T>(read: () => T): Promise<T> =>
      new Promise((resolve) => this.#scheduler.at(this.#scheduler.now + random.int(2, 30), () => resolve(read())))
    const execution: DepositChain = {
      getHead: () => answer(() => head),
      getDepositState: ({ hash }) => answer(() => this.getBlock(hash)),
      // The real sender makes three requests: for the head and the nonce, for the priority fee, and to broadcast.
      sendAfter: async (parent, call) => {
        if ((await answer(() => head)).hash !== parent.hash) return undefined
        for (let request = 0; request < 2; request++) await answer(() => undefined)

        const arrivesAt = this.#scheduler.now + random.int(200, 1_200)
        return new Promise((settle) => {
          this.#waiting = [...this.#waiting, { call, arrivesAt, settle }]
        })
      },
    }

    const final = (): Block => {
      let block = head
      while (block.parent !== undefined && block.number > Math.floor((head.number - FINAL_AFTER) / 32) * 32)
        block = block.parent
      return block
    }

    return { execution, answer, head: () => head, final }
  }

  getBlock(hash: Root): Block {
    const block = this.#blocks.get(hash)
    if (block === undefined) throw new Error(`no block ${hash}`)
    return block
  }

  /** A builder closes its block up to a second before the slot begins. */
  #planSlot(slot: number): void {
    this.#scheduler.at(slot * SLOT_MS - this.#random.int(0, 1_000), () => {
      this.#planSlot(slot + 1)
      if (this.#random.chance(this.#conditions.empty)) return

      const isOrphaned = this.#random.chance(this.#conditions.orphaned)
      const block = this.#build(slot, isOrphaned)
      this.#blocks.set(block.hash, block)
      if (!isOrphaned) this.#tip = block
      this.#scheduler.at(slot * SLOT_MS + this.#conditions.revealedAfter(this.#random), () => {
        for (const listener of this.#listeners) listener(block)
      })
    })
  }

  /** Builds a block. If it is orphaned, its transactions go back to the mempool. */
  #build(slot: number, isOrphaned: boolean): Block {
    const parent = this.#tip
    const taken = this.#waiting.filter(({ arrivesAt }) => arrivesAt <= this.#scheduler.now)
    if (!isOrphaned) this.#waiting = this.#waiting.filter((sent) => !taken.includes(sent))

    let { root, count, pools } = parent

    const deposit = (data: string): void => {
      ;[root, count] = [sha(root, data) as Root, count + 1n]
    }

    const hasForeignDeposit = this.#random.chance(this.#conditions.foreignDeposits)
    const isAhead =
      (hasForeignDeposit && this.#random.chance(0.5)) || (this.#conditions.isAttacked === true && taken.length > 0)
    if (isAhead) deposit(`stranger in ${slot}`)

    for (const { call, settle } of taken) {
      const [poolId, , parentNumber, depositCount, point] = call.args as readonly [
        PoolId,
        unknown,
        number,
        bigint,
        ReturnType<typeof toG2Struct>,
      ]
      const pool = pools.get(poolId)
      const isFresh = parentNumber === parent.number && depositCount === count
      const isDue = isFresh && pool?.stage === 'requested' && pool.groupKey !== undefined
      const bound =
        isDue &&
        computeBoundDeposit(DOMAIN, pool.groupKey, {
          poolId,
          parentHash: parent.hash,
          depositRoot: root,
          amount: pool.amount,
        })
      const isValid =
        bound && verifySignature(bound.publicKey, bound.signingRoot, decodeSignature(Object.values(point)))

      if (isValid) {
        deposit(bound.publicKey)
        pools = new Map(pools).set(poolId, { ...pool, stage: 'deposited', publicKey: bound.publicKey })
      }

      if (isOrphaned) continue
      if (isValid) this.deposits.set(poolId, { parentHash: parent.hash, slot })
      else this.reverted[isFresh ? 'late' : 'early']++

      const hash = sha('transaction', slot, this.#random.next()) as Root
      settle(
        isValid
          ? { status: 'included', hash, blockNumber: parent.number + 1, gasUsed: 0n }
          : { status: 'refused', error: 'Reverted', args: {}, hash },
      )
    }

    if (hasForeignDeposit && !isAhead) deposit(`stranger in ${slot}`)

    const hash = sha(parent.hash, slot, root) as Root
    return { number: parent.number + 1, hash, timestamp: (slot * SLOT_MS) / 1_000, parent, root, count, pools }
  }
}

/** Reads the eight words of `G2Point`. EIP-2537 pads each number, and writes c0 before c1. */
function decodeSignature(words: readonly Hex[]): BlsSignature {
  const numbers = [1, 0, 3, 2].map((at) => `${words[2 * at]?.slice(-32)}${words[2 * at + 1]?.slice(2)}`)
  return blst.Signature.fromBytes(Buffer.from(numbers.join(''), 'hex')).toHex() as BlsSignature
}

export const FIRST_TERM = [{ drawId: 1, from: 0 as Epoch }]
