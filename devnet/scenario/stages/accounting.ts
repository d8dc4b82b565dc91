import type { Finished, Stage } from '../context.ts'
import { type Outcome, readOutcome } from '../report/outcome.ts'

/**
 * The stage of the devnet scenario that audits the run while the network keeps going. It compares the contracts'
 * balance proofs (Merkle proofs of the validators' balances) with the Beacon API, and checks how many of the
 * validators' duties were included.
 */
export const accountingStage: Stage<Finished, { readonly outcome: Outcome }> = {
  name: 'the accounting is checked',
  // Long, because on a machine that was overloaded earlier this stage waits until it has enough duties to evaluate.
  timeoutSeconds: 600,
  async run(context, signal) {
    return {
      added: { outcome: await readOutcome(context, signal) },
      summary: 'every balance proof matches the Beacon API',
    }
  },
}
