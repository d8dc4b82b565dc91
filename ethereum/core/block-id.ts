import type { Root } from '../../client/ids.ts'

/** The block at which to read: a number or a tag, or exactly one block by its hash. */
export type BlockId = number | 'latest' | 'finalized' | { readonly number: number; readonly hash: Root }
