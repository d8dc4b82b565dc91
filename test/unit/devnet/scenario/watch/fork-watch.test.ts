import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { type ForkName, ForkWatch } from '#devnet/scenario/watch/fork-watch.ts'

const HEZE_EPOCH = 3
const HEZE_SLOT = 12

/** Shows a watch one head of each of these versions, in the slots from `HEZE_SLOT` on. */
async function watchHeads(versions: readonly string[], fork: ForkName = 'heze') {
  const announcements: string[] = []
  const beacon = { blockVersion: async (root: string) => versions[Number(root)] }
  const watch = new ForkWatch(beacon, { announce: (text) => void announcements.push(text) }, fork, HEZE_EPOCH)
  for (const index of versions.keys()) await watch.onHead({ root: String(index), slot: HEZE_SLOT + index })
  return { watch, announcements }
}

describe('ForkWatch', () => {
  it('announces the fork once, with the first head of Heze', async () => {
    const { watch, announcements } = await watchHeads(['gloas', 'heze', 'heze'])

    assert.equal(watch.slot, HEZE_SLOT + 1)
    assert.equal(announcements.length, 1)
    assert.match(String(announcements[0]), /Heze.*slot 13/)
  })

  it('announces nothing while the heads are of Gloas, even in the fork’s epoch', async () => {
    const { announcements } = await watchHeads(['gloas', 'gloas'])

    assert.deepEqual(announcements, [])
  })

  it('fails a story that has seen no head of Heze', async () => {
    const { watch } = await watchHeads(['gloas'])

    assert.throws(() => watch.assertForked(), /ended before the fork Heze in epoch 3/)
  })

  it('passes a story that has seen a head of Heze', async () => {
    const { watch } = await watchHeads(['heze'])

    assert.doesNotThrow(() => watch.assertForked())
  })

  it('announces Gloas with the first head after Fulu, even if that is of Heze already', async () => {
    const { announcements } = await watchHeads(['fulu', 'heze'], 'gloas')

    assert.deepEqual(announcements, ['the chain has forked to Gloas, as of the block in slot 13'])
  })

  it('names --gloas-epoch if a story has stayed in Fulu', async () => {
    const { watch } = await watchHeads(['fulu'], 'gloas')

    assert.throws(() => watch.assertForked(), /--gloas-epoch/)
  })
})
