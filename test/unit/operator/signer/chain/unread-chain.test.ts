import assert from 'node:assert/strict'
import { it } from 'node:test'
import type { Slot } from '#common/ids.ts'
import { filledRoot } from '#test/support/operator/signer.ts'
import { createPrepare, FakeSignerChain } from '#test/support/signer-chain.ts'
import { createMember } from '#test/support/simulation/hostile/members.ts'

it('a signer signs no consensus message until it has read the chain', async (test) => {
  const { operatorKey, shares } = await createMember(test, new FakeSignerChain(), 1)
  const prepare = createPrepare(1, filledRoot(1))
  await assert.rejects(operatorKey.sign(prepare), { code: 'FOREIGN_MESSAGE' })

  await shares.sync()

  await assert.doesNotReject(operatorKey.sign(prepare))
})

// A reservation lets the signer sign up to a slot without waiting for the disk. It must not lie in the future, and the
// signer needs the chain's genesis time to know the current slot.
it('a signer reserves no slot until it has read the chain', async (test) => {
  const { operatorKey, shares } = await createMember(test, new FakeSignerChain(), 1)
  const reservation = { slot: 1 as Slot }
  await assert.rejects(operatorKey.reserveSlots(reservation), { code: 'TOO_EARLY' })

  await shares.sync()

  await assert.doesNotReject(operatorKey.reserveSlots(reservation))
})
