// What both the running operator and the commands judge, which also have to work before it runs.
import type { DialBackCount } from '#operator/ports/peers.ts'

/** A gas balance below this many wei counts as low. At high fees, a few transactions use it up. */
export const LOW_BALANCE = 5n * 10n ** 16n

export const LOOPBACK_ADVICE =
  'this is a loopback address: check that --listen matches it, and that no other program is using the port'

/** Describes how many peers could dial this operator's port, with advice if most could not. */
export function describeReachability({ by, of, isLoopback }: DialBackCount): {
  readonly found: string
  readonly advice?: string
} {
  const found = `reached by ${by} of ${of} other operators`
  if (2 * by >= of) return { found }
  return {
    found,
    advice: isLoopback
      ? LOOPBACK_ADVICE
      : 'open the port in the firewall, forward it on the router, and check the address',
  }
}
