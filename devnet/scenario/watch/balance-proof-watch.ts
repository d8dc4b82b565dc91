import type { JsonRpcProvider } from 'ethers'
import { POOL_STAGES } from '#client/rules/stages.ts'
import type { Contracts } from '../contracts.ts'
import type { BeaconApi, Header } from './beacon-api.ts'
import { createEventReader } from './events.ts'

const WEI_PER_GWEI = 10n ** 9n
/** Slots for which the local beacon node keeps states, with some to spare. */
const MAX_STATE_AGE_SLOTS = 24

/** The pools' ETH according to the Beacon API, in the state before a snapshot. Wei. */
type Reference = { readonly validators: bigint; readonly queued: bigint; readonly justSent: bigint }

/** A balance proof: the assets that the contracts have booked, and those that the Beacon API implies. Wei. */
export type CheckedProof = {
  readonly snapshotId: number
  readonly assets: bigint
  readonly expected: bigint
  readonly queued: bigint
}

/** An event, with its position on the chain. */
type Logged<Args> = { readonly blockNumber: number; readonly index: number; readonly args: Args }
type Events<Args> = () => Promise<readonly Logged<Args>[]>

type Sources = {
  readonly beacon: BeaconApi
  readonly provider: JsonRpcProvider
  readonly contracts: Contracts
  readonly genesisTime: number
  readonly slotSeconds: number
}

/**
 * Reads the pools' validators from the Beacon API at each snapshot, while the node still has that state. This checks
 * every balance proof independently of the operators' code and of Merkle proofs.
 */
export class BalanceProofWatch {
  readonly #sources: Sources
  readonly #references = new Map<number, Reference>()
  readonly #snapshots: Events<{ readonly snapshotId: bigint; readonly timestamp: bigint }>
  readonly #deposits: Events<{ readonly poolId: bigint; readonly publicKey: string; readonly amount: bigint }>
  readonly #reports: Events<{ readonly poolId: bigint; readonly stage: bigint }>

  constructor(sources: Sources) {
    this.#sources = sources

    const { provider, contracts } = sources
    const { accounting, pools } = contracts
    this.#snapshots = createEventReader(provider, (from) =>
      accounting.queryFilter(accounting.filters.SnapshotTaken(), from),
    )
    this.#deposits = createEventReader(provider, (from) => pools.queryFilter(pools.filters.PoolDeposited(), from))
    this.#reports = createEventReader(provider, (from) => pools.queryFilter(pools.filters.PoolReported(), from))
  }

  /** Reads the states before new snapshots. */
  async catchUp(head: Header): Promise<void> {
    const { beacon, genesisTime, slotSeconds } = this.#sources

    for (const { args, blockNumber, index } of await this.#snapshots()) {
      const id = Number(args.snapshotId)
      const slot = (Number(args.timestamp) - genesisTime) / slotSeconds
      if (this.#references.has(id) || slot > head.slot || slot < head.slot - MAX_STATE_AGE_SLOTS) continue

      const block = await beacon.header(String(slot))
      const parent = block && (await beacon.header(block.parentRoot))
      if (parent === undefined) continue

      const isJustBefore = (event: Logged<unknown>): boolean => event.blockNumber === blockNumber && event.index < index
      const isBefore = (event: Logged<unknown>): boolean => event.blockNumber < blockNumber || isJustBefore(event)
      const [deposits, reports] = await Promise.all([this.#deposits(), this.#reports()])
      // A sync committee may still pay the validator of a closed pool. That counts when it arrives.
      const closed = reports.filter((event) => isBefore(event) && POOL_STAGES[Number(event.args.stage)] === 'closed')
      const closedPoolIds = new Set(closed.map((event) => event.args.poolId))
      const keys = new Set(
        deposits.flatMap((event) => (closedPoolIds.has(event.args.poolId) ? [] : [event.args.publicKey])),
      )
      const validators = await beacon.validators(parent.stateRoot, [...keys])
      const pending = await beacon.pendingDeposits(parent.stateRoot)
      const queued = [...pending].reduce((sum, [key, amount]) => (keys.has(key) ? sum + amount : sum), 0n)
      const balances = validators.reduce((sum, { balance }) => sum + balance, 0n)
      // From Gloas on, the requests of a payload reach the beacon state only with the next block. So the
      // state before a snapshot also lacks the deposits of the execution block before it.
      const isInState = (key: string): boolean => pending.has(key) || validators.some(({ pubkey }) => pubkey === key)
      const inFlight = deposits.filter(
        (event) => isJustBefore(event) || (event.blockNumber === blockNumber - 1 && !isInState(event.args.publicKey)),
      )
      this.#references.set(id, {
        validators: balances * WEI_PER_GWEI,
        queued: queued * WEI_PER_GWEI,
        // These deposits have left the contracts, and the state does not know them yet.
        justSent: inFlight.reduce((sum, event) => sum + event.args.amount, 0n),
      })
    }
  }

  /**
   * Returns all completed balance proofs whose state was read in time.
   * @throws Error if one differs from the Beacon API.
   */
  async check(): Promise<readonly CheckedProof[]> {
    const { accounting } = this.#sources.contracts
    const checked: CheckedProof[] = []

    for (const { args } of await accounting.queryFilter(accounting.filters.BalanceProofCompleted(), 0)) {
      const reference = this.#references.get(Number(args.snapshotId))
      if (reference === undefined) continue

      const { balance } = await accounting.getSnapshot(args.snapshotId)
      const { validators, queued, justSent } = reference
      const proof = {
        snapshotId: Number(args.snapshotId),
        assets: args.assets,
        expected: balance + validators + queued + justSent,
        queued,
      }
      if (proof.assets !== proof.expected)
        throw new Error(
          `the balance proof of snapshot ${proof.snapshotId} found ${proof.assets} wei, but the Beacon API implies ${proof.expected}`,
        )
      checked.push(proof)
    }

    return checked
  }
}
