import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { ssz } from '@lodestar/types'
import type { Epoch } from '#common/ids.ts'
import type { AttestationDataValue } from '#ethereum/ports/beacon.ts'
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

describe('createAttestationStages', () => {
  it('encodes attestation data as SSZ', () => {
    const data = attestationData(2 ** 33)
    const bytes = (hex: string): Uint8Array => Buffer.from(hex.slice(2), 'hex')
    const expected = ssz.phase0.AttestationData.serialize({
      slot: data.slot,
      index: 0,
      beaconBlockRoot: bytes(data.beaconBlockRoot),
      source: { epoch: data.source.epoch, root: bytes(data.source.root) },
      target: { epoch: data.target.epoch, root: bytes(data.target.root) },
    })
    assert.deepEqual(encodeAttestationData(data), new Uint8Array(expected))
    for (const one of [data, { ...data, index: 1 } as const])
      assert.deepEqual(decodeAttestationData(encodeAttestationData(one)), one)
  })

  it('rejects bytes that are not attestation data', () => {
    const good = encodeAttestationData(attestationData())
    assert.equal(decodeAttestationData(good.subarray(1)), undefined)
    assert.equal(decodeAttestationData(Uint8Array.from([...good, 0])), undefined)

    const index = Uint8Array.from(good)
    index[8] = 2
    assert.equal(decodeAttestationData(index), undefined)

    const huge = Uint8Array.from(good)
    huge.fill(0xff, 0, 8)
    assert.equal(decodeAttestationData(huge), undefined)
  })

  it('accepts data that the local beacon node supports, or that is justified by a quorum of prepares', async () => {
    const own = attestationData()
    const { isValid } = await captureRequest({ own })
    assert.ok(isValid(encodeAttestationData(own), false))

    const other = encodeAttestationData({ ...own, beaconBlockRoot: root('another head') })
    assert.ok(!isValid(other, false))
    assert.ok(isValid(other, true))
  })

  it('rejects another slot, a wrong target epoch or a source after the target, even if justified', async () => {
    const own = attestationData()
    const { isValid } = await captureRequest({ own })
    const wrong: AttestationDataValue[] = [
      attestationData(101),
      { ...own, target: { ...own.target, epoch: (own.target.epoch + 1) as Epoch } },
      { ...own, source: { ...own.source, epoch: (own.target.epoch + 1) as Epoch } },
      { ...own, slot: slot(0) },
    ]
    for (const data of wrong) assert.ok(!isValid(encodeAttestationData(data), true), JSON.stringify(data))
  })
})
