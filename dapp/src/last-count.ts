import type { Moment, Network } from '../../client/network.ts'
import type { Overview } from '../../client/queries.ts'
import { type Count, lastCountOf } from '../../client/reserves.ts'

let last: { readonly known: Network; readonly id: bigint; readonly count: Promise<Count | undefined> } | undefined

/** Returns the last count. Its transactions are large, so all screens read them only once. */
export function readLastCount(known: Network, at: Moment, seen: Overview): Promise<Count | undefined> {
  if (last?.known !== known || last.id !== seen.lastCount) {
    const count = lastCountOf(known, at, seen)
    last = { known, id: seen.lastCount, count }
    count.catch(() => {
      last = undefined
    })
  }
  return last.count
}
