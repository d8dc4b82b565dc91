/** Number of blocks at the head whose logs may change or come late. */
const UNSETTLED_BLOCKS = 8

/**
 * Returns a function that returns all events of a query so far, oldest first. It caches all but the latest few blocks,
 * because the local execution client is slow at scanning many blocks.
 */
export function createEventReader<E extends { readonly blockNumber: number }>(
  provider: { getBlockNumber(): Promise<number> },
  query: (fromBlock: number) => Promise<readonly E[]>,
): () => Promise<readonly E[]> {
  const settled: E[] = []
  let nextBlock = 0

  return async () => {
    const lastSettled = (await provider.getBlockNumber()) - UNSETTLED_BLOCKS
    const found = await query(nextBlock)

    if (lastSettled >= nextBlock) {
      settled.push(...found.filter(({ blockNumber }) => blockNumber <= lastSettled))
      nextBlock = lastSettled + 1
    }

    return [...settled, ...found.filter(({ blockNumber }) => blockNumber >= nextBlock)]
  }
}
