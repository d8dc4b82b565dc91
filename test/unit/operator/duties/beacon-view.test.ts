import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Root, Slot } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import { BeaconError, type BeaconNode } from '#ethereum/ports/beacon.ts'
import { BeaconView } from '#operator/duties/beacon-view.ts'
import { SlotClock } from '#operator/duties/time.ts'
import { partialMock } from '#test/support/mock.ts'
import { attestationData, root, settle, slot, TestClock } from '#test/support/operator/duties.ts'

const SLOT_MS = 12_000
/** Attestations are due a third into the slot. */
const DUE_MS = 4_000
/** Its epoch begins with slot 96. */
const SLOT = slot(100)
const FIRST_GLOAS_SLOT = slot(200)
const { signal } = new AbortController()

/** Returns a view of a mock beacon node, `msIntoSlot` after the start of slot `now`. */
async function setUp({ now = SLOT, msIntoSlot = 0 } = {}) {
  const clock = new TestClock()
  const node = {
    attestationData: attestationData(now),
    slotsOfBlocks: new Map<Root, Slot>(),
    isFailing: false,
    dataRequests: 0,
    headerRequests: 0,
  }
  const beacon = partialMock<BeaconNode>({
    spec: { values: {} },
    hasSeparatePayloads: (of: Slot) => of >= FIRST_GLOAS_SLOT,
    getHeader: async (id: Root) => {
      node.headerRequests++
      return node.slotsOfBlocks.has(id) ? { root: id, slot: node.slotsOfBlocks.get(id) } : undefined
    },
    getAttestationData: async () => {
      node.dataRequests++
      if (node.isFailing) throw new BeaconError('REFUSED', 'the beacon node answered 503')
      return node.attestationData
    },
  })
  const time = new SlotClock(clock, { genesisTimeMs: 0, slotDurationMs: SLOT_MS, slotsPerEpoch: 32 })
  const view = new BeaconView({ beacon, time, log: silentLog })

  const advanceTo = (ms: number) => clock.advanceTo(now * SLOT_MS + ms)
  await advanceTo(msIntoSlot)
  return { view, node, advanceTo }
}

describe('BeaconView.waitUntilAttestable', () => {
  it('resolves for a slot as soon as that slot’s block arrives', async () => {
    const { view } = await setUp()
    const attestableSlots: number[] = []
    for (const each of [100, 101])
      void view.waitUntilAttestable(slot(each), signal).then(() => attestableSlots.push(each))

    view.onHead({ slot: slot(100), block: root('head') })
    await settle()

    assert.deepEqual(attestableSlots, [100])
  })

  it('resolves a third into the slot if no block arrives', async (t) => {
    const { view, advanceTo } = await setUp()
    const onAttestable = t.mock.fn()
    void view.waitUntilAttestable(SLOT, signal).then(onAttestable)

    await advanceTo(DUE_MS - 1)
    assert.equal(onAttestable.mock.callCount(), 0)

    await advanceTo(DUE_MS)
    assert.equal(onAttestable.mock.callCount(), 1)
  })
})

describe('BeaconView.getAttestationData', () => {
  it('sends one request for two pools that attest in the same slot', async () => {
    const { view, node } = await setUp()

    await Promise.all([view.getAttestationData(SLOT), view.getAttestationData(SLOT)])

    assert.equal(node.dataRequests, 1)
    assert.equal(node.headerRequests, 0)
  })

  it('fetches the data again when the slot’s block arrives late, and then supports both versions', async () => {
    const { view, node } = await setUp()
    const beforeBlock = await view.getAttestationData(SLOT)
    const afterBlock = attestationData(SLOT, { beaconBlockRoot: root('late head') })
    node.attestationData = afterBlock

    view.onHead({ slot: SLOT, block: root('late head') })
    await settle()

    assert.ok(view.supports(afterBlock))
    assert.ok(view.supports(beforeBlock))
  })

  it('backs off from a failing beacon node, however many pools ask, and succeeds once it has recovered', async () => {
    const { view, node, advanceTo } = await setUp()
    const wantsFreshDataByPool = [true, false, true, false, true]
    node.isFailing = true

    for (let ms = 0; ms < 7_000; ms += 50) {
      await advanceTo(ms)
      for (const wantsFresh of wantsFreshDataByPool)
        await assert.rejects(view.getAttestationData(SLOT, { shouldRefresh: wantsFresh }))
    }

    assert.ok(node.dataRequests <= 5, `${node.dataRequests} requests`)

    node.isFailing = false
    await advanceTo(8_000)
    assert.deepEqual(await view.getAttestationData(SLOT), node.attestationData)
  })
})

