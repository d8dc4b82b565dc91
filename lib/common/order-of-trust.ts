// The order of the nodes is the user's order of trust. The commands and the signer leave a node only for its own faults,
// and never for what a later node claims. These are the rules that they share.

/** A longer gap than this is an outage, and not a restart or a run of empty slots. Ten minutes on mainnet. */
export const OUTAGE_SLOTS = 50

/** `OUTAGE_SLOTS` on mainnet. An execution client does not report the slot duration. */
const MAX_HEAD_AGE_MS = 600_000

/** The pause before each further try. A client keeps failing only if it fails all tries. */
export const RETRY_DELAYS_MS: readonly number[] = [250, 750]

/** Returns whether a head is too old for a synced client. `timestamp` is in seconds since 1970. */
export const isStaleHead = (timestamp: number, nowMs: number): boolean => nowMs - timestamp * 1_000 > MAX_HEAD_AGE_MS
