import type { ProducerId } from '../../../../client/ids.ts'
import type { MessageHandler, Network } from '../../../../operator/core/ports/network.ts'
import type { Random } from '../random.ts'
import type { Scheduler } from '../scheduler.ts'

/** The lines between members. Each pair has a round trip between `least` and `most`. */
export type Lines = {
  readonly roundTripMs: { readonly least: number; readonly most: number }
  /** The part of all packets that is lost. */
  readonly loss: number
  readonly uplinkMbit: number
}

const SEGMENT = 1_448
/** TCP's window after a pause (RFC 6928), and what a loss leaves of a window (RFC 9438). */
const FIRST_WINDOW = 10 * SEGMENT
const AFTER_LOSS = 0.7
/** Linux sends a lost last packet again after this many milliseconds at the earliest. */
const LEAST_TIMEOUT_MS = 200
const BURST = 5 * SEGMENT
/** Smaller messages pass the queue of the sender's uplink, as with fq_codel. */
const SMALL = 2_000
const HEADERS = 50

type Connection = {
  readonly from: number
  readonly to: number
  readonly roundTripMs: number
  readonly queue: { readonly bytes: Uint8Array; left: number }[]
  flying: number
  window: number
  isSlowStart: boolean
  sentAt: number
  deliveredAt: number
  cutAt: number
}

/** Returns each member's network: a plain model of TCP, with one ordered stream for each pair. */
export function tcpLines(scheduler: Scheduler, random: Random, { roundTripMs, loss, uplinkMbit }: Lines): (self: ProducerId) => Network {
  const handlers = new Map<number, MessageHandler>()
  const uplinkFreeAt = new Map<number, number>()
  const connections = new Map<string, Connection>()

  function connect(from: number, to: number): Connection {
    const ms = connections.get(`${to}/${from}`)?.roundTripMs ?? random.int(roundTripMs.least, roundTripMs.most)
    const times = { sentAt: 0, deliveredAt: 0, cutAt: 0 }
    const connection = { from, to, roundTripMs: ms, queue: [], flying: 0, window: FIRST_WINDOW, isSlowStart: true, ...times }
    connections.set(`${from}/${to}`, connection)
    return connection
  }

  function acknowledge(connection: Connection, size: number, isLost: boolean): void {
    connection.flying -= size
    if (isLost && scheduler.now > connection.cutAt + connection.roundTripMs) {
      Object.assign(connection, { window: Math.max(2 * SEGMENT, connection.window * AFTER_LOSS), isSlowStart: false, cutAt: scheduler.now })
    } else if (size >= SMALL) connection.window += connection.isSlowStart ? size : (SEGMENT * size) / connection.window
    pump(connection)
  }

  function pump(connection: Connection): void {
    const { from, to, queue, roundTripMs: ms } = connection
    for (let message = queue[0]; message !== undefined && connection.flying < connection.window; message = queue[0]) {
      const { bytes } = message
      const size = Math.min(message.left, BURST)
      message.left -= size
      if (message.left === 0) queue.shift()
      const waitsUntil = size < SMALL ? 0 : (uplinkFreeAt.get(from) ?? 0)
      const sentAt = Math.max(scheduler.now, waitsUntil) + size / (uplinkMbit * 125)
      if (size >= SMALL) uplinkFreeAt.set(from, sentAt)
      const isLost = random.chance(1 - (1 - loss) ** Math.ceil(size / SEGMENT))
      const againMs = isLost ? ms + (queue.length === 0 ? Math.max(LEAST_TIMEOUT_MS, ms) : 0) : 0
      connection.deliveredAt = Math.max(connection.deliveredAt, sentAt + ms / 2 + againMs)
      if (message.left === 0) scheduler.at(connection.deliveredAt, () => handlers.get(to)?.(from as ProducerId, bytes))
      connection.flying += size
      connection.sentAt = sentAt
      scheduler.at(sentAt + ms, () => acknowledge(connection, size, isLost))
    }
  }

  return (self) => ({
    self,
    send(to, _, bytes) {
      const connection = connections.get(`${self}/${to}`) ?? connect(self, to)
      const hasPaused = connection.flying === 0 && scheduler.now - connection.sentAt > connection.roundTripMs + LEAST_TIMEOUT_MS
      if (hasPaused) Object.assign(connection, { window: FIRST_WINDOW, isSlowStart: true })
      connection.queue.push({ bytes, left: bytes.length + HEADERS })
      pump(connection)
    },
    onMessage(_, handler) {
      handlers.set(self, handler)
      return () => handlers.delete(self)
    },
  })
}
