import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BoundedMap } from '#common/bounded-map.ts'

test('BoundedMap evicts its oldest key, even if that was updated', () => {
  const map = new BoundedMap<string, number>(2).set('a', 1).set('b', 2).set('a', 3)
  assert.deepEqual([...map], Object.entries({ a: 3, b: 2 }))

  map.set('c', 4)
  assert.deepEqual([...map], Object.entries({ b: 2, c: 4 }))
})
