import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Root } from '#common/ids.ts'
import { toRoot } from '#common/parse.ts'
import type { BlockRef } from '#ethereum/execution/blocks.ts'
import { getFinalizedBlock } from '#ethereum/execution/finality.ts'
import { ChainError } from '#rpc/errors.ts'
import { partialMock } from '#test/support/mock.ts'

const hash = (number: number): Root => toRoot(`0x${number.toString(16).padStart(64, '0')}`)

/** Number of the block that is final where the beacon chain has finalized one payload, and the execution client names another. */
async function finalAmong(payload: number | undefined, named: number | 'unknown', { head = 1_000, branch = 0 } = {}) {
  const getBlock = async (id: number | string): Promise<BlockRef | undefined> => {
    const number = id === 'finalized' ? named : Number(id)
    if (number === 'unknown') throw new ChainError('REFUSED', 'finalized block not found')
    return number > head ? undefined : partialMock<BlockRef>({ number, hash: hash(number + branch) })
  }

  const finalPayload = async () => (payload === undefined ? undefined : hash(payload))
  return (await getFinalizedBlock({ rpc: { getBlock }, finalPayload }))?.number
}

test('getFinalizedBlock returns the earlier of the two clients’ finalized blocks', async () => {
  assert.equal(await finalAmong(100, 100), 100)
  assert.equal(await finalAmong(100, 64), 64)
  assert.equal(await finalAmong(100, 936), 100)
  assert.equal(await finalAmong(undefined, 936), undefined)
})

test('getFinalizedBlock uses the beacon chain’s payload if the execution client reports no finalized block', async () => {
  assert.equal(await finalAmong(100, 'unknown'), 100)
})

test('getFinalizedBlock throws BEHIND if the execution client is on another branch or lacks the block', async () => {
  for (const fault of [{ branch: 7 }, { head: 99 }]) {
    await assert.rejects(
      finalAmong(100, 'unknown', fault),
      (error: unknown) => error instanceof ChainError && error.code === 'BEHIND',
    )
  }

  await assert.rejects(finalAmong(100, 64, { branch: 7 }), { code: 'BEHIND' }, 'whatever it calls final there')
  await assert.rejects(finalAmong(100, 64, { head: 99 }), { code: 'BEHIND' })
})
