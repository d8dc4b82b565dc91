import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createEventReader } from '#devnet/scenario/watch/events.ts'

test('createEventReader returns each event once, also late and reorganized ones, and does not query old blocks again', async () => {
  let head = 0
  let logs: { readonly blockNumber: number; readonly name: string }[] = []
  const queriedFrom: number[] = []
  const events = createEventReader({ getBlockNumber: async () => head }, async (from) => {
    queriedFrom.push(from)
    return logs.filter(({ blockNumber }) => blockNumber >= from)
  })
  const names = async () => (await events()).map(({ name }) => name)
  logs = [{ blockNumber: 3, name: 'a' }]
  head = 5
  assert.deepEqual(await names(), ['a'])

  logs = [
    { blockNumber: 3, name: 'b' },
    { blockNumber: 19, name: 'c' },
  ]
  head = 20
  assert.deepEqual(await names(), ['b', 'c'])

  logs.push({ blockNumber: 20, name: 'late' })
  head = 21
  assert.deepEqual(await names(), ['b', 'c', 'late'])
  assert.deepEqual(queriedFrom, [0, 0, 13])
})
