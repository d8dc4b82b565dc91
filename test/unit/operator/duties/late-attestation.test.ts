import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Epoch } from '#common/ids.ts'
import { BeaconError, type BeaconNode } from '#ethereum/ports/beacon.ts'
import { buildLateAttestation } from '#operator/duties/late-attestation.ts'
import { partialMock } from '#test/support/mock.ts'
import { root, slot } from '#test/support/operator/duties.ts'

const checkpoint = (epoch: number) => ({ epoch: epoch as Epoch, root: root(`checkpoint ${epoch}`) })
const isNotFound = (reason: RegExp) => (error: unknown) =>
  error instanceof BeaconError && error.code === 'NOT_FOUND' && reason.test(error.message)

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

describe('buildLateAttestation', () => {
  it('returns the slot’s block, the epoch’s first block and the justified checkpoint, with few requests', async () => {
    const { beacon, requests } = createChain({ head: 110 })
    assert.deepEqual(await buildLateAttestation(beacon, slot(100)), {
      slot: 100,
      index: 0,
      beaconBlockRoot: root('block 100'),
      source: checkpoint(2),
      target: { epoch: 3, root: root('block 96') },
    })
    assert.equal(requests.length, 5)
  })

  it('keeps the same source once the next epoch has begun', async () => {
    const within = await buildLateAttestation(createChain({ head: 127 }).beacon, slot(120))
    assert.deepEqual(await buildLateAttestation(createChain({ head: 130 }).beacon, slot(120)), within)
  })

  it('uses earlier blocks if slots were missed', async () => {
    const { beacon } = createChain({ head: 110, missed: [95, 96, 99, 100] })
    const { beaconBlockRoot, target } = await buildLateAttestation(beacon, slot(100))
    assert.deepEqual(beaconBlockRoot, root('block 98'))
    assert.deepEqual(target.root, root('block 94'))

    const quiet = await buildLateAttestation(createChain({ head: 97 }).beacon, slot(100))
    assert.equal(quiet.beaconBlockRoot, root('block 97'))
  })

  it('throws if the source is not known yet, if it is too late, or if the head is optimistic', async () => {
    await assert.rejects(
      buildLateAttestation(createChain({ head: 95 }).beacon, slot(100)),
      isNotFound(/no block of its epoch yet/),
    )
    await assert.rejects(
      buildLateAttestation(createChain({ head: 160 }).beacon, slot(100)),
      isNotFound(/no block after epoch 4 includes it/),
    )
    await assert.rejects(
      buildLateAttestation(createChain({ head: 110, isOptimistic: true }).beacon, slot(100)),
      isNotFound(/not verified the head/),
    )
  })

  it('throws if the head changes between its requests', async () => {
    const { beacon, chain } = createChain({ head: 127 })
    const moving: BeaconNode = {
      ...beacon,
      getFinality: (signal) => {
        chain.head = 128
        return beacon.getFinality(signal)
      },
    }
    await assert.rejects(buildLateAttestation(moving, slot(120)), isNotFound(/the head changed during the requests/))
    assert.deepEqual((await buildLateAttestation(beacon, slot(120))).source, checkpoint(2))
  })
})
