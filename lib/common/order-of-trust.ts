// The order of the execution clients is the user's order of trust. The commands and the signer leave a client only for
// its own faults, and never for what a later client claims. These are the rules that they share.

/** Fifty slots in a row have to be empty before a synced client's head is this old. */
const MAX_HEAD_AGE_MS = 600_000

/** The pause before each further try. A client keeps failing only if it fails all tries. */
export const RETRY_DELAYS_MS: readonly number[] = [250, 750]

/** Returns whether a head is too old for a synced client. `timestamp` is in seconds since 1970. */
export const isStaleHead = (timestamp: number, nowMs: number): boolean => nowMs - timestamp * 1_000 > MAX_HEAD_AGE_MS
