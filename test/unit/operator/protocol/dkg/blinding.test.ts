import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { herumi } from '#operator/protocol/bls/backend.ts'
import { createCeremony } from '#test/support/operator/dkg.ts'

const { deal, open, complain } = createCeremony(7n, 4)
const dealing = deal(2)

// The time that the library mcl takes to multiply a point depends on the scalar. So we blind every secret scalar with
// fresh randomness, and an attacker cannot learn it by timing the same multiplication many times.
describe('blinding of secret scalars', () => {
  const steps = {
    deals: () => deal(1).ciphertexts,
    'opens a share': () => open(1, dealing),
    complains: () => complain(1, dealing).complaint.sharedPoint,
  }

  for (const [name, step] of Object.entries(steps)) {
    it(`never multiplies by the same scalar twice, even if a member ${name} twice with the same secrets`, (test) => {
      const multiply = test.mock.method(herumi.PublicKey.prototype, 'mul')

      const firstResult = step()
      const secondResult = step()

      const scalars = multiply.mock.calls.map(({ arguments: [scalar] }) => scalar.serializeToHexStr())
      assert.deepEqual(secondResult, firstResult)
      assert.ok(scalars.length > 0)
      assert.equal(new Set(scalars).size, scalars.length)
    })
  }
})
