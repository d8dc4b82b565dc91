import assert from 'node:assert/strict'
import { it } from 'node:test'
import { listRequestKinds } from '#test/support/faults/requests.ts'
import { ROWS } from '#test/support/faults/rows.ts'

it('the fault matrix of test/long has a row for each kind of request in the code, and no other', () => {
  assert.deepEqual(Object.keys(ROWS).sort(), listRequestKinds())
})
