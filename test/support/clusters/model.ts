// The rules of producers, draws and terms, written from docs/protocol.md and not from the contracts. Fuzz runs hold it
// against them (test/contracts/pools/Draws.fuzz.test.ts), and the search for strategies plays on it.
//
// A draw here copies, at its request, who is eligible at each position of the list. The contracts keep no such copy.
// So where both agree, nothing after a request has changed its draw.
import type { ProtocolParameters } from '#deploy/parameters.ts'
import { at } from '../at.ts'

/** Seconds of an epoch on mainnet. */
export const EPOCH = 384

export type Producer = {
  readonly id: number
  readonly registered: number
  checkedIn?: number
  /** The first time from which its check-ins have no gap. */
  since?: number
  leftAt?: number
  isGone: boolean
}
export type Pool = {
  readonly id: number
  /** Epochs, like `termStart` and `drawnAt`. */
  readonly requested: number
  stage: 'drawing' | 'ceremony' | 'serving' | 'retired'
  ether: 'setAside' | 'deposited' | 'expired'
  members: readonly number[]
  next: readonly number[]
  termStart: number
  drawnAt: number
}
export type Draw = {
  readonly number: number
  readonly pool: Pool
  readonly time: number
  /** The producer at each position of the list, or 0 if it is not eligible. */
  readonly candidates: readonly number[]
  readonly needed: number
}
/** The name of the contracts' error. Undefined if an act is allowed. */
export type Refusal = string | undefined

export class ClustersModel {
  /** Seconds since genesis. */
  now = 0
  readonly producers: Producer[] = []
  readonly pools: Pool[] = []
  readonly open: Draw[] = []
  readonly list: number[] = []
  readonly #vacant: number[] = []
  readonly #parameters: ProtocolParameters
  #draws = 0

  constructor(parameters: ProtocolParameters) {
    this.#parameters = parameters
  }

