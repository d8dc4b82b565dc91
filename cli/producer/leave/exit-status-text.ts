import { ASK_STATUS_ADVICE } from '#client/operator/answers.ts'
import { formatEth } from '#common/amounts.ts'
import { formatTime } from '#common/text.ts'
import type { ExitStatus } from './leave.ts'

/** Why the bond cannot be withdrawn yet, by the name of the contract's error. */
const REASONS: Readonly<Record<string, (exitStatus: ExitStatus) => string>> = {
  HasNotLeft: ({ bondUnlocksAt }) =>
    `It has not asked to leave. If it leaves now, its bond unlocks on ${formatTime(bondUnlocksAt)}. A wind-down would unlock it at once.`,
  BondLocked: ({ bondUnlocksAt }) =>
    `Its bond unlocks on ${formatTime(bondUnlocksAt)}, or at a wind-down. ${ASK_STATUS_ADVICE}.`,
  SlashingPauseActive: () =>
    'A slashing pause is active after a large slashing. No bond can be withdrawn until a balance proof ends it.',
}

/** Formats a producer's exit status for the terminal. */
export function formatExitStatus(exitStatus: ExitStatus): readonly string[] {
  const { producerId, owner, status, bond, refusal } = exitStatus
  if (status === 'gone')
    return [
      `Producer ${producerId} has left, and its owner ${owner} has the bond. ${ASK_STATUS_ADVICE}.`,
      'Then run "openpools collect --to ADDRESS --include-eth" to claim the last pay and empty the operator key. See "Leave" in docs/producers.md.',
    ]
  return [
    `Producer ${producerId} is ${status}. Its bond is ${formatEth(bond)}.`,
    refusal === null
      ? `The bond is unlocked. Withdraw it with "openpools leave --take-bond --producer ${producerId}".`
      : (REASONS[refusal]?.(exitStatus) ?? `The bond cannot be withdrawn yet: ${refusal}.`),
  ]
}