// A member signs attestation data that another member has proposed only if its own view supports that data.
describe('BeaconView.supports', () => {
  /** Also returns the attestation data that the view has fetched from its own beacon node. */
  async function setUpWithOwnData({ now = SLOT, msIntoSlot = DUE_MS } = {}) {
    const context = await setUp({ now, msIntoSlot })
    return { ...context, own: await context.view.getAttestationData(now) }
  }

  for (const { head, headSlot, isSupported } of [
    { head: 'the previous slot’s block', headSlot: 99, isSupported: true },
    { head: 'a block of the previous epoch', headSlot: 95, isSupported: false },
    { head: 'a block of the next slot', headSlot: 101, isSupported: false },
  ]) {
    it(`${isSupported ? 'accepts' : 'rejects'} data whose head is ${head}`, async () => {
      const { view, own } = await setUpWithOwnData()

      view.onHead({ slot: slot(headSlot), block: root('other head') })

      assert.equal(view.supports({ ...own, beaconBlockRoot: root('other head') }), isSupported)
    })
  }

  it('accepts a head from the previous epoch if it is the target, as when the epoch has no block yet', async () => {
    const { view, own } = await setUpWithOwnData()

    view.onHead({ slot: slot(94), block: own.target.root })

    assert.ok(view.supports({ ...own, beaconBlockRoot: own.target.root }))
  })

  for (const checkpoint of ['source', 'target'] as const) {
    it(`rejects data with another ${checkpoint} than its own`, async () => {
      const { view, own } = await setUpWithOwnData()

      const other = { ...own, [checkpoint]: { ...own[checkpoint], root: root('other') } }

      assert.equal(view.supports(other), false)
    })
  }

  it('rejects data of another slot', async () => {
    const { view, own } = await setUpWithOwnData()

    assert.equal(view.supports({ ...own, slot: slot(99) }), false)
  })

  it('accepts an older head only once attestations are due, so a Byzantine member gains nothing by being first', async () => {
    const { view, own, advanceTo } = await setUpWithOwnData({ msIntoSlot: DUE_MS - 1 })
    view.onHead({ slot: slot(99), block: root('older') })
    const withOlderHead = { ...own, beaconBlockRoot: root('older') }
    assert.equal(view.supports(withOlderHead), false)

    await advanceTo(DUE_MS)

    assert.equal(view.supports(withOlderHead), true)
  })

  // From Gloas on, an attestation's index is 1 if the payload of its head is present.
  for (const { fork, index, head, isSupported } of [
    { fork: 'Fulu', index: 0, head: 'the previous slot', isSupported: true },
    { fork: 'Fulu', index: 1, head: 'the previous slot', isSupported: false },
    { fork: 'Fulu', index: 1, head: 'the same slot', isSupported: false },
    { fork: 'Gloas', index: 0, head: 'the previous slot', isSupported: true },
    { fork: 'Gloas', index: 1, head: 'the previous slot', isSupported: true },
    { fork: 'Gloas', index: 1, head: 'the same slot', isSupported: false },
  ] as const) {
    it(`${isSupported ? 'accepts' : 'rejects'} index ${index} in ${fork} for a head of ${head}`, async () => {
      const now = fork === 'Gloas' ? FIRST_GLOAS_SLOT : SLOT
      const { view, own } = await setUpWithOwnData({ now })

      view.onHead({ slot: slot(now - 1), block: root('the previous slot') })
      view.onHead({ slot: now, block: root('the same slot') })

      assert.equal(view.supports({ ...own, index, beaconBlockRoot: root(head) }), isSupported)
    })
  }
})

describe('BeaconView.hasBlock for a block that no head event has announced', () => {
  const BLOCK = root('block')

  it('looks it up with one request, however often it is asked meanwhile', async () => {
    const { view, node } = await setUp()
    node.slotsOfBlocks.set(BLOCK, slot(98))

    assert.equal(view.hasBlock(BLOCK), false)
    assert.equal(view.hasBlock(BLOCK), false)
    await settle()

    assert.equal(node.headerRequests, 1)
  })

  it('returns true and notifies its listeners once the beacon node has found a recent block', async (t) => {
    const { view, node } = await setUp()
    const listener = t.mock.fn()
    view.onChange(listener)
    node.slotsOfBlocks.set(BLOCK, slot(98))

    view.hasBlock(BLOCK)
    await settle()

    assert.equal(view.hasBlock(BLOCK), true)
    assert.equal(listener.mock.callCount(), 1)
  })

  for (const [reason, blockSlot] of Object.entries({
    'is more than an epoch old': slot(60),
    'does not exist': undefined,
  })) {
    it(`keeps returning false, and notifies no one, if the block ${reason}`, async (t) => {
      const { view, node } = await setUp()
      const listener = t.mock.fn()
      view.onChange(listener)
      if (blockSlot !== undefined) node.slotsOfBlocks.set(BLOCK, blockSlot)

      assert.equal(view.hasBlock(BLOCK), false)
      await settle()

      assert.equal(node.headerRequests, 1)
      assert.equal(view.hasBlock(BLOCK), false)
      assert.equal(listener.mock.callCount(), 0)
    })
  }
})

it('BeaconView.prune forgets the attestation data of earlier slots, and keeps that of the given slot', async () => {
  const { view } = await setUp()
  const own = await view.getAttestationData(SLOT)

  view.prune(SLOT)
  assert.equal(view.supports(own), true)

  view.prune(SLOT + 1)
  assert.equal(view.supports(own), false)
})
