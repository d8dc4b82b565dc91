import type { CeremonyChain } from '../../unit/keygen/support/chain.ts'
import type { SimNetwork } from '../network.ts'
import type { Scheduler } from '../scheduler.ts'

/** What all members of a simulated ceremony live in. */
export type SimWorld = {
  readonly seed: number
  readonly size: number
  readonly scheduler: Scheduler
  readonly network: Pick<SimNetwork, 'port'>
  readonly chain: CeremonyChain
  readonly trace: ((line: string) => void) | undefined
}
