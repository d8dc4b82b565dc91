import type { MemberIndex, Root, Slot } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { logBug, logFailure } from '#ethereum/background.ts'
import type { BeaconNode, Checkpoint } from '#ethereum/ports/beacon.ts'
import { isCanonical } from '#ethereum/spec/canonical.ts'
import { computeValueRoot } from '../protocol/qbft/session.ts'
import type { QbftMessage } from '../protocol/qbft/types.ts'
import type { BeaconView } from './beacon-view.ts'
import type { DutyMetrics } from './metrics.ts'
import { DutyError } from './reasons.ts'
import { type SlotClock, sleepOrThrow } from './time.ts'
import type { AttestationDuty } from './types.ts'

/** Slots after which attestations are compared. By then a late block has reached every node or was orphaned. */
const SETTLED_SLOTS = 2

type Ports = {
  readonly beacon: Pick<BeaconNode, 'getHeader'>
  readonly view: Pick<BeaconView, 'hasTarget'>
  readonly time: SlotClock
  readonly metrics: Pick<DutyMetrics, 'chainSplit'>
  readonly log: Log
}

/** Watches what the members prepare for one attestation. */
export type SplitWatch = {
  readonly onMessage: (from: MemberIndex, message: QbftMessage) => void
  /** Ends the watch after one more check. Returns the split that it has found so far. */
  readonly end: () => DutyError | undefined
}

/**
 * Detects chain splits for logs and metrics. It does not affect signing: QBFT is what keeps an attestation off a
 * minority chain (docs/decisions/0042-chain-splits.md).
 */
export class ChainSplits {
  readonly #ports: Ports
  #lastReportedEpoch = -1

  constructor(ports: Ports) {
    this.#ports = ports
  }

  /** Counts and logs a split, once in an epoch. Returns it as the reason of a missed duty. */
  report(slot: Slot, detail: string): DutyError {
    const { time, metrics, log } = this.#ports

    if (time.getEpoch(slot) > this.#lastReportedEpoch) {
      this.#lastReportedEpoch = time.getEpoch(slot)
      log.warn('chain split', {
        slot,
        detail,
        help: 'Do not switch clients in a hurry. See "The chain has split" in docs/runbooks.md.',
      })
      metrics.chainSplit(this.#lastReportedEpoch)
    }

    return new DutyError('CHAIN_SPLIT', detail)
  }

  /**
   * Watches whether so many members attest on other chains that the rest cannot form a quorum. That takes more than
   * `maxFaulty` members, so Byzantine members alone cannot cause a false alarm. `getTarget` decodes the target
   * checkpoint of a QBFT value.
   */
  watch(
    { pool, slot }: AttestationDuty,
    getTarget: (value: Uint8Array) => Checkpoint | undefined,
    signal: AbortSignal,
  ): SplitWatch {
    const { time, log, view } = this.#ports
    /** The value root in each member's latest QBFT prepare message. */
    const prepared = new Map<MemberIndex, Root>()
    /** The latest full value that each member has attached to a prepare message. */
    const proposed = new Map<MemberIndex, Uint8Array>()
    const maxFaulty = pool.members.length - pool.quorum
    let isOver = false
    let found = undefined as DutyError | undefined

    const check = async (): Promise<void> => {
      const foreignTargets = [...proposed.values()].flatMap((value) => {
        const target = getTarget(value)
        return target === undefined || view.hasTarget(slot, target)
          ? []
          : [[computeValueRoot(value), target.root] as const]
      })
      const targets = new Map(foreignTargets)
      const attestations = [...prepared.values()].flatMap((root) => targets.get(root) ?? [])
      const count = attestations.length > maxFaulty ? await this.#countNonCanonical(slot, attestations, signal) : 0
      if (count > maxFaulty)
        found = this.report(slot, `${count} of ${pool.members.length} members are on a different chain from this node`)
    }

    const pollUntilOver = async (): Promise<void> => {
      do {
        await sleepOrThrow(time.clock, SETTLED_SLOTS * time.slotMs, signal, () => new DutyError('LATE'))
        // A beacon node that does not answer has its own alert.
        await check().catch(logBug(log, 'looking for a chain split'))
      } while (!isOver && found === undefined)
    }

    pollUntilOver().catch(logFailure(log, 'looking for a chain split', signal))
    return {
      onMessage(from, message) {
        if (message.kind !== 'statement' || message.signed.type !== 'prepare') return
        prepared.set(from, message.signed.value)
        if (message.value !== undefined) proposed.set(from, message.value)
      },
      end() {
        isOver = true
        return found
      },
    }
  }

  /** Returns how many of these targets are not on the beacon node's chain. */
  async #countNonCanonical(slot: Slot, targets: readonly Root[], signal: AbortSignal): Promise<number> {
    const { beacon, time } = this.#ports
    const head = await beacon.getHeader('head', signal)
    // Without a block of this epoch, the beacon node may only be behind.
    if (head === undefined || time.getEpoch(head.slot) < time.getEpoch(slot)) return 0

    const nonCanonical = new Set<Root>()
    for (const target of new Set(targets)) if (!(await isCanonical(beacon, target, signal))) nonCanonical.add(target)
    return targets.filter((target) => nonCanonical.has(target)).length
  }
}
