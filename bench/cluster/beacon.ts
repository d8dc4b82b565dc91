import { createBeaconConfig, defaultChainConfig } from '@lodestar/config'
import type { Epoch, Root, Slot, ValidatorIndex } from '../../client/ids.ts'
import { createSigningRoots } from '../../ethereum/beacon/signing-roots.ts'
import { hexToBytes, toRoot } from '../../ethereum/core/parse.ts'
import type { AttesterDuty, BeaconNode, ChainSpec } from '../../ethereum/core/ports/beacon.ts'
import type { AttestationSample } from './protocol.ts'
import { POOLS } from './spec.ts'

/** Milliseconds into the slot at which its block comes. */
const BLOCK_MS = 20

/** Returns a root that names its kind and a number, so that both can be read from it. */
export const rootOf = (kind: number, value: number): Root =>
  toRoot(`0x${kind.toString(16).padStart(2, '0')}${value.toString(16).padStart(62, '0')}`)

/** Returns the signing roots of the shipped code. */
export function benchSigningRoots(spec: ChainSpec): BeaconNode['signingRoots'] {
  const config = createBeaconConfig(defaultChainConfig, hexToBytes(spec.genesisValidatorsRoot))
  return createSigningRoots(spec, () => config)
}

/**
 * Returns a beacon node in the member's own process. It answers at once, with the same in every
 * member, and notes the times.
 */
export function benchBeacon(spec: ChainSpec) {
  const attestations: AttestationSample[] = []
  const readyAt = new Map<Slot, number>()
  const signingRoots = benchSigningRoots(spec)

  const dutyOf = (epoch: Epoch, validatorIndex: ValidatorIndex): AttesterDuty => ({
    validatorIndex,
    slot: (epoch * POOLS + validatorIndex) as Slot,
    committeeIndex: 0,
    committeeLength: 128,
    committeesAtSlot: 1,
    validatorCommitteeIndex: validatorIndex,
  })

  const answers: Partial<BeaconNode> = {
    spec,
    hasSeparatePayloads: () => false,
    signingRoots,
    attesterDuties: async (epoch, indices) => ({ dependentRoot: rootOf(1, 0), duties: indices.map((index) => dutyOf(epoch, index)) }),
    proposerDuties: async () => ({ dependentRoot: rootOf(1, 0), duties: [] }),
    syncPeriod: async (epoch) => ({ from: epoch, until: epoch, duties: [] }),
    aggregates: { selectionRoot: ({ slot }) => rootOf(7, slot), isSelected: () => false } as Partial<
      BeaconNode['aggregates']
    > as BeaconNode['aggregates'],
    prepareProposers: async () => {},
    gasLimit: async () => 60_000_000n,
    subscribeToCommittees: async () => {},
    // Each block follows the last slot's and includes its attestation.
    header: async (id) => {
      const now = Math.floor((Date.now() - spec.genesisTimeMs - BLOCK_MS) / spec.slotDurationMs)
      const slot = (id === 'head' ? now : Number(BigInt(`0x${id.slice(4)}`))) as Slot
      const [parentRoot, stateRoot, bodyRoot] = [rootOf(2, slot - 1), rootOf(4, slot), rootOf(5, slot)]
      return { root: rootOf(2, slot), slot, proposerIndex: 0 as ValidatorIndex, parentRoot, stateRoot, bodyRoot }
    },
    includedAttesters: async (root) => {
      const slot = (Number(BigInt(`0x${root.slice(4)}`)) - 1) as Slot
      return [{ slot, committeeIndex: 0, positions: [slot % POOLS], root: rootOf(6, slot) }]
    },
    attestationData: async (slot) => {
      const epoch = Math.floor(slot / POOLS) as Epoch
      const source = (epoch - 1) as Epoch
      if (!readyAt.has(slot)) readyAt.set(slot, performance.now())
      return {
        slot,
        index: 0,
        beaconBlockRoot: rootOf(2, slot),
        source: { epoch: source, root: rootOf(3, source) },
        target: { epoch, root: rootOf(3, epoch) },
      }
    },
    publishAttestation: async ({ data, signature }) => {
      const latencyMs = performance.now() - (readyAt.get(data.slot) ?? Number.NaN)
      attestations.push({ slot: data.slot, latencyMs, root: signingRoots.attestation(data), signature })
    },
    follow: ({ onHead }, signal) => {
      let timer: NodeJS.Timeout | undefined
      signal.addEventListener('abort', () => clearTimeout(timer), { once: true })
      const next = (): void => {
        const slot = Math.max(0, Math.floor((Date.now() - spec.genesisTimeMs) / spec.slotDurationMs) + 1) as Slot
        timer = setTimeout(
          () => {
            const [previousDutyDependentRoot, currentDutyDependentRoot] = [rootOf(1, 0), rootOf(1, 0)]
            onHead({ slot, block: rootOf(2, slot), previousDutyDependentRoot, currentDutyDependentRoot })
            next()
          },
          spec.genesisTimeMs + slot * spec.slotDurationMs + BLOCK_MS - Date.now(),
        )
      }
      next()
    },
  }
  // Any other call fails, because the function is undefined.
  return { node: answers as BeaconNode, attestations }
}
