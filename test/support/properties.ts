import { createHash } from 'node:crypto'
import fc from 'fast-check'
import { SEED } from './randomness.ts'

// Without a seed each run would try other values, and a rare one would fail a change by chance.
fc.configureGlobal({ seed: createHash('sha256').update(SEED).digest().readInt32BE() })

/** fast-check, with the seed of the run. `TEST_SEED` searches elsewhere. */
export { fc }
