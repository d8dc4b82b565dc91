import { reasonOf } from '../../../client/errors.ts'
import type { BlsSignature } from '../../../client/ids.ts'
import type { ProducedBlock } from '../../../ethereum/core/ports/beacon.ts'
import { publishersOf } from '../blobs.ts'
import { DutyError } from '../reasons.ts'
import { pause } from '../time.ts'
import type { DutyKey } from '../types.ts'
import type { StagePorts } from './ports.ts'
import { broadcasting } from './ports.ts'

/** The pause between two looks for what others publish, as a part of a slot. */
export const LOOK = 1 / 48
/** Looks after which the other members publish it too. */
const LOOKS = 3

type Publication<F> = {
  /** Returns the forms in which this node could publish it. One of them is right. */
  readonly forms: () => readonly F[]
  readonly publish: (form: F) => Promise<void>
  /** Returns whether this node's beacon node has it already. */
  readonly isThere: () => Promise<boolean>
  /** Why nobody may have published it in time. */
  readonly missing: string
}

/** Returns whether this node's beacon node has a block. */
export async function hasBlock(
  { beacon }: Pick<StagePorts, 'beacon'>,
  { blockRoot }: ProducedBlock,
  signal: AbortSignal,
): Promise<boolean> {
  return (await beacon.header(blockRoot, signal).catch(() => undefined)) !== undefined
}

/** Returns a block as it can be published: with each member's blobs, unless it has none. */
export function formsOf(
  { blobs }: Pick<StagePorts, 'blobs'>,
  duty: Pick<DutyKey, 'pool' | 'slot'>,
  block: ProducedBlock,
): readonly ProducedBlock[] {
  if (!block.hasBlobs || block.blobs !== undefined) return [block]
  return blobs.of(duty, block.blockRoot).map((held) => ({ ...block, blobs: held }))
}

/**
 * Has a relay publish a builder's block, and waits until the beacon node has it. The relays of some
 * members may not know the block.
 */
export async function publishBlinded(
  ports: Pick<StagePorts, 'beacon' | 'builders' | 'time'>,
  { duty, block, signature }: { readonly duty: DutyKey; readonly block: ProducedBlock; readonly signature: BlsSignature },
  signal: AbortSignal,
): Promise<void> {
  const { beacon, builders, time } = ports
  let refusal: string | undefined
  beacon.publishBlock(block, signature, signal).catch((cause: unknown) => {
    refusal = reasonOf(cause)
  })
  const missing = (): DutyError => {
    builders.failed(duty.slot)
    return new DutyError('NO_PAYLOAD', refusal)
  }
  while (!(await hasBlock(ports, block, signal))) await pause(time.clock, time.slotMs * LOOK, signal, missing)
}

/**
 * Publishes what all members have. The leaders of the first f + 1 rounds do it at once. The others
 * do it only if it does not come (docs/decisions/0031-blocks-in-time.md).
 */
export async function publishStaggered<F>(
  { time }: Pick<StagePorts, 'time'>,
  duty: Pick<DutyKey, 'pool' | 'slot'>,
  { forms, publish, isThere, missing }: Publication<F>,
  signal: AbortSignal,
): Promise<void> {
  const isFirst = publishersOf(duty).has(duty.pool.self)

  async function publishOne(all: readonly F[]): Promise<void> {
    let refusal: unknown
    for (const form of all) {
      try {
        return await publish(form)
      } catch (cause) {
        refusal = cause
      }
    }
    // Several members publish the same. A beacon node that has it already may refuse it.
    if (!(await isThere())) throw refusal
  }

  for (let looks = 0; ; looks++) {
    const all = forms()
    if (all.length > 0 && (isFirst || looks >= LOOKS)) return broadcasting(() => publishOne(all), time, signal)
    if (await isThere()) return
    await pause(time.clock, time.slotMs * LOOK, signal, () => new DutyError('BROADCAST_REFUSED', missing))
  }
}
