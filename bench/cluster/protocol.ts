import type { Address, BlsSignature, Hex, PoolId, ProducerId, PublicKey, Root } from '../../client/ids.ts'
import type { Question, StateSource } from '../../upkeep/proofs/prover.ts'

/** A member as the others know it. */
export type Card = {
  readonly id: ProducerId
  readonly operator: Address
  readonly signingKey: PublicKey
  readonly peerAddress: string
}

/** A pool whose key is made. Its keys have no tweak yet. */
export type Registered = { readonly poolId: PoolId; readonly publicKey: PublicKey; readonly publicShares: readonly PublicKey[] }

/** What the bench asks of a member's process. Answered by `done` when it is. */
export type Request =
  | { readonly kind: 'create'; readonly id: ProducerId; readonly dataDir: string }
  | { readonly kind: 'meet'; readonly members: readonly Card[]; readonly slotMs: number }
  /** A cluster is drawn: its ceremony begins. */
  | { readonly kind: 'draw'; readonly poolId: PoolId }
  /** The chain has taken a pool's key. */
  | { readonly kind: 'registered'; readonly pool: Registered }
  /** Attests for the pools, one in each slot in turn, from the genesis on, until `report`. */
  | { readonly kind: 'attest'; readonly pools: readonly Registered[]; readonly genesisTimeMs: number; readonly slotMs: number }
  | { readonly kind: 'report' }
  /** CPU time that the process has used, milliseconds. */
  | { readonly kind: 'cpu' }
  /** What a member of a DKG must calculate, done in this process: see `dkgLowerBoundMs`. */
  | { readonly kind: 'floor'; readonly size: number }
  /** A group signature by cryptography alone: how long it takes, milliseconds. */
  | { readonly kind: 'threshold' }
  /**
   * Watches the event loop until `held-up` asks for the longest that it was held up, milliseconds.
   */
  | { readonly kind: 'watch' }
  | { readonly kind: 'held-up' }
  /** Fetches a beacon state and proves balances in it, as a count does, with the shipped thread. */
  | { readonly kind: 'count'; readonly source: StateSource; readonly question: Question }

/**
 * One attestation as the member's beacon node saw it, `root` being what was signed. Times in
 * milliseconds.
 */
export type AttestationSample = {
  readonly slot: number
  readonly latencyMs: number
  readonly root: Root
  readonly signature: BlsSignature
}
export type DutyReport = {
  readonly attestations: readonly AttestationSample[]
  /** Times of each stage of the duty pipeline. */
  readonly stages: Readonly<Record<string, readonly number[]>>
  readonly missed: readonly string[]
  readonly roundChanges: number
  /** CPU since `attest`. */
  readonly cpuMs: number
}

export type Answer = {
  readonly create: Omit<Card, 'id'>
  readonly report: DutyReport
  readonly cpu: number
  readonly floor: number
  readonly threshold: number
  readonly 'held-up': number
  /** Whether the balances were proven. */
  readonly count: boolean
}
export type AnswerOf<K extends Request['kind']> = K extends keyof Answer ? Answer[K] : undefined

/** What a member's process says. */
export type Notice =
  | { readonly kind: 'done'; readonly request: number; readonly answer: unknown }
  | { readonly kind: 'failed'; readonly request: number; readonly reason: string }
  /** Milliseconds from the news of the draw until the member signed the ceremony's result. */
  | { readonly kind: 'signed'; readonly poolId: PoolId; readonly afterMs: number }
  /** The member sends the transaction that registers the key. */
  | { readonly kind: 'completed'; readonly poolId: PoolId; readonly groupKey: Hex; readonly publicShares: Hex }
