import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { ssz } from '@lodestar/types'
import type { Epoch } from '#common/ids.ts'
import type { AttestationDataValue } from '#ethereum/ports/beacon.ts'
import { hexToBytes } from '#ethereum/spec/hex.ts'
import type { ConsensusRequest } from '#operator/duties/consensus.ts'
import {
  createAttestationStages,
  decodeAttestationData,
  encodeAttestationData,
} from '#operator/duties/stages/attestation.ts'
import type { StagePorts } from '#operator/duties/stages/ports.ts'
import { SlotClock } from '#operator/duties/time.ts'
import { forkAt } from '#test/support/duty-messages.ts'
import { partialMock } from '#test/support/mock.ts'
import { attestationData, attestationDuty, root, slot, TestClock, testPool } from '#test/support/operator/duties.ts'

/** Returns the request that the stage passes to `Consensus`, with a view that supports `own`. */
async function captureRequest({ own }: { readonly own: AttestationDataValue }): Promise<ConsensusRequest> {
  let lastRequest: ConsensusRequest | undefined
  const time = new SlotClock(new TestClock(), { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: 32 })
  const ports = partialMock<StagePorts>({
    time,
    view: {
      supports: (data: AttestationDataValue) => JSON.stringify(data) === JSON.stringify(own),
      onChange: () => () => {},
    },
    beacon: { spec: { slotsPerEpoch: 32 }, getForkAt: forkAt },
    splits: { watch: () => ({ onMessage: () => {}, end: () => undefined }) },
    consensus: {
      agree: async (request: ConsensusRequest) => {
        lastRequest = request
        return { round: 1, root: root('value'), value: encodeAttestationData(own), proof: [] }
      },
    },
  })
  await createAttestationStages(ports).agree(
    attestationDuty(testPool().pool),
    async () => own,
    new AbortController().signal,
  )
  if (lastRequest === undefined) throw new Error('no consensus was requested')
  return lastRequest
}

it('encodeAttestationData returns the same SSZ bytes as Lodestar, also for a slot above 32 bits', () => {
  const data = attestationData(2 ** 33)
  const expected = ssz.phase0.AttestationData.serialize({
    slot: data.slot,
    index: data.index,
    beaconBlockRoot: hexToBytes(data.beaconBlockRoot),
    source: { epoch: data.source.epoch, root: hexToBytes(data.source.root) },
    target: { epoch: data.target.epoch, root: hexToBytes(data.target.root) },
  })

  assert.deepEqual(encodeAttestationData(data), new Uint8Array(expected))
})

describe('decodeAttestationData', () => {
  for (const index of [0, 1] as const) {
    it(`returns the data that was encoded, with index ${index}`, () => {
      const data = attestationData(2 ** 33, { index })

      assert.deepEqual(decodeAttestationData(encodeAttestationData(data)), data)
    })
  }

  // The encoding begins with the slot and the index, as little-endian numbers of 8 bytes each.
  const valid = encodeAttestationData(attestationData())

  for (const [flaw, bytes] of Object.entries({
    'is one byte too short': valid.subarray(1),
    'is one byte too long': Uint8Array.from([...valid, 0]),
    'has the index 2': valid.with(8, 2),
    'has a slot above the safe integers': Uint8Array.from(valid).fill(0xff, 0, 8),
  })) {
    it(`returns undefined for an encoding that ${flaw}`, () => {
      assert.equal(decodeAttestationData(bytes), undefined)
    })
  }
})

// A value is justified if a quorum has already prepared it, so honest members have checked it.
describe('the check of attestation data that another member proposes for slot 100', () => {
  const own = attestationData(100)
  const withOtherHead = { ...own, beaconBlockRoot: root('another head') }
  const epochAfterTarget = (own.target.epoch + 1) as Epoch

  async function isAccepted(proposed: AttestationDataValue, { isJustified }: { readonly isJustified: boolean }) {
    const { isValid } = await captureRequest({ own })
    return isValid(encodeAttestationData(proposed), isJustified)
  }

  it('accepts data that the local beacon node supports', async () => {
    assert.equal(await isAccepted(own, { isJustified: false }), true)
  })

  it('rejects a head that the local beacon node does not support', async () => {
    assert.equal(await isAccepted(withOtherHead, { isJustified: false }), false)
  })

  it('accepts an unsupported head if a quorum has already prepared it', async () => {
    assert.equal(await isAccepted(withOtherHead, { isJustified: true }), true)
  })

  for (const [flaw, proposed] of Object.entries({
    'the next slot': attestationData(101),
    'slot 0': { ...own, slot: slot(0) },
    'a target in another epoch than its slot': { ...own, target: { ...own.target, epoch: epochAfterTarget } },
    'a source after its target': { ...own, source: { ...own.source, epoch: epochAfterTarget } },
  })) {
    it(`rejects data with ${flaw}, even if a quorum has already prepared it`, async () => {
      assert.equal(await isAccepted(proposed, { isJustified: true }), false)
    })
  }
})
