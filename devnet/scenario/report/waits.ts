// Phrases that say what a stage is waiting for.
import type { Watched } from '../context.ts'

/** On a healthy chain, all blocks of epoch e are final when epoch e + 3 begins. */
const FINALITY_EPOCHS = 3

type Chain = Pick<Watched, 'slotsPerEpoch'> & { readonly heads: Pick<Watched['heads'], 'latest'> }

/** Returns "in 6 slots" for an epoch that has not begun, and otherwise undefined. */
export function formatTimeUntil({ heads, slotsPerEpoch }: Chain, epoch: number): string | undefined {
  const slots = epoch * slotsPerEpoch - (heads.latest?.slot ?? 0)
  if (slots <= 0) return undefined
  return slots === 1 ? 'in 1 slot' : `in ${slots} slots`
}

/** Returns "the draw becomes final in 6 slots" for something that happened in `epoch`, or undefined once it is final. */
export function describeFinality(chain: Chain, subject: string, epoch: number): string | undefined {
  if ((chain.heads.latest?.finalizedEpoch ?? 0) > epoch) return undefined

  const time = formatTimeUntil(chain, epoch + FINALITY_EPOCHS)
  return time === undefined ? `${subject} waits for finality, which is late` : `${subject} becomes final ${time}`
}
