import type { CeremonyStage } from './ceremony-stages.ts'
import type { ReasonCode } from './missed-duties.ts'

// What the web page reads of an operator's answer to /status. The operator's own type extends it.

export type ServerSummary = { readonly state: 'unknown' | 'up' | 'down' | 'behind' | 'otherChain'; readonly version: string | null }

export type CeremonySummary = {
  readonly poolId: number
  readonly round: number
  readonly attempt: number
  readonly stage: CeremonyStage
  /** Places in `members`, and then in `oldMembers`, from 1. */
  readonly waitingFor: readonly number[]
  readonly members: readonly number[]
  readonly oldMembers: readonly number[]
  readonly outcome?: string
}

type Counts = { readonly done: number; readonly missed: number; readonly included: number }
type Missed = {
  readonly type: string
  readonly poolId: number
  readonly slot: number
  readonly reason?: ReasonCode
  readonly detail?: string
}

export type OperatorSummary = {
  readonly state: string
  readonly ready: boolean
  readonly notReady: readonly { readonly code: string; readonly reason: string }[]
  readonly producers: readonly { readonly producerId: number }[]
  readonly version: string
  /** Bytes. */
  readonly diskFree: number | null
  /** Wei, as a decimal number. */
  readonly balance: string | null
  readonly peersConnected: number
  readonly peersKnown: number
  readonly endpoints: Readonly<Record<'beacon' | 'execution', readonly ServerSummary[]>>
  readonly pools: readonly { readonly poolId: number }[]
  readonly ceremonies: readonly CeremonySummary[]
  readonly duties: Readonly<Record<'attestations' | 'proposals' | 'randaoReveals', Counts>> & { readonly lastMissed: readonly Missed[] }
}
