import { setImmediate as nextTurn } from 'node:timers/promises'
import type { CeremonySecrets } from '../../core/ports/ceremony.ts'

async function yieldTurn<T>(step: Promise<T>): Promise<T> {
  const result = await step
  await nextTurn()
  return result
}

/**
 * Adds a pause after each step. Several steps often come in a row, and duties must not wait for the
 * last one.
 */
export function yieldBetweenSteps(secrets: CeremonySecrets): CeremonySecrets {
  return {
    begin: (context) => yieldTurn(secrets.begin(context)),
    possession: (context) => secrets.possession(context),
    deal: (context, joinKeys) => yieldTurn(secrets.deal(context, joinKeys)),
    open: (context, dealing) => yieldTurn(secrets.open(context, dealing)),
    complain: (context, dealing, possession) => yieldTurn(secrets.complain(context, dealing, possession)),
    check: (context, dealings) => yieldTurn(secrets.check(context, dealings)),
    reveal: (context, agreed) => yieldTurn(secrets.reveal(context, agreed)),
    sign: (context, digest) => yieldTurn(secrets.sign(context, digest)),
    commit: (context, result) => yieldTurn(secrets.commit(context, result)),
    erase: (context) => yieldTurn(secrets.erase(context)),
    begun: () => secrets.begun(),
  }
}
