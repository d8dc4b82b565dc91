import { RecordError } from '../errors.ts'

export const MAX_BURST_BYTES = 256 << 20
/** The refill rate: 2.8 GB a day. A producer that is a member of 200 clusters needs a tenth of that for its duties. */
export const BYTES_PER_SECOND = 32 << 10
/** Bytes of a record without a body. */
const RECORD_BYTES = 256
/** SQLite gives a long body pages of its own. */
const PAGE_BYTES = 4_096

/**
 * A token bucket that bounds how fast a hostile operator can fill the disk with records. The returned function takes
 * the size of one record from it, or throws `RecordError` TOO_MANY.
 */
export function createRecordRateLimit(): (body?: Uint8Array) => void {
  let budget = MAX_BURST_BYTES
  let refilledAt = performance.now()

  return (body) => {
    const now = performance.now()
    budget = Math.min(MAX_BURST_BYTES, budget + (Math.max(0, now - refilledAt) * BYTES_PER_SECOND) / 1_000)
    refilledAt = now

    const cost = RECORD_BYTES + Math.ceil((body?.length ?? 0) / PAGE_BYTES) * PAGE_BYTES
    if (cost > budget)
      throw new RecordError(
        'TOO_MANY',
        'the operator is requesting more signatures than honest work needs: check whether it is compromised',
      )
    budget -= cost
  }
}
