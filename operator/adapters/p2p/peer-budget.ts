import { OpenPoolsError } from '#common/errors.ts'
import { monotonicClock } from '../clock.ts'
import { CONNECTION_LIMITS, type ConnectionLimits, INBOUND_PEER_LIMITS, MAX_INBOUND_PEERS } from './limits.ts'
import { MessageScheduler } from './message-scheduler.ts'
import { TokenBucket } from './token-bucket.ts'

/**
 * Says how a peer sent more than a connection allows. The peer is banned for a while.
 * - TOO_MANY_BYTES: more bytes a second than the limit
 * - TOO_MANY_FRAMES: more packets and frames a second than the limit
 * - TOO_MANY_STREAMS: more connections, streams and pings than the limit
 * - BAD_FRAME: a frame of the connection is too large, or of no known type
 * - NOT_READING: the peer keeps sending without reading our replies
 * - INBOUND_PEER_LIMIT: an inbound peer exceeds its own limit, or the one that all of them share. It may be honest
 */
export class FloodError extends OpenPoolsError<
  'TOO_MANY_BYTES' | 'TOO_MANY_FRAMES' | 'TOO_MANY_STREAMS' | 'BAD_FRAME' | 'NOT_READING' | 'INBOUND_PEER_LIMIT'
> {}

/** The share of a busy event loop's time that reading one peer may take. */
const TIME_SHARE_PER_PEER = 1 / 8

const COSTS = {
  bytes: { limit: 'bytes', code: 'TOO_MANY_BYTES', name: 'bytes' },
  packets: { limit: 'pieces', code: 'TOO_MANY_FRAMES', name: 'small packets' },
  records: { limit: 'pieces', code: 'TOO_MANY_FRAMES', name: 'encrypted messages' },
  frames: { limit: 'pieces', code: 'TOO_MANY_FRAMES', name: 'yamux frames' },
  messages: { limit: 'pieces', code: 'TOO_MANY_FRAMES', name: 'messages' },
  requests: { limit: 'requests', code: 'TOO_MANY_STREAMS', name: 'connections, streams and pings' },
} as const
type Cost = keyof typeof COSTS

/**
 * Charges `count` units to a budget.
 * @throws FloodError if it is exhausted.
 */
export type Spend = (cost: Cost, count: number) => void

/**
 * Creates one token bucket for each kind of cost, with `multiplier` times these limits. The returned function takes
 * tokens, and returns false if there are too few.
 */
function createBuckets(limits: ConnectionLimits, multiplier = 1): (cost: Cost, count: number) => boolean {
  const buckets = new Map<Cost, TokenBucket>()

  return (cost, count) => {
    const { burst, perSecond } = limits[COSTS[cost].limit]
    const now = monotonicClock.now()
    const bucket =
      buckets.get(cost) ?? new TokenBucket({ burst: multiplier * burst, perSecond: multiplier * perSecond }, now)
    buckets.set(cost, bucket)
    return bucket.take(count, now)
  }
}

/** Creates a budget with these limits. */
export function createSpender(limits: ConnectionLimits): Spend {
  const take = createBuckets(limits)

  return (cost, count) => {
    if (take(cost, count)) return

    const { limit, code, name } = COSTS[cost]
    throw new FloodError(
      code,
      `the peer exceeded the limit of ${limits[limit].burst} ${name} at once, or ${limits[limit].perSecond} a second`,
    )
  }
}

/**
 * Limits the total traffic of inbound peers: registered nodes that have connected to this one, and that it does not
 * need itself. Neither a new connection nor a new key increases the total.
 */
export class InboundPeerBudget {
  readonly #guaranteedTotal = createBuckets(INBOUND_PEER_LIMITS.guaranteed, MAX_INBOUND_PEERS)
  readonly #shared = createBuckets(INBOUND_PEER_LIMITS.shared)

  /**
   * Creates the budget of one inbound peer. Its traffic is charged to its guaranteed allowance first, and beyond that
   * to the allowance that all inbound peers share.
   */
  add(): Spend {
    const takeOwn = createBuckets(INBOUND_PEER_LIMITS.each)
    const takeGuaranteed = createBuckets(INBOUND_PEER_LIMITS.guaranteed)

    return (cost, count) => {
      if (!takeOwn(cost, count))
        throw new FloodError('INBOUND_PEER_LIMIT', `too many ${COSTS[cost].name} from an inbound peer`)
      if ((takeGuaranteed(cost, count) && this.#guaranteedTotal(cost, count)) || this.#shared(cost, count)) return
      throw new FloodError('INBOUND_PEER_LIMIT', `too many ${COSTS[cost].name} from all inbound peers together`)
    }
  }
}

/**
 * Limits one peer's traffic at the transport level. All its connections share the budget, so reconnecting gains
 * nothing.
 */
export class PeerBudget {
  readonly #onOffence: (reason: Error) => void
  readonly #spend: Spend
  readonly #scheduler = new MessageScheduler(TIME_SHARE_PER_PEER)
  /** Set once an unknown peer is identified. From then on, that peer's budget is charged instead of this one. */
  successor: PeerBudget | undefined

  constructor(onOffence: (reason: Error) => void = () => {}, spend = createSpender(CONNECTION_LIMITS)) {
    this.#onOffence = onOffence
    this.#spend = spend
  }

  /**
   * Charges `count` units.
   * @throws FloodError if the budget is exhausted.
   */
  spend(cost: Cost, count = 1): void {
    const budget = this.successor ?? this
    budget.#spend(cost, count)
  }

  /** Runs `work` at once, or later if the peer has used its share of this turn of the event loop. */
  schedule(work: () => void): void {
    const budget = this.successor ?? this
    budget.#scheduler.schedule(work)
  }

  /** Runs `work`. If it throws `FloodError`, reports the offence and aborts the connection. */
  guard(connection: { abort(reason: Error): void }, work: () => void): void {
    try {
      work()
    } catch (error) {
      if (!(error instanceof FloodError)) throw error

      const budget = this.successor ?? this
      budget.#onOffence(error)
      connection.abort(error)
    }
  }
}
