import type { Epoch, Slot, ValidatorIndex } from '#common/ids.ts'
import type { AttestationDataValue, BeaconNode, HeadEvent } from '#ethereum/ports/beacon.ts'
import type { Peers } from '#operator/ports/peers.ts'
import { NEVER_SELECTED } from '#test/support/duty-messages.ts'
import { POOLS } from '../spec.ts'
import {
  Cluster,
  createHeader,
  DEPENDENT_ROOT,
  DUE_MS,
  decodeRootNumber,
  FIRST_SLOT,
  getBlockRoot,
  type Scenario,
  SLOT_MS,
} from './cluster.ts'

/** The part of slots without a block, and of those whose block comes around the time to attest. */
const EMPTY = 0.01
const LATE = 0.1
/** Milliseconds from a block's publication until it is the head of a member's beacon node. */
const IMPORT_MS = { min: 200, max: 900 }
const COMMITTEE = { committeeIndex: 0, committeeLength: 480, committeesAtSlot: 64, validatorCommitteeIndex: 0 }

export type AttestationScenario = Scenario & {
  /** The part of blocks that come around the time to attest, and so split the cluster. */
  readonly late?: number
}

/**
 * Has a cluster attest in each slot. Returns the milliseconds into each slot at which a beacon node
 * first had the attestation. Infinity if none had it within the slot.
 */
export async function attest(setting: AttestationScenario): Promise<readonly number[]> {
  const { slots, fork, late = LATE } = setting
  const cluster = new Cluster(setting)
  const { scheduler, random, internet } = cluster
  const times = Array.from({ length: slots }, () => Number.POSITIVE_INFINITY)
  const empty = new Set<number>()
  const importers: ((slot: Slot) => void)[] = []
  const upTo = (slot: number): number => (empty.has(slot) ? upTo(slot - 1) : slot)

  function createBeacon(self: number): Partial<BeaconNode> {
    let head = FIRST_SLOT - 1
    let onHead: (event: HeadEvent) => void = () => {}
    importers.push((slot) => {
      head = slot
      onHead({
        slot,
        block: getBlockRoot(slot),
        previousDutyDependentRoot: DEPENDENT_ROOT,
        currentDutyDependentRoot: DEPENDENT_ROOT,
      })
    })

    const checkpoint = (epoch: number) => ({
      epoch: epoch as Epoch,
      root: getBlockRoot(Math.min(head, upTo(epoch * POOLS))),
    })

    const getData = (slot: Slot): AttestationDataValue => {
      const epoch = Math.floor(slot / POOLS)
      const index = fork === 'gloas' && head < slot ? 1 : 0
      return {
        slot,
        index,
        beaconBlockRoot: getBlockRoot(head),
        source: checkpoint(epoch - 1),
        target: checkpoint(epoch),
      }
    }

    const headerAt = (slot: number) => (slot > head || empty.has(slot) ? undefined : createHeader(slot))
    return {
      getAttesterDuties: async (epoch) => ({
        dependentRoot: DEPENDENT_ROOT,
        duties: cluster
          .listDutySlots(epoch)
          .map((slot) => ({ validatorIndex: (slot % POOLS) as ValidatorIndex, slot, ...COMMITTEE })),
      }),
      aggregates: NEVER_SELECTED,
      getAttestationData(slot) {
        const data = getData(slot)
        return cluster.respond(() => data)
      },
      publishAttestation: ({ data: { slot } }) =>
        cluster.respond(() => {
          if (internet.isDown(self) || slot !== cluster.slot) return
          times[slot - FIRST_SLOT] = Math.min(times[slot - FIRST_SLOT] ?? 0, Math.round(scheduler.now - slot * SLOT_MS))
        }),
      getHeader: (id) =>
        cluster.respond(() => headerAt(id === 'head' ? head : id.startsWith('0x') ? decodeRootNumber(id) : Number(id))),
      async getFinality() {
        const epoch = Math.floor(head / POOLS)
        const justified = checkpoint(epoch - 1)
        const previousJustified = checkpoint(Math.max(0, epoch - 2))
        return { justified, previousJustified, finalized: previousJustified, isOptimistic: false }
      },
      follow(handlers) {
        onHead = handlers.onHead
      },
    }
  }

  function onSlot(slot: Slot): readonly number[] {
    const due = DUE_MS[fork].attestation
    const publishedMs = random.chance(late)
      ? random.int(due - IMPORT_MS.max, due)
      : random.int(due / 5, due - IMPORT_MS.max)
    if (random.chance(EMPTY)) empty.add(slot)

    for (const importBlock of empty.has(slot) ? [] : importers) {
      scheduler.at(slot * SLOT_MS + publishedMs + random.int(IMPORT_MS.min, IMPORT_MS.max), () => importBlock(slot))
    }

    return []
  }

  // Byzantine members stay silent, because their votes would make up for those that they delay.
  const wrapNetwork = (line: Peers): Peers =>
    setting.links.slowRelays?.members.includes(line.self) ? { ...line, send() {} } : line

  await cluster.run({ createBeacon, onSlot, wrapNetwork })
  return times
}
