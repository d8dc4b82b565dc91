import type { Root } from '#common/ids.ts'

/**
 * Selects the execution block whose state a request such as `eth_call` reads.
 *
 * A number or a tag means whichever block the execution client has there at the time, which a reorganization can change
 * between two requests. `{ number, hash }` pins one block: the request is made by `hash` (EIP-1898), and `number` is
 * the fallback for clients that do not support hashes (lib/ethereum/execution/at-block.ts).
 */
export type BlockId = number | 'latest' | 'finalized' | { readonly number: number; readonly hash: Root }
