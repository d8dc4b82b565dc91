import assert from 'node:assert/strict'
import { it } from 'node:test'
import { id } from 'ethers'
import { computeChecksum } from '#cli/support/safe-batch.ts'

it('computeChecksum hashes the sorted keys, and then the values, without the name', () => {
  const batch = { version: '1.0', createdAt: 5, meta: { name: 'any' }, transactions: [{ value: '0', to: '0x1' }, {}] }

  const meta = '{["name"]null,}'
  const transactions = '[{["to","value"]"0x1","0",},{[]}]'
  assert.equal(
    computeChecksum(batch),
    id(`{["createdAt","meta","transactions","version"]5,${meta},${transactions},"1.0",}`),
  )
})
