import assert from 'node:assert/strict'
import { it } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import type { AttestationData, BeaconApi } from '#devnet/scenario/watch/beacon-api.ts'
import { DutyWatch } from '#devnet/scenario/watch/duty-watch.ts'

const SLOTS_PER_EPOCH = 4
const HEAD = 7
const PROPOSER = 3
/** Each block builds on the payload of the one before. */
const PAYLOADS = { payloadHash: '0x01', parentPayloadHash: '0x01' }

it('DutyWatch reads every block if two catchUp calls overlap and one of them fails', async () => {
  let failures = 1
  const beacon: Partial<BeaconApi> = {
    committees: async () => [],
    syncCommittee: async () => [],
    proposers: async (epoch) =>
      Array.from({ length: SLOTS_PER_EPOCH }, (_, at) => ({ slot: epoch * SLOTS_PER_EPOCH + at, index: PROPOSER })),
    block: async (id) => {
      const slot = Number(id)
      await turn()
      if (slot === 5 && failures-- > 0) throw new Error('no answer')
      return { slot, proposerIndex: PROPOSER, ...PAYLOADS, attestations: [], syncBits: '0x' }
    },
  }
  const watch = new DutyWatch(beacon as BeaconApi, { slotsPerEpoch: SLOTS_PER_EPOCH })
  watch.watch(PROPOSER, 1)

  const readings = await Promise.allSettled([watch.catchUp(HEAD), watch.catchUp(HEAD)])
  assert.deepEqual(
    readings.map(({ status }) => status),
    ['rejected', 'fulfilled'],
  )
  assert.deepEqual(watch.counts(HEAD).proposals, { due: 3, included: 3 })
})

it('DutyWatch excludes only the duties that were missed in an excused slot', async () => {
  const empty = [5, 6]
  const beacon: Partial<BeaconApi> = {
    committees: async (epoch) =>
      Array.from({ length: SLOTS_PER_EPOCH }, (_, at) => ({
        slot: epoch * SLOTS_PER_EPOCH + at,
        index: 0,
        validators: [PROPOSER],
      })),
    syncCommittee: async () => [],
    proposers: async (epoch) =>
      Array.from({ length: SLOTS_PER_EPOCH }, (_, at) => ({ slot: epoch * SLOTS_PER_EPOCH + at, index: PROPOSER })),
    block: async (id) => {
      const slot = Number(id)
      if (empty.includes(slot)) return undefined

      const attestations = [
        { slot: slot - 1, aggregationBits: '0x03', committeeBits: '0x01', data: {} as AttestationData },
      ]
      return { slot, proposerIndex: PROPOSER, ...PAYLOADS, attestations, syncBits: '0x' }
    },
  }
  const watch = new DutyWatch(beacon as BeaconApi, { slotsPerEpoch: SLOTS_PER_EPOCH })
  watch.watch(PROPOSER, 1)
  await watch.catchUp(HEAD)
  // No block follows slots 4 and 5, so their attestations are not included.
  assert.deepEqual(watch.counts(HEAD).attestations, { due: 2, included: 0 })

  const { missed } = watch.counts(HEAD, (slot) => slot === 5)
  assert.deepEqual(missed, [
    { type: 'attestation', slot: 4, validator: PROPOSER },
    { type: 'proposal', slot: 6, validator: PROPOSER },
  ])
  assert.deepEqual(watch.counts(HEAD, (slot) => slot === 5).attestations, { due: 1, included: 0 })
  assert.deepEqual(watch.counts(HEAD, (slot) => slot === 4).proposals, { due: 3, included: 1 })
  assert.deepEqual(watch.counts(HEAD, (slot) => slot === 5).proposals, { due: 2, included: 1 })
  assert.deepEqual(watch.counts(HEAD, (slot) => slot === 4, { excludeIncluded: true }).proposals, {
    due: 2,
    included: 0,
  })
})

it('DutyWatch counts a sync message as due only if the next slot has a block', async () => {
  const beacon: Partial<BeaconApi> = {
    committees: async () => [],
    proposers: async () => [],
    // Another validator, and ours in two positions.
    syncCommittee: async () => [PROPOSER + 1, PROPOSER, PROPOSER],
    block: async (id) => {
      const slot = Number(id)
      if (slot === 5) return undefined
      return { slot, proposerIndex: 0, ...PAYLOADS, attestations: [], syncBits: slot === 6 ? '0x01' : '0x07' }
    },
  }
  const watch = new DutyWatch(beacon as BeaconApi, { slotsPerEpoch: SLOTS_PER_EPOCH })
  watch.watch(PROPOSER, 0)
  await watch.catchUp(2)
  await watch.catchUp(HEAD)
  // Blocks 1, 2, 3, 4, 6 and 7. Block 0 has no slot before.
  assert.deepEqual(watch.counts(HEAD).syncMessages, { due: 6, included: 5 })
  assert.deepEqual(watch.counts(HEAD, (slot) => slot === 5).syncMessages, { due: 5, included: 5 })
})

it('DutyWatch lists a sync message that block 6 lacks as missed in slot 5', async () => {
  const beacon: Partial<BeaconApi> = {
    committees: async () => [],
    proposers: async () => [],
    syncCommittee: async () => [PROPOSER],
    block: async (id) => {
      const slot = Number(id)
      return { slot, proposerIndex: 0, ...PAYLOADS, attestations: [], syncBits: slot === 6 ? '0x00' : '0x01' }
    },
  }
  const watch = new DutyWatch(beacon as BeaconApi, { slotsPerEpoch: SLOTS_PER_EPOCH })
  watch.watch(PROPOSER, 1)

  await watch.catchUp(HEAD)

  assert.deepEqual(watch.counts(HEAD).missed, [{ type: 'sync-message', slot: 5, validator: PROPOSER }])
})

it('DutyWatch reads no block before firstSlot', async () => {
  const read: string[] = []
  const beacon: Partial<BeaconApi> = {
    committees: async () => [],
    proposers: async () => [],
    syncCommittee: async () => [],
    block: async (id) => {
      read.push(id)
      return undefined
    },
  }
  await new DutyWatch(beacon as BeaconApi, { slotsPerEpoch: SLOTS_PER_EPOCH, firstSlot: 5 }).catchUp(HEAD)
  assert.deepEqual(read, ['5', '6', '7'])
})

it('DutyWatch counts a proposal as missed if the next block does not build on its payload', async () => {
  const beacon: Partial<BeaconApi> = {
    committees: async () => [],
    syncCommittee: async () => [],
    proposers: async () => [4, 5, 6].map((slot) => ({ slot, index: PROPOSER })),
    block: async (id) => {
      const slot = Number(id)
      const parentPayloadHash = `0x${slot === 6 ? 4 : slot - 1}`
      return {
        slot,
        proposerIndex: PROPOSER,
        payloadHash: `0x${slot}`,
        parentPayloadHash,
        attestations: [],
        syncBits: '0x',
      }
    },
  }
  const watch = new DutyWatch(beacon as BeaconApi, { slotsPerEpoch: SLOTS_PER_EPOCH })
  watch.watch(PROPOSER, 1)
  await watch.catchUp(HEAD)
  assert.deepEqual(watch.counts(HEAD).missed, [{ type: 'proposal', slot: 5, validator: PROPOSER }])
})
