import { aggregateSignatures, Signature } from '@chainsafe/blst'
import { BitArray } from '@chainsafe/ssz'
import { MAX_PAYLOAD_ATTESTATIONS, PTC_SIZE } from '@lodestar/params'
import {
  type CachedBeaconStateElectra,
  createIndexedSignatureSetFromComponents,
  getPayloadAttestationDataSigningRoot,
} from '@lodestar/state-transition'
import { type gloas, ssz } from '@lodestar/types'
import { byteArrayEquals, toRootHex } from '@lodestar/utils'
import type { BeaconChain } from '../chain.ts'
import { InvalidOperationError } from '../errors.ts'
import { areValid } from '../signatures.ts'
import type { StoredBlock } from '../store.ts'

const KEEP_SLOTS = 2

const invalid = (reason: string): InvalidOperationError => new InvalidOperationError(reason)

/** The messages of a slot's payload committee that wait for the next block (EIP-7732). */
export class PayloadAttestationPool {
  readonly #slots = new Map<number, Map<number, gloas.PayloadAttestationMessage>>()

  /**
   * Adds a verified attestation, or one of this chain. The first attestation of a validator counts.
   */
  add(message: gloas.PayloadAttestationMessage): void {
    const { validatorIndex, data } = message
    const messages = this.#slots.get(data.slot) ?? new Map<number, gloas.PayloadAttestationMessage>()
    this.#slots.set(data.slot, messages)

    const known = messages.get(validatorIndex)

    if (known === undefined) messages.set(validatorIndex, message)
    else if (!ssz.gloas.PayloadAttestationData.equals(known.data, data)) {
      throw invalid(`Validator ${validatorIndex} has attested otherwise on the payload of slot ${data.slot}`)
    }
  }

  /** Returns the payload attestations for a child of this block, aggregated by their data. */
  pack(state: CachedBeaconStateElectra, { slot, root }: StoredBlock): gloas.PayloadAttestation[] {
    const messages = this.#slots.get(slot)
    if (messages === undefined || slot + 1 !== state.slot) return []

    const committee = [...state.epochCtx.getPayloadTimelinessCommittee(slot)]
    const byData = Map.groupBy(messages.values(), ({ data }) =>
      toRootHex(ssz.gloas.PayloadAttestationData.hashTreeRoot(data)),
    )
    const attestations = [...byData.values()].flatMap((group) => {
      const [first] = group
      if (first === undefined || !byteArrayEquals(first.data.beaconBlockRoot, root)) return []

      // A validator may have several positions in the committee. Its signature counts for each.
      const signatures = committee.map(
        (index) => group.find(({ validatorIndex }) => validatorIndex === index)?.signature,
      )
      const aggregationBits = BitArray.fromBitLen(PTC_SIZE)
      for (const [position, signature] of signatures.entries())
        if (signature !== undefined) aggregationBits.set(position, true)

      const all = signatures
        .filter((signature) => signature !== undefined)
        .map((signature) => Signature.fromBytes(signature))
      return [{ aggregationBits, data: first.data, signature: aggregateSignatures(all).toBytes() }]
    })
    return attestations.slice(0, MAX_PAYLOAD_ATTESTATIONS)
  }

  prune(currentSlot: number): void {
    for (const slot of this.#slots.keys()) if (slot + KEEP_SLOTS < currentSlot) this.#slots.delete(slot)
  }
}

/**
 * Verifies a payload attestation, as gossip does (gloas/p2p-interface.md).
 * @throws InvalidOperationError
 */
export function verifyPayloadAttestation(
  chain: BeaconChain,
  { validatorIndex, data, signature }: gloas.PayloadAttestationMessage,
): void {
  const now = chain.clock.slot
  if (data.slot !== now) throw invalid(`The payload attestation is for slot ${data.slot}, but it is slot ${now} now`)

  const block = chain.store.bySlot(data.slot)

  if (block === undefined || !byteArrayEquals(block.root, data.beaconBlockRoot)) {
    throw invalid(
      `The attestation is for block ${toRootHex(data.beaconBlockRoot)}, and slot ${now} has ${block?.rootHex ?? 'none'}`,
    )
  }

  const state = chain.states.after(block)

  if (!state.epochCtx.getPayloadTimelinessCommittee(data.slot).includes(validatorIndex)) {
    throw invalid(`Validator ${validatorIndex} is not in the payload committee of slot ${data.slot}`)
  }

  const root = getPayloadAttestationDataSigningRoot(chain.config, data)

  if (!areValid(state, [createIndexedSignatureSetFromComponents(validatorIndex, root, signature)])) {
    throw invalid(`The signature of validator ${validatorIndex} is not valid`)
  }
}
