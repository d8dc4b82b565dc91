import type { SimNetwork } from '#test/simulation/network.ts'
import type { Scheduler } from '#test/simulation/scheduler.ts'
import type { CeremonyChain } from './chain.ts'

/** What all members of a simulated ceremony share. */
export type Environment = { readonly scheduler: Scheduler; readonly network: SimNetwork; readonly chain: CeremonyChain }
