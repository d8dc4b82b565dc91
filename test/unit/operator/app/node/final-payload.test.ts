import assert from 'node:assert/strict'
import { it } from 'node:test'
import type { Epoch, Root } from '#common/ids.ts'
import { toRoot } from '#common/parse.ts'
import { describeUndecodable } from '#ethereum/beacon/unreadable.ts'
import { BeaconError } from '#ethereum/ports/beacon.ts'
import { createFinalPayload } from '#operator/app/node/final-payload.ts'

const root = (byte: string): Root => toRoot(`0x${byte.repeat(32)}`)

it('createFinalPayload returns the payload of the finalized checkpoint, even while the beacon node is down', async () => {
  let finalized: { readonly epoch: Epoch; readonly block: Root } | undefined
  let isAway = false
  let isMissing = false
  const requests: string[] = []
  const finalPayload = createFinalPayload({
    latest: () => ({ head: undefined, finalized }),
    getFinality: async () => {
      const none = { epoch: 0 as Epoch, root: root('00') }
      return { previousJustified: none, justified: none, finalized: none, isOptimistic: false }
    },
    async getPayloadHash(block) {
      if (isAway) throw new Error('nobody answers')
      if (isMissing) return undefined
      requests.push(block)
      return block as Root
    },
  })
  assert.equal(await finalPayload(), undefined)

  finalized = { epoch: 3 as Epoch, block: root('aa') }
  isAway = true
  await assert.rejects(finalPayload(), /nobody answers/)
  isAway = false
  // Synced from a checkpoint, a node lacks the finalized block for a while.
  isMissing = true
  await assert.rejects(finalPayload(), { code: 'NOT_FOUND' })
  isMissing = false
  for (let times = 0; times < 2; times++) assert.equal(await finalPayload(), root('aa'))
  finalized = { epoch: 4 as Epoch, block: root('bb') }
  isAway = true
  assert.equal(await finalPayload(), root('aa'))

  isAway = false
  assert.equal(await finalPayload(), root('bb'))
  assert.deepEqual(requests, [root('aa'), root('bb')])
})

it('createFinalPayload returns no payload after a restart if the finalized block cannot be decoded', async () => {
  const finalPayload = createFinalPayload({
    latest: () => ({ head: undefined, finalized: { epoch: 3 as Epoch, block: root('aa') } }),
    getFinality: () => assert.fail('the event has the checkpoint'),
    getPayloadHash: () => Promise.reject(new BeaconError('MALFORMED', describeUndecodable('block', 'heze'))),
  })

  assert.equal(await finalPayload(), undefined)
})
