import assert from 'node:assert/strict'
import { it } from 'node:test'
import type { Contracts } from '#devnet/scenario/contracts.ts'
import { createRotationPrinter } from '#devnet/scenario/watch/rotations.ts'

it('createRotationPrinter prints each rotation once, and nothing for a pool’s first cluster', async () => {
  const terms = [
    { blockNumber: 1, args: { poolId: 2n, drawId: 1n, takeover: 0n, members: [1n, 2n, 3n, 4n] } },
    { blockNumber: 2, args: { poolId: 2n, drawId: 2n, takeover: 30n, members: [10n, 2n, 7n, 5n] } },
  ]
  const contracts = {
    clusters: { filters: { TermBegun: () => ({}) }, queryFilter: async () => terms },
    pools: { publicKey: async () => `0x${'ab'.repeat(48)}` },
  } as unknown as Contracts
  const lines: string[] = []
  const printNew = createRotationPrinter({ getBlockNumber: async () => 2 }, contracts, (line) => lines.push(line))

  await printNew()
  await printNew()

  assert.deepEqual(lines, ['pool 2 rotates to producers 2, 5, 7, 10, with the same key 0xabababab…'])
})
