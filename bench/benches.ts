import { listBlockRuns } from './blocks.ts'
import { benchCeremonies } from './ceremonies.ts'
import { listLineRuns } from './lines.ts'
import { benchState, STATE_SIZES } from './state.ts'
import type { BenchResult } from './support/figures.ts'

export type Amounts = {
  readonly epochs: number
  readonly peers: number
  /** Takes so few samples that the figures mean nothing. A test uses this to check that each benchmark still runs. */
  readonly isSmoke?: boolean
}

const HISTORY_DAYS = [365, 3_650] as const
const SMOKE_SLOTS = 2
const SMOKE_DAYS = 10
const SMOKE_STATE = { validators: 10_000, deposits: 1_000, registrations: 1_000 }

/** Each benchmark as a list of runs, so that a result can be printed as soon as it is known. */
export const BENCHES: Readonly<Record<string, (amounts: Amounts) => readonly (() => Promise<BenchResult>)[]>> = {
  // This measures for 3 minutes, once all peers are connected.
  peers: ({ peers, isSmoke }) => [
    async () => (await import('./peers.ts')).benchPeers(isSmoke ? { peers, slots: 1 } : { peers }),
  ],
  // These take an hour or more.
  lines: ({ isSmoke }) => listLineRuns(isSmoke ? { runs: 1, slots: SMOKE_SLOTS } : {}),
  blocks: ({ isSmoke }) => listBlockRuns(isSmoke ? 1 : undefined),
  // Building the larger chain takes most of its 18 minutes.
  history: ({ isSmoke }) =>
    (isSmoke ? [SMOKE_DAYS] : HISTORY_DAYS).map(
      (days) => async () => (await import('./history.ts')).benchHistory(days),
    ),
  ceremonies: () => [benchCeremonies],
  // This takes 8 minutes for each epoch, and 2 minutes to start.
  seats: ({ epochs, isSmoke }) => [
    async () => (await import('./seats.ts')).benchSeats(isSmoke ? { epochs, slots: SMOKE_SLOTS } : { epochs }),
  ],
  state: ({ isSmoke }) => STATE_SIZES.map((size) => () => benchState(isSmoke ? { ...size, ...SMOKE_STATE } : size)),
}