  get epoch(): number {
    return Math.floor(this.now / EPOCH)
  }
  number = (name: keyof ProtocolParameters): number => Number(this.#parameters[name])
  seconds = (name: keyof ProtocolParameters): number => this.number(name) * EPOCH
  producer = (id: number): Producer => at(this.producers, id - 1)
  pool = (id: number): Pool => at(this.pools, id - 1)

  // Producers

  register(): Refusal {
    const id = this.producers.push({ id: this.producers.length + 1, registered: this.now, isGone: false })
    const vacated = this.#vacant.at(-1)
    if (vacated === undefined || this.#isAwaited(this.producer(vacated))) this.list.push(id)
    else this.list[this.list.indexOf(this.#vacant.pop() ?? 0)] = id
    return undefined
  }

  /** @param time When the operator has signed. */
  checkIn(id: number, time = this.now): Refusal {
    const producer = this.producer(id)
    if (time + this.seconds('checkInValidity') <= this.now) return 'WrongCheckInTime'
    if (producer.leftAt !== undefined) return 'HasLeft'
    if (time <= (producer.checkedIn ?? -1)) return undefined

    if (this.#getEnd(producer) <= this.now) {
      if (this.#isAwaited(producer)) return 'DrawIsOpen'
      producer.since = this.now + 1
    }

    producer.checkedIn = time
    return undefined
  }

  leave(id: number): Refusal {
    if (this.producer(id).leftAt !== undefined) return 'HasLeft'
    this.producer(id).leftAt = this.now
    return undefined
  }

  expel(id: number): Refusal {
    const { registered, checkedIn = 0, leftAt } = this.producer(id)
    const isPresent = this.now < Math.max(registered, checkedIn) + this.seconds('unbondingPeriod')
    return leftAt === undefined && isPresent ? 'NotInactive' : this.leave(id)
  }

  withdrawBond(id: number): Refusal {
    const producer = this.producer(id)
    if (producer.isGone) return 'HasLeft'
    if (producer.leftAt === undefined) return 'HasNotLeft'
    if (this.now < producer.leftAt + this.seconds('unbondingPeriod')) return 'BondLocked'
    producer.isGone = true
    this.#vacant.push(id)
    return undefined
  }

  compactList(limit: number): Refusal {
    if (this.open.length > 0) return 'DrawIsOpen'
    if (this.#vacant.length === 0) return 'NothingToCompact'

    for (const vacated of this.#vacant.splice(-limit).reverse()) {
      this.list[this.list.indexOf(vacated)] = at(this.list, this.list.length - 1)
      this.list.pop()
    }

    return undefined
  }

  // Pools

  requestPool(): Refusal {
    const needed = this.number('minProducers')
    const staying = this.producers.filter(({ leftAt }) => leftAt === undefined).length
    if (staying < needed || this.now < this.producer(needed).registered + this.seconds('activationDelay'))
      return 'TooFewProducers'

    const id = this.pools.length + 1
    const cluster = { members: [], next: [], termStart: 0, drawnAt: 0 }
    this.pools.push({ id, requested: this.epoch, stage: 'drawing', ether: 'setAside', ...cluster })
    return this.#request(this.pool(id), needed)
  }

  requestDraw(poolId: number): Refusal {
    const pool = this.pool(poolId)
    if (pool.stage !== 'serving' || pool.ether !== 'deposited') return 'NoDrawDue'
    if (this.epoch < pool.termStart + this.number('term')) return 'TooEarly'
    pool.stage = 'drawing'
    return this.#request(pool, this.number('clusterSize'))
  }

  /** Carries out the oldest open draw, with the positions of its list in this order. Returns the cluster, if it has found one. */
  draw(order: Iterable<number>): readonly number[] | undefined {
    const { pool, candidates, needed } = at(this.open.splice(0, 1), 0)
    if (pool.stage !== 'drawing') return undefined

    const found: number[] = []
    for (const position of order)
      if (candidates[position] !== 0 && found.push(at(candidates, position)) === needed) break

    if (found.length < needed) {
      pool.stage = 'retired'
      if (pool.ether === 'setAside') pool.ether = 'expired'
      return undefined
    }

    Object.assign(pool, { stage: 'ceremony', next: found.slice(0, this.number('clusterSize')), drawnAt: this.epoch })
    return pool.next
  }

  /** Ends a key generation or a rotation. */
  complete(poolId: number): Refusal {
    const pool = this.pool(poolId)
    if (pool.stage !== 'ceremony') return 'NoCeremony'
    Object.assign(pool, { stage: 'serving', members: pool.next, next: [], termStart: this.epoch })
    return undefined
  }

  /** Deposits a pool that has its key. */
  deposit(poolId: number): Refusal {
    const pool = this.pool(poolId)
    if (pool.ether !== 'setAside') return 'NotRequested'
    if (this.epoch > pool.requested + this.number('deadline')) return 'TooLate'
    pool.ether = 'deposited'
    return undefined
  }

  expire(poolId: number): Refusal {
    const pool = this.pool(poolId)
    if (pool.ether !== 'setAside') return 'NotRequested'
    if (this.epoch <= pool.requested + this.number('deadline')) return 'TooEarly'
    Object.assign(pool, { stage: 'retired', ether: 'expired', next: [] })
    return undefined
  }

  /** Has an active pool exit that has missed its deadline, or has no more draws. */
  exit(poolId: number): Refusal {
    const pool = this.pool(poolId)
    if (pool.stage === 'retired') return undefined
    if (pool.stage !== 'ceremony' || this.epoch <= pool.drawnAt + this.number('deadline')) return 'NotOverdue'
    Object.assign(pool, { stage: 'retired', next: [], termStart: this.epoch })
    return undefined
  }

  #request(pool: Pool, needed: number): Refusal {
    const oldEnough = this.now - this.seconds('activationDelay')
    const candidates = this.list.map((id) => {
      const producer = this.producer(id)
      const { registered, since = Infinity } = producer
      return registered <= oldEnough && since <= this.now && this.now < this.#getEnd(producer) ? id : 0
    })
    this.open.push({ number: ++this.#draws, pool, time: this.now, candidates, needed })
    return undefined
  }

  /** Returns the time from which requests pass the producer by. */
  #getEnd({ checkedIn, leftAt = Infinity }: Producer): number {
    return checkedIn === undefined ? 0 : Math.min(checkedIn + this.seconds('checkInValidity'), leftAt + 1)
  }

  #isAwaited(producer: Producer): boolean {
    return this.open.some(({ time }) => time < this.#getEnd(producer))
  }
}
