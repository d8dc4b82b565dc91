import { BoundedMap } from '#common/bounded-map.ts'
import type { ProducerId } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import type { DropReason, DutyMetrics } from './metrics.ts'

/** There is one counter for each pair of producer and reason. */
const MAX_COUNTERS = 8_192
/** A producer is logged at its 10th, 100th, … dropped message, so a flood cannot fill the log. */
const POWER_OF_TEN = /^10+$/

/**
 * Counts messages that this node has dropped, and logs producers that send many. A few are normal: clocks differ, and
 * nodes restart.
 */
export class DroppedMessages {
  readonly #ports: { readonly metrics: Pick<DutyMetrics, 'messageDropped'>; readonly log: Log }
  readonly #counts = new BoundedMap<string, number>(MAX_COUNTERS)

  constructor(ports: { readonly metrics: Pick<DutyMetrics, 'messageDropped'>; readonly log: Log }) {
    this.#ports = ports
  }

  /**
   * Like `record`, but blames the sender of a copy only for what an honest forwarder has checked. A Byzantine author
   * can bring about the other reasons, for example by sending a copy just before it expires.
   */
  recordCopy(sender: ProducerId, reason: DropReason): void {
    if (reason === 'malformed' || reason === 'forged-copy') this.record(sender, reason)
    else this.#ports.metrics.messageDropped(reason)
  }

  record(producer: ProducerId, reason: DropReason): void {
    const { metrics, log } = this.#ports
    metrics.messageDropped(reason)

    const id = `${producer}/${reason}`
    const count = (this.#counts.get(id) ?? 0) + 1
    this.#counts.set(id, count)
    if (count > 1 && POWER_OF_TEN.test(String(count)))
      log.warn('dropping messages of a producer', { producer, reason, count })
  }
}
