import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { cutBatch, MAX_CALL_BYTES, MAX_CALL_GAS } from '#client/rules/batch.ts'

type Sizes = {
  readonly bytes?: (size: number) => number
  readonly gas?: (size: number) => bigint | undefined
  readonly minSize?: number
}

/** Cuts a batch whose calls are their sizes. Fewer than `minSize` items make no call. */
async function cutToSize(
  items: number,
  { bytes = () => 100, gas = () => 100n, minSize = 0 }: Sizes,
): Promise<number | undefined> {
  const cut = await cutBatch(
    { items, buildCall: (size) => (size < minSize ? undefined : size) },
    { bytes, gas: async (size) => gas(size) },
  )
  return cut?.size
}

describe('cutBatch', () => {
  it('keeps all items if they fit', async () => {
    assert.equal(await cutToSize(300, { bytes: () => MAX_CALL_BYTES, gas: () => MAX_CALL_GAS }), 300)
  })

  it('cuts by the byte limit or the gas limit, whichever is lower', async () => {
    const bytes = (size: number) => 1_000 + 2_000 * size
    assert.equal(await cutToSize(100, { bytes }), 64)
    assert.equal(await cutToSize(100, { bytes, gas: (size) => 400_000n + 500_000n * BigInt(size) }), 26)
  })

  it('halves the batch until its gas can be estimated', async () => {
    assert.equal(await cutToSize(100, { gas: (size) => (size > 30 ? undefined : 100n) }), 25)
    assert.equal(await cutToSize(100, { gas: (size) => (size > 1 ? undefined : MAX_CALL_GAS + 1n) }), 1)
  })

  it('falls back to the byte limit if no size can be estimated', async () => {
    const refused = { bytes: (size: number) => 2_000 * size, gas: () => undefined }
    assert.equal(await cutToSize(100, refused), 65)
    assert.equal(await cutToSize(100, { ...refused, minSize: 40 }), 65)
  })

  it('returns undefined if no call can be built from the items that fit', async () => {
    assert.equal(await cutToSize(100, { bytes: (size) => 2_000 * size, minSize: 70 }), undefined)
  })

  it('does not estimate a batch of one item or none', async () => {
    for (const items of [0, 1]) assert.equal(await cutToSize(items, { gas: () => assert.fail('asked') }), items)
  })
})
