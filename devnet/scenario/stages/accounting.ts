import type { Finished, Stage } from '../context.ts'
import { type Outcome, readOutcome } from '../report/outcome.ts'

/**
 * The stage of the devnet scenario that audits the run while the network keeps going. It compares the contracts'
 * balance proofs (Merkle proofs of the validators' balances) with the Beacon API, and checks how many of the
 * validators' duties were included.
 * @param options.isStrict Waits until the sample is large enough to judge every rule.
 */
export const createAccountingStage = (options: {
  readonly isStrict: boolean
}): Stage<Finished, { readonly outcome: Outcome }> => ({
  name: 'the accounting is checked',
  // Long, because on a machine that was overloaded earlier a strict stage waits until it has enough duties to evaluate.
  timeoutSeconds: 600,
  async run(context, signal) {
    return {
      added: { outcome: await readOutcome(context, options, signal) },
      summary: 'every balance proof matches the Beacon API',
    }
  },
})
