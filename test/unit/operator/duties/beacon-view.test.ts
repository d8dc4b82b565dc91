import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Milliseconds, Root, Slot } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import { BeaconError, type BeaconNode } from '#ethereum/ports/beacon.ts'
import { BeaconView } from '#operator/duties/beacon-view.ts'
import { SlotClock } from '#operator/duties/time.ts'
import { partialMock } from '#test/support/mock.ts'
import { attestationData, root, settle, slot, TestClock } from '#test/support/operator/duties.ts'

/** Milliseconds into a slot at which attestations are due. */
const DUE = 4_000

async function setUp(afterMs = 0) {
  const clock = new TestClock()
  const headers = new Map<Root, Slot>()
  const requests: string[] = []
  const node = { fails: false }
  let data = attestationData(100)
  const beacon = partialMock<BeaconNode>({
    spec: { values: {} },
    hasSeparatePayloads: (of: Slot) => of >= 200,
    getHeader: async (id: Root) => {
      requests.push(id)

      const at = headers.get(id)
      return at === undefined ? undefined : { root: id, slot: at }
    },
    getAttestationData: async () => {
      requests.push('data')
      if (node.fails) throw new BeaconError('REFUSED', 'the beacon node answered 503')
      return data
    },
  })
  const view = new BeaconView({
    log: silentLog,
    beacon,
    time: new SlotClock(clock, { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: 32 }),
  })
  await clock.advanceTo(100 * 12_000 + afterMs)

  const serve = (changed: typeof data): void => {
    data = changed
  }

  return { clock, view, headers, requests, serve, node }
}

describe('BeaconView', () => {
  it('becomes attestable when the slot’s block arrives, or a third into the slot', async () => {
    const { clock, view } = await setUp()
    const ready: string[] = []
    const { signal } = new AbortController()
    void view.waitUntilAttestable(slot(100), signal).then(() => ready.push('100'))
    void view.waitUntilAttestable(slot(101), signal).then(() => ready.push('101'))
    view.onHead({ slot: slot(100), block: root('head') })
    await settle()
    assert.deepEqual(ready, ['100'])

    await clock.advanceTo((101 * 12_000 + 3_999) as Milliseconds)
    assert.deepEqual(ready, ['100'])

    await clock.advanceTo((101 * 12_000 + 4_000) as Milliseconds)
    assert.deepEqual(ready, ['100', '101'])
  })

  it('requests attestation data once per slot for all pools, and again if the slot’s block arrives later', async () => {
    const { view, requests, serve } = await setUp()
    await Promise.all([view.getAttestationData(slot(100), false), view.getAttestationData(slot(100), false)])
    assert.deepEqual(requests, ['data'])

    const later = attestationData(100, { beaconBlockRoot: root('late head') })
    serve(later)
    view.onHead({ slot: slot(100), block: root('late head') })
    await settle()
    assert.ok(view.supports(later))
    assert.ok(view.supports(attestationData(100)))
  })

  it('retries a failing beacon node only a few times per slot, however many pools need the data', async () => {
    const { clock, view, requests, node } = await setUp()
    node.fails = true

    for (let ms = 0; ms < 7_000; ms += 50) {
      await clock.advanceTo(100 * 12_000 + ms)
      for (let pool = 0; pool < 5; pool++) await assert.rejects(view.getAttestationData(slot(100), pool % 2 === 0))
    }

    assert.ok(requests.length <= 5, `${requests.length} requests`)

    node.fails = false
    await clock.advanceTo(100 * 12_000 + 8_000)
    assert.equal((await view.getAttestationData(slot(100), false)).slot, 100)
  })

  it('supports another known head, but no other source or target', async () => {
    const { view } = await setUp(DUE)
    const own = await view.getAttestationData(slot(100), false)
    view.onHead({ slot: slot(99), block: root('other head') })
    assert.ok(view.supports({ ...own, beaconBlockRoot: root('other head') }))
    assert.ok(!view.supports({ ...own, source: { ...own.source, root: root('x') } }))
    assert.ok(!view.supports({ ...own, target: { ...own.target, root: root('x') } }))
    assert.ok(!view.supports({ ...own, slot: slot(99) }))
  })

  it('supports no older head before attestations are due, so a Byzantine member gains nothing by being first', async () => {
    const { view, clock } = await setUp(DUE - 1)
    const own = await view.getAttestationData(slot(100), false)
    view.onHead({ slot: slot(99), block: root('older') })

    const older = { ...own, beaconBlockRoot: root('older') }
    assert.ok(!view.supports(older))

    await clock.advanceTo(100 * 12_000 + DUE)
    assert.ok(view.supports(older))
  })

  it('supports index 1 (payload present) only for an older block, and only from Gloas on', async () => {
    const { view, serve, clock } = await setUp()

    for (const [at, isSeparate] of [
      [100, false],
      [200, true],
    ] as const) {
      await clock.advanceTo(at * 12_000 + DUE)
      serve(attestationData(at))

      const own = await view.getAttestationData(slot(at), false)
      view.onHead({ slot: slot(at - 1), block: root('older') })
      view.onHead({ slot: slot(at), block: root('of the slot') })
      assert.equal(view.supports({ ...own, index: 1, beaconBlockRoot: root('older') }), isSeparate)
      assert.ok(view.supports({ ...own, index: 0, beaconBlockRoot: root('older') }))
      assert.ok(!view.supports({ ...own, index: 1, beaconBlockRoot: root('of the slot') }))
    }
  })

  it('supports no head from before the target or from after the slot', async () => {
    const { view } = await setUp(DUE)
    const own = await view.getAttestationData(slot(100), false)
    view.onHead({ slot: slot(95), block: root('last epoch') })
    view.onHead({ slot: slot(94), block: root('target') })
    view.onHead({ slot: slot(101), block: root('next slot') })
    assert.ok(!view.supports({ ...own, beaconBlockRoot: root('last epoch') }))
    assert.ok(!view.supports({ ...own, beaconBlockRoot: root('next slot') }))
    // No block of the epoch yet: its target is the head.
    assert.ok(view.supports({ ...own, beaconBlockRoot: root('target') }))
  })

  it('looks up an unknown recent block with one request at a time, and notifies listeners once it is found', async () => {
    const { view, headers, requests } = await setUp()
    let changes = 0
    view.onChange(() => changes++)
    headers.set(root('missed'), slot(98))
    headers.set(root('ancient'), slot(60))
    for (const name of ['missed', 'missed', 'ancient', 'invented']) assert.ok(!view.hasBlock(root(name)))
    await settle()
    assert.equal(requests.length, 3)
    assert.equal(changes, 1)
    assert.ok(view.hasBlock(root('missed')))
    assert.ok(!view.hasBlock(root('ancient')))
    assert.ok(!view.hasBlock(root('invented')))
  })
})
