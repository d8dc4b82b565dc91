import { reasonOf } from '../../../client/errors.ts'
import type { PartialSignature, Root, Slot } from '../../../client/ids.ts'
import type { BeaconNode } from '../../../ethereum/core/ports/beacon.ts'
import { BeaconError } from '../../../ethereum/core/ports/beacon.ts'
import type { ShareSigner } from '../../core/ports/signer.ts'
import type { Auctions } from '../auction.ts'
import type { BeaconView } from '../beacon-view.ts'
import type { Builders } from '../builders.ts'
import type { ChainSplits } from '../chain-split.ts'
import type { Consensus } from '../consensus.ts'
import type { Partials } from '../partials.ts'
import { DutyError } from '../reasons.ts'
import type { SlotClock } from '../time.ts'
import { pause } from '../time.ts'
import type { DutyKey, Signed } from '../types.ts'

/** What the stages work with. */
export type StagePorts = {
  readonly beacon: BeaconNode
  readonly signer: ShareSigner
  readonly view: BeaconView
  readonly consensus: Consensus
  readonly partials: Partials
  readonly auctions: Auctions
  readonly builders: Builders
  readonly splits: ChainSplits
  readonly time: SlotClock
}

/** Returns why the beacon node gave no attestation for a slot. */
export function noAttestation({ splits }: Pick<StagePorts, 'splits'>, slot: Slot, cause: unknown): DutyError {
  if (cause instanceof BeaconError && cause.code === 'CHAIN_SPLIT') return splits.report(slot, cause.message)
  return new DutyError('NO_BEACON_DATA', reasonOf(cause), { cause })
}

/** Signs a duty. Throws `DutyError` if the signer refuses. */
export function signing<R extends { readonly signingRoot: Root }>(request: R, sign: (request: R) => PartialSignature): Signed {
  try {
    return { root: request.signingRoot, partial: sign(request) }
  } catch (cause) {
    throw new DutyError('SIGNER_REFUSED', reasonOf(cause), { cause })
  }
}

/** Signs a root that no slashing rule covers. Throws `DutyError` if the signer refuses. */
export function signRoot({ signer, time }: Pick<StagePorts, 'signer' | 'time'>, { pool, slot }: DutyKey, signingRoot: Root): Signed {
  const request = { poolId: pool.poolId, round: pool.round, epoch: time.epochOf(slot), signingRoot }
  return signing(request, (asked) => signer.signRoot(asked))
}

/**
 * Publishes, and tries again while the beacon node is not reachable or not ready. A refusal is
 * final. It is none if the node has the same from another member.
 */
export async function broadcasting(publish: () => Promise<void>, time: SlotClock, signal: AbortSignal): Promise<void> {
  for (;;) {
    try {
      return await publish()
    } catch (cause) {
      if (cause instanceof BeaconError && KNOWN.test(cause.message)) return
      const passes = cause instanceof BeaconError && (PASSING.has(cause.code) || cause.data.status === SYNCING)
      const failure = new DutyError('BROADCAST_REFUSED', reasonOf(cause), { cause })
      if (!passes) throw failure
      await pause(time.clock, time.slotMs / 8, signal, () => failure)
    }
  }
}

/** The HTTP status of a beacon node that starts or syncs. */
const SYNCING = 503
/** How Lodestar and Lighthouse say that they have an attestation or an aggregate already. */
const KNOWN = /already_?known|prior\w+known|publisherror\.duplicate/i
const PASSING: ReadonlySet<string> = new Set(['UNREACHABLE', 'TIMEOUT'])
