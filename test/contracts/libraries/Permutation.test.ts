import assert from 'node:assert/strict'
import { getBytes, id } from 'ethers'
import { network } from 'hardhat'
import { at } from '#test/support/at.ts'
import { permute } from '#test/support/clusters/order.ts'
import { computeOdds } from '#test/support/clusters/strategies.ts'
import { type PermutationHarness, PermutationHarness__factory } from '#typechain/index.ts'

/** Numbers that one call returns, within the gas of a transaction. */
const A_CALL = 3_000

/** Asserts Pearson's test: its sum is less than four standard deviations above its mean. */
function assertFair(
  what: string,
  counts: readonly number[],
  odds: (cell: number) => number = () => 1 / counts.length,
): void {
  const all = counts.reduce((sum, count) => sum + count, 0)
  const sum = counts.reduce((squares, count, cell) => squares + (count - all * odds(cell)) ** 2 / (all * odds(cell)), 0)
  const degreesOfFreedom = counts.length - 1
  assert.ok(
    sum < degreesOfFreedom + 4 * Math.sqrt(2 * degreesOfFreedom),
    `${what}: ${sum} with ${degreesOfFreedom} degrees of freedom`,
  )
}

function tally(cells: number, values: readonly number[]): number[] {
  const counts = Array.from({ length: cells }, () => 0)
  for (const value of values) counts[value] = at(counts, value) + 1
  return counts
}

describe('Permutation', () => {
  let harness: PermutationHarness
  before(async () => {
    harness = await new PermutationHarness__factory(at(await (await network.create()).ethers.getSigners(), 0)).deploy()
  })

  /** Returns the first numbers of the orders of so many seeds. */
  async function orders(seeds: number, length: number, steps: number): Promise<number[][]> {
    const all: number[][] = []

    while (all.length < seeds) {
      const numbers = getBytes(await harness.orders(all.length, Math.floor(A_CALL / steps), length, steps))
      for (let i = 0; i < numbers.length; i += steps) all.push([...numbers.subarray(i, i + steps)])
    }

    return all
  }

  it('is a permutation for square and non-square lengths, and equals the model of draws', async () => {
    for (const length of [1, 2, 3, 4, 5, 7, 9, 10, 16, 17, 32, 255, 256, 257]) {
      const order = [...(await harness.order(id(`seed ${length}`), length, length))].map(Number)
      assert.deepEqual(
        order.toSorted((a, b) => a - b),
        [...Array(length).keys()],
      )
      assert.deepEqual(order, [...permute(id(`seed ${length}`), length)])
    }
  })

  it('A80 is fair for 4 of 7: every cluster is as likely as any other, in every order', async () => {
    const drawn = (await orders(7_500, 7, 4)).map((order) => order.join())
    const kinds = new Map([...new Set(drawn)].map((kind, i) => [kind, i]))
    assert.equal(kinds.size, 7 * 6 * 5 * 4)

    assertFair(
      'clusters',
      tally(
        kinds.size,
        drawn.map((kind) => kinds.get(kind) ?? 0),
      ),
    )
  })

  it('A80 is fair for 16 of 32: for each producer, and for owners of a row, a column or a stretch of the list', async () => {
    const drawn = await orders(2_500, 32, 16)
    assertFair('seats', tally(32, drawn.flat()))
    assertFair(
      'first seats',
      tally(
        32,
        drawn.map((order) => at(order, 0)),
      ),
    )

    // The Feistel network works on a square with a side of 6. A weak round function would first keep together the
    // positions that share a half.
    const owners = {
      rows: (position: number) => position < 12,
      columns: (position: number) => position % 6 < 2,
      odd: (position: number) => position % 3 === 1,
    }

    for (const [name, owns] of Object.entries(owners)) {
      const owned = [...Array(32).keys()].filter(owns).length
      // The cells are 3 seats or fewer, 4 … 7 seats, and 8 or more.
      const atLeast = (cell: number) =>
        cell === 0 ? 1 : cell > 5 ? 0 : computeOdds({ all: 32, owned, size: 16, least: cell + 3 })
      const cells = drawn.map((order) => Math.min(5, Math.max(0, order.filter(owns).length - 3)))
      assertFair(name, tally(6, cells), (cell) => atLeast(cell) - atLeast(cell + 1))
    }
  })
})
