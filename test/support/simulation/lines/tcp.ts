import type { Random } from '../random.ts'
import type { Scheduler } from '../scheduler.ts'

const SEGMENT_BYTES = 1_448
/** What Ethernet, IP and TCP add to each packet. */
const HEADER_BYTES = 90
/** Packets of a window after a pause, at most (RFC 6928), and what a loss leaves (RFC 9438). */
const FIRST_WINDOW = 10
const AFTER_LOSS = 0.7
const MIN_WINDOW = 2
/** Linux waits so many milliseconds longer than a round trip before it sends a last packet again. */
const TIMEOUT_MS = 200

/** A sender's line to the internet. All its connections wait in one queue. */
export class Uplink {
  readonly #bytesPerMs: number
  #freeAt = 0
  /** Bytes that were sent, with headers and repetitions. */
  bytes = 0

  constructor(mbit: number) {
    this.#bytesPerMs = mbit * 125
  }

  /** Queues a packet. Returns when it has left. */
  send(now: number, bytes: number): number {
    this.bytes += bytes
    this.#freeAt = Math.max(this.#freeAt, now) + bytes / this.#bytesPerMs
    return this.#freeAt
  }
}

export type Events = Pick<Scheduler, 'now' | 'at' | 'quietlyAt'>

export type Path = {
  readonly scheduler: Events
  readonly random: Random
  readonly uplink: Uplink
  /** The part of all packets that is lost. */
  readonly loss: number
  /** A packet waits up to so many milliseconds behind other programs' traffic. */
  readonly jitterMs: number
  readonly roundTripMs: () => number
}

/** `end` is the offset of its last byte in the stream. */
type Packet = {
  readonly end: number
  readonly bytes: number
  transmissions: number
  sentAt: number
  isLost: boolean
  hasArrived: boolean
}

/**
 * One direction of a TCP connection, packet by packet, as Linux runs it. A lost packet holds up all
 * bytes behind it. The sender notices the loss when a later packet is acknowledged (RFC 8985), or by
 * a timeout. The window grows only while it is full (RFC 7661). So a connection that carries small
 * messages over a lossy line for days has the least window. Acknowledgements are never lost.
 */
export class TcpStream {
  readonly #path: Path
  readonly #messages: { readonly end: number; readonly deliver: () => void }[] = []
  /** Packets that the receiver has not passed on, in the order of their bytes. */
  readonly #unread: Packet[] = []
  /** Packets on their way, as the sender believes, in the order in which they left. */
  #inFlight: Packet[] = []
  readonly #retransmits: Packet[] = []
  #written = 0
  #sent = 0
  #window: number
  #threshold: number
  #wasFull = false
  #sentAt = 0
  #arrivesAt = 0
  #cutAt = 0

  constructor(path: Path) {
    this.#path = path
    this.#window = path.loss > 0 ? MIN_WINDOW : FIRST_WINDOW
    this.#threshold = path.loss > 0 ? MIN_WINDOW : Number.POSITIVE_INFINITY
  }

  /** Sends a message. `deliver` is called when it has arrived, with all bytes before it. */
  write(bytes: number, deliver: () => void): void {
    const { scheduler, roundTripMs } = this.#path
    if (this.#inFlight.length === 0) this.#wasFull = false
    if (scheduler.now - this.#sentAt > roundTripMs() + TIMEOUT_MS) this.#window = Math.min(this.#window, FIRST_WINDOW)
    this.#written += bytes
    this.#messages.push({ end: this.#written, deliver })
    this.#pump()
  }

  #pump(): void {
    while (this.#retransmits.length > 0 || this.#sent < this.#written) {
      if (this.#inFlight.length + 1 > this.#window) {
        this.#wasFull = true
        return
      }

      this.#transmit(this.#retransmits.shift() ?? this.#nextPacket())
    }
  }

  #nextPacket(): Packet {
    const bytes = Math.min(SEGMENT_BYTES, this.#written - this.#sent)
    this.#sent += bytes

    const packet = { end: this.#sent, bytes, transmissions: 0, sentAt: 0, isLost: false, hasArrived: false }
    this.#unread.push(packet)
    return packet
  }

  #transmit(packet: Packet): void {
    const { scheduler, random, uplink, loss, jitterMs } = this.#path
    const roundTripMs = this.#path.roundTripMs()
    const leftAt = uplink.send(scheduler.now, packet.bytes + HEADER_BYTES)
    const transmissions = ++packet.transmissions
    packet.sentAt = this.#sentAt = scheduler.now
    packet.isLost = random.chance(loss)
    this.#inFlight.push(packet)

    if (packet.isLost) {
      scheduler.quietlyAt(leftAt + (roundTripMs + TIMEOUT_MS) * 2 ** (transmissions - 1), () =>
        this.#timeOut(packet, transmissions),
      )
      return
    }

    this.#arrivesAt = Math.max(this.#arrivesAt, leftAt + roundTripMs / 2 + random.next() * jitterMs)
    scheduler.quietlyAt(this.#arrivesAt, () => this.#arrive(packet))
    scheduler.quietlyAt(this.#arrivesAt + roundTripMs / 2, () => this.#acknowledge(packet))
  }

  #arrive(packet: Packet): void {
    packet.hasArrived = true

    let read = 0
    while (this.#unread[0]?.hasArrived) read = this.#unread.shift()?.end ?? read
    while ((this.#messages[0]?.end ?? Number.POSITIVE_INFINITY) <= read) this.#messages.shift()?.deliver()
  }

  #acknowledge(packet: Packet): void {
    const at = this.#inFlight.indexOf(packet)
    this.#inFlight.splice(at, 1)

    const lost = this.#inFlight.slice(0, at).filter(({ isLost }) => isLost)
    for (const other of lost) this.#retransmit(other)
    if (lost.length === 0 && this.#wasFull) this.#window += this.#window < this.#threshold ? 1 : 1 / this.#window
    this.#pump()
  }

  #timeOut(packet: Packet, transmissions: number): void {
    if (packet.transmissions !== transmissions || !this.#inFlight.includes(packet)) return
    this.#retransmit(packet)
    // The first timeout is a probe for a lost tail. Each later one begins a slow start.
    if (transmissions > 1) this.#window = 1
    this.#pump()
  }

  /** Shrinks the window once for all losses of a round trip. */
  #retransmit(packet: Packet): void {
    this.#inFlight = this.#inFlight.filter((other) => other !== packet)
    this.#retransmits.push(packet)
    if (packet.sentAt < this.#cutAt) return
    this.#cutAt = this.#path.scheduler.now
    this.#window = this.#threshold = Math.max(MIN_WINDOW, this.#window * AFTER_LOSS)
  }
}
