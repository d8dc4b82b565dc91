import { reasonOf } from '../../client/errors.ts'
import type { Log } from '../../ethereum/core/ports/log.ts'
import type { Network } from '../core/ports/network.ts'
import type { OperatorKey } from '../core/ports/signer.ts'

/**
 * Returns a network that sends a message only when all records are on disk. One write to the disk
 * serves all messages that wait.
 */
export function sendAfterSync({
  network,
  operatorKey,
  log,
}: {
  readonly network: Network
  readonly operatorKey: Pick<OperatorKey, 'settled'>
  readonly log: Log
}): Network {
  const lost = (failure: unknown): void => log.error('message not sent: its record is not on disk', { reason: reasonOf(failure) })
  return {
    self: network.self,
    send(to, channel, bytes) {
      const settled = operatorKey.settled()
      if (settled === undefined) network.send(to, channel, bytes)
      else settled.then(() => network.send(to, channel, bytes), lost)
    },
    onMessage: (channel, handler) => network.onMessage(channel, handler),
  }
}
