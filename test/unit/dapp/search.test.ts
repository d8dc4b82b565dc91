import assert from 'node:assert/strict'
import { it } from 'node:test'
import type { PackedPool } from '#client/reads/pool-lifecycle.ts'
import { searchPools } from '#dapp/src/search.ts'

const BASE = { sent: 0n, index: 0, deposited: 1n, closed: 0n, penaltyEpoch: 0 }
const POOLS: readonly PackedPool[] = [
  { ...BASE, id: 1, stage: 'closed', index: 3 },
  { ...BASE, id: 2, stage: 'stopped', index: 2_100_000, penaltyEpoch: 9 },
  { ...BASE, id: 3, stage: 'indexed', index: 0 },
  { ...BASE, id: 4, stage: 'deposited' },
  { ...BASE, id: 5, stage: 'requested', deposited: 0n },
]

for (const [query, ids] of [
  ['', [2, 3, 4, 5, 1]],
  [' Pool\u00a04 ', [4]],
  ['#3', [3, 1]],
  ['2,100,000', [2]],
  ['0', [3]],
  ['QUEUE', [4]],
  ['slashed', [2]],
  ['6', []],
  ['(', []],
] as const) {
  it(`searchPools finds [${ids}] for "${query}"`, () => assert.deepEqual(searchPools(POOLS, query), ids))
}
