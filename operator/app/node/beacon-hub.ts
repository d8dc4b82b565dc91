import { getErrorMessage } from '#common/errors.ts'
import type { Log } from '#common/log.ts'
import type { BeaconNodes } from '#ethereum/beacon/multi-node/multi-node.ts'
import type { BeaconNode, FinalizedEvent, HeadEvent } from '#ethereum/ports/beacon.ts'

type Handlers = Parameters<BeaconNode['follow']>[0]

type Latest = {
  /** Returns the newest events. Undefined before the first. */
  latest(): { readonly head: HeadEvent | undefined; readonly finalized: FinalizedEvent | undefined }
}

/** A beacon node with one event stream for all workflows. */
export type BeaconHub = BeaconNodes & Latest

/**
 * Subscribes to the node's events at once, and shares that one stream. A later subscriber first gets the latest head
 * and finalized checkpoint.
 */
export function createBeaconHub<Node extends BeaconNode>(
  { node, log }: { readonly node: Node; readonly log: Log },
  signal: AbortSignal,
): Node & Latest {
  const followers = new Set<Handlers>()
  let head: HeadEvent | undefined
  let finalized: FinalizedEvent | undefined

  // An error of one follower must not stop the others.
  const deliverSafely = (deliver: () => void): void => {
    try {
      deliver()
    } catch (error) {
      log.error('an operator component failed to process a beacon event: please report this bug', {
        reason: getErrorMessage(error),
      })
    }
  }

  node.follow(
    {
      onHead(event) {
        head = event
        for (const follower of [...followers]) deliverSafely(() => follower.onHead(event))
      },
      onFinalized(event) {
        finalized = event
        for (const follower of [...followers]) deliverSafely(() => follower.onFinalized(event))
      },
    },
    signal,
  )
  return {
    ...node,
    latest: () => ({ head, finalized }),
    follow(handlers, followSignal) {
      followers.add(handlers)
      followSignal.addEventListener('abort', () => followers.delete(handlers), { once: true })

      const knownHead = head
      const knownFinalized = finalized
      queueMicrotask(() => {
        if (followSignal.aborted) return
        if (knownHead !== undefined) deliverSafely(() => handlers.onHead(knownHead))
        if (knownFinalized !== undefined) deliverSafely(() => handlers.onFinalized(knownFinalized))
      })
    },
  }
}
