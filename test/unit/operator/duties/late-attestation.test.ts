import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Epoch } from '#common/ids.ts'
import { BeaconError, type BeaconNode } from '#ethereum/ports/beacon.ts'
import { buildLateAttestation } from '#operator/duties/late-attestation.ts'
import { partialMock } from '#test/support/mock.ts'
import { root, slot } from '#test/support/operator/duties.ts'

const checkpoint = (epoch: number) => ({ epoch: epoch as Epoch, root: root(`checkpoint ${epoch}`) })
const notFound = (message: RegExp) => ({ constructor: BeaconError, code: 'NOT_FOUND', message })

/** A node whose chain has a block in each slot up to the head, except those missed. Epochs have 32 slots. */
function createChain({
  head,
  missed = [],
  isOptimistic = false,
}: {
  head: number
  missed?: readonly number[]
  isOptimistic?: boolean
}) {
  const requests: string[] = []
  const chain = { head }
  const epochNow = (): number => Math.floor(chain.head / 32)
  const beacon = partialMock<BeaconNode>({
    spec: { slotsPerEpoch: 32 },
    getHeader: async (id: string) => {
      requests.push(id)

      const at = id === 'head' ? chain.head : Number(id)
      return at > chain.head || missed.includes(at) ? undefined : { slot: slot(at), root: root(`block ${at}`) }
    },
    getFinality: async () => {
      requests.push('finality')

      const justified = checkpoint(epochNow() - 1)
      const previousJustified = checkpoint(epochNow() - 2)
      return { justified, previousJustified, finalized: previousJustified, isOptimistic }
    },
  })
  return { beacon, requests, chain }
}

// Some beacon nodes serve attestation data only for the current slot, so the operator builds it for a past slot itself.
describe('buildLateAttestation for slot 100, in the epoch of slots 96 to 127', () => {
  const SLOT = slot(100)
  const EXPECTED = {
    slot: SLOT,
    index: 0,
    beaconBlockRoot: root('block 100'),
    source: checkpoint(2),
    target: { epoch: 3, root: root('block 96') },
  }

  it('votes for the slot’s block, with the epoch’s first block as target and the justified checkpoint as source', async () => {
    const { beacon } = createChain({ head: 110 })

    assert.deepEqual(await buildLateAttestation(beacon, SLOT), EXPECTED)
  })

  it('needs five requests if no slot was missed', async () => {
    const { beacon, requests } = createChain({ head: 110 })

    await buildLateAttestation(beacon, SLOT)

    assert.equal(requests.length, 5)
  })

  it('keeps the same source after the next epoch has justified a newer checkpoint', async () => {
    const { beacon } = createChain({ head: 130 })

    assert.deepEqual(await buildLateAttestation(beacon, SLOT), EXPECTED)
  })

  it('uses the latest earlier blocks if the slot and the epoch’s first slot were missed', async () => {
    const { beacon } = createChain({ head: 110, missed: [95, 96, 99, 100] })

    const { beaconBlockRoot, target } = await buildLateAttestation(beacon, SLOT)

    assert.equal(beaconBlockRoot, root('block 98'))
    assert.equal(target.root, root('block 94'))
  })

  it('votes for the head if the chain has had no block since slot 97', async () => {
    const { beacon } = createChain({ head: 97 })

    const { beaconBlockRoot } = await buildLateAttestation(beacon, SLOT)

    assert.equal(beaconBlockRoot, root('block 97'))
  })

  for (const { condition, chain, message } of [
    { condition: 'the head is still in the previous epoch', chain: { head: 95 }, message: /no block of its epoch yet/ },
    { condition: 'the head is two epochs later', chain: { head: 160 }, message: /no block after epoch 4 includes it/ },
    { condition: 'the head is optimistic', chain: { head: 110, isOptimistic: true }, message: /not verified the head/ },
  ]) {
    it(`throws if ${condition}`, async () => {
      const { beacon } = createChain(chain)

      await assert.rejects(buildLateAttestation(beacon, SLOT), notFound(message))
    })
  }

  it('throws if the head moves into the next epoch between its requests, and succeeds when it is called again', async () => {
    const { beacon, chain } = createChain({ head: 127 })
    const withMovingHead: BeaconNode = {
      ...beacon,
      getFinality: (signal) => {
        chain.head = 128
        return beacon.getFinality(signal)
      },
    }

    await assert.rejects(buildLateAttestation(withMovingHead, SLOT), notFound(/the head changed during the requests/))
    assert.deepEqual(await buildLateAttestation(withMovingHead, SLOT), EXPECTED)
  })
})
