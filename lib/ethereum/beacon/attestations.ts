import type { electra, phase0 } from '@lodestar/types'
import type { Slot } from '#common/ids.ts'
import { toEpoch, toRoot, toSlot } from '#common/parse.ts'
import { type AttestationDataValue, BeaconError, type IncludedCommittee } from '../ports/beacon.ts'
import { bytesToHex, hexToBytes } from '../spec/hex.ts'
import { ssz } from '../ssz.ts'

export function attestationDataToSsz(data: AttestationDataValue): phase0.AttestationData {
  return {
    slot: data.slot,
    index: data.index,
    beaconBlockRoot: hexToBytes(data.beaconBlockRoot),
    source: { epoch: data.source.epoch, root: hexToBytes(data.source.root) },
    target: { epoch: data.target.epoch, root: hexToBytes(data.target.root) },
  }
}

export function attestationDataFromSsz(data: phase0.AttestationData): AttestationDataValue {
  const { index } = data
  if (index !== 0 && index !== 1) throw new BeaconError('MALFORMED', `expected an index of 0 or 1, got ${index}`)
  return {
    slot: toSlot(data.slot),
    index,
    source: { epoch: toEpoch(data.source.epoch), root: toRoot(bytesToHex(data.source.root)) },
    target: { epoch: toEpoch(data.target.epoch), root: toRoot(bytesToHex(data.target.root)) },
    beaconBlockRoot: toRoot(bytesToHex(data.beaconBlockRoot)),
  }
}

/**
 * Splits an attestation by committee. Since EIP-7549 its aggregation bits are those of several committees,
 * concatenated. `getCommitteeSizes` is called only if there is more than one.
 */
export async function splitByCommittee(
  attestation: electra.Attestation,
  getCommitteeSizes: (slot: Slot) => Promise<readonly number[]>,
): Promise<readonly IncludedCommittee[]> {
  const slot = toSlot(attestation.data.slot)
  const root = toRoot(bytesToHex(ssz.phase0.AttestationData.hashTreeRoot(attestation.data)))
  const committees = attestation.committeeBits.getTrueBitIndexes()
  const { aggregationBits: bits } = attestation
  const sizes = committees.length === 1 ? undefined : await getCommitteeSizes(slot)
  const included: IncludedCommittee[] = []
  let offset = 0

  for (const committeeIndex of committees) {
    const size = sizes === undefined ? bits.bitLen : sizes[committeeIndex]
    if (size === undefined)
      throw new BeaconError('MALFORMED', `slot ${slot} has no committee ${committeeIndex}`, { slot, committeeIndex })

    const first = offset
    const length = Math.min(size, bits.bitLen - offset)
    // Test the bits on demand. As arrays of numbers, the attesters of one block would take up to 2 MB.
    const includes = (position: number): boolean => position >= 0 && position < length && bits.get(first + position)
    included.push({ slot, committeeIndex, positions: { includes }, root })
    offset += size
  }

  return included
}
