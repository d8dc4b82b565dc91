import { formatRotation } from '#devnet/rotations.ts'
import type { Contracts } from '../contracts.ts'
import { createEventReader } from './events.ts'

/** Returns a function that prints a line for each rotation since its last call. Calls must not overlap. */
export function createRotationPrinter(
  provider: { getBlockNumber(): Promise<number> },
  { clusters, pools }: Pick<Contracts, 'clusters' | 'pools'>,
  print: (line: string) => void,
): () => Promise<void> {
  const readTerms = createEventReader(provider, (from) => clusters.queryFilter(clusters.filters.TermBegun(), from))
  const printedDraws = new Set<bigint>()

  return async () => {
    for (const { args } of await readTerms()) {
      // `takeover` is 0 for a pool's first cluster, which generated the key.
      if (args.takeover === 0n || printedDraws.has(args.drawId)) continue

      const publicKey = await pools.publicKey(args.poolId)
      print(formatRotation({ poolId: Number(args.poolId), members: args.members, publicKey }))
      printedDraws.add(args.drawId)
    }
  }
}
