import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { herumi } from '#operator/protocol/bls/backend.ts'
import { createCeremony } from '#test/support/operator/dkg.ts'

const { deal, open, complain } = createCeremony(7n, 4)
const dealing = deal(2)

describe('the variable-time multiplication of mcl', () => {
  const steps = {
    'a member deals': () => deal(1).ciphertexts,
    'a member opens a share': () => open(1, dealing),
    'a member complains': () => complain(1, dealing).complaint.sharedPoint,
  }

  for (const [name, step] of Object.entries(steps)) {
    it(`never gets the same scalar twice when ${name} twice with the same secrets`, (test) => {
      const { mock } = test.mock.method(herumi.PublicKey.prototype, 'mul')
      assert.deepEqual(step(), step())

      const scalars = mock.calls.map(({ arguments: [scalar] }) => scalar.serializeToHexStr())
      assert.ok(scalars.length > 0)
      assert.equal(new Set(scalars).size, scalars.length)
    })
  }
})
