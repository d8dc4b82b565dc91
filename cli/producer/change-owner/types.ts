import type { TestChainFlag } from '#cli/support/flags.ts'
import type { Address, ProducerId, Root } from '#common/ids.ts'
import type { ProducerRequest } from '../shared/producer.ts'

/** One of the three things that the command can do. The acceptor is the sender. */
export type Step = { readonly kind: 'propose'; readonly newOwner: Address } | { readonly kind: 'accept' | 'cancel' }

export type ChangeOwnerRequest = ProducerRequest &
  TestChainFlag & {
    readonly step: Step
    /** The data directory of the settings, even if --producer names the producer. */
    readonly dataDir?: string | undefined
  }

export type ProducerOutcome = {
  readonly producerId: ProducerId
  /** `skipped` if the sender may not take the step. */
  readonly result: 'sent' | 'already done' | 'skipped'
  readonly transaction: Root | null
}

/** The producers that a step moves, or has moved before, and the accounts that have owned them until now. */
export type Handover = { readonly oldOwners: readonly Address[]; readonly moved: readonly ProducerId[] }
