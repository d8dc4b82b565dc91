import { listProducerPools } from '#client/rules/network-state.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { ProducerId } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import type { ChainFollower, ChainView } from '#contracts/ports.ts'
import { getEpochAt, type SlotSchedule } from '#ethereum/spec/slots.ts'
import type { ShareKeeper } from '#operator/ports/signer.ts'

/** Returns a fingerprint that changes with each epoch, with finality, and with the producer's pools. */
function computeFingerprint(view: ChainView, spec: SlotSchedule, self: ProducerId): string {
  const pools = [view.head, view.finalized].map((state) =>
    listProducerPools(state, self).map(({ id, stage, clusterStage, terms, tweak }) => [
      id,
      stage,
      clusterStage,
      terms,
      tweak,
    ]),
  )
  return JSON.stringify([getEpochAt(spec, (view.headTimestamp ?? 0) * 1000), view.finalizedTimestamp, pools])
}

/**
 * Asks the signer to read the chain whenever something has changed that matters for its key shares. The signer does not
 * trust the operator: it learns from its own execution client when a share may start to sign, and when it must stop and
 * be erased. This call only tells it when to look. After a failure, it is repeated with the next block.
 */
export function notifySignerOfChanges(
  {
    self,
    shares,
    chain,
    spec,
    log,
  }: {
    readonly self: ProducerId
    readonly shares: ShareKeeper
    readonly chain: ChainFollower
    readonly spec: SlotSchedule
    readonly log: Log
  },
  signal: AbortSignal,
): void {
  let lastFingerprint: string | undefined

  const notify = (view: ChainView): void => {
    const fingerprint = computeFingerprint(view, spec, self)
    if (fingerprint === lastFingerprint) return
    lastFingerprint = fingerprint
    shares.sync().catch((error: unknown) => {
      lastFingerprint = undefined
      if (!signal.aborted)
        log.error('the signer could not follow the chain: check its --rpc-url', { reason: getErrorMessage(error) })
    })
  }

  notify(chain.view())
  signal.addEventListener('abort', chain.onChange(notify), { once: true })
}
