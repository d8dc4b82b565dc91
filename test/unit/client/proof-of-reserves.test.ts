import assert from 'node:assert/strict'
import { it } from 'node:test'
import { hexlify } from 'ethers'
import type { PackedPool } from '#client/reads/pool-lifecycle.ts'
import { decodeBalances } from '#client/reads/proof-of-reserves.ts'
import { partialMock } from '#test/support/mock.ts'

const GWEI = 10n ** 9n
const VALIDATOR_COUNT = 20_000
const packLeaf = (numbers: readonly number[]): string =>
  hexlify(new Uint8Array(BigUint64Array.from(numbers, BigInt).buffer))
const getBalanceGwei = (index: number): number => 32e9 + index

/** Indices are in no order. Some share a leaf, and some came after the state. */
const POOLS = Array.from({ length: 5_000 }, (_, position) => {
  const stage = position % 50 === 0 ? 'deposited' : 'indexed'
  return partialMock<PackedPool>({
    id: position + 1,
    stage,
    index: stage === 'deposited' ? 0 : (position * 7_919) % 21_001,
  })
})
const PROVEN = POOLS.filter(({ stage, index }) => stage === 'indexed' && index < VALIDATOR_COUNT)
const FIRST_INDICES = [...new Set(PROVEN.map(({ index }) => index - (index % 4)))].sort((a, b) => a - b)
const LEAVES = [
  ...FIRST_INDICES.map((first) => packLeaf([0, 1, 2, 3].map((position) => getBalanceGwei(first + position)))),
  packLeaf([VALIDATOR_COUNT, 0, 0, 0]),
]

it('decodeBalances finds the balance of each of thousands of pools in the leaves of a proof', () => {
  assert.ok(FIRST_INDICES.length < PROVEN.length && PROVEN.length < 4_900)
  assert.deepEqual(
    decodeBalances(LEAVES, POOLS),
    new Map(PROVEN.map(({ id, index }) => [id, BigInt(getBalanceGwei(index)) * GWEI])),
  )
})

it('decodeBalances throws if the number of leaves does not match the pools', () => {
  assert.throws(() => decodeBalances(LEAVES.slice(1), POOLS), { code: 'NO_ANSWER' })
})
