// What an owner of many producers can try on the model, and what it gains. Everybody else is honest, and does upkeep at once.
import type { ProtocolParameters } from '#deploy/parameters.ts'
import { at } from '../at.ts'
import { DAY } from '../ethereum/beacon-rules.ts'
import { ClustersModel, EPOCH, type Pool } from './model.ts'

export type Strategy = {
  /** It vetoes a new pool whose cluster has fewer of its producers than this, if it can. The pool expires. */
  readonly lapseBelow: number
  /** It vetoes a rotation to a cluster that has fewer of its producers than this, if it can. The pool exits. */
  readonly vetoBelow: number
  /** Days for which it stalls the ceremonies that it lets pass in the end. */
  readonly stallDays: number
  /** Days between the check-ins of its producers. More than `checkInValidity` leaves gaps. */
  readonly checkInDays: number
  /** Days after which each of its producers leaves. The bond registers a new one as soon as it is free. */
  readonly stayDays: number
  /** Whether a producer leaves as soon as it has a seat. */
  readonly leavesWhenDrawn: boolean
  /** Honest members of each ceremony that it keeps offline, and for how many days. They cannot check in either. */
  readonly besieged: number
  readonly siegeDays: number
}

export const HONEST: Strategy = {
  lapseBelow: 0,
  vetoBelow: 0,
  stallDays: 0,
  checkInDays: 7,
  stayDays: Infinity,
  leavesWhenDrawn: false,
  besieged: 0,
  siegeDays: 0,
}

export type Scenario = {
  readonly parameters: ProtocolParameters
  readonly producers: number
  /** How many of them the attacker owns. */
  readonly owned: number
  readonly pools: number
  readonly days: number
  readonly seed: number
}

export type Gains = {
  /**
   * The expected number of clusters in which the attacker has t seats, per pool and year. It sums the odds of each
   * draw, so it has no sampling noise.
   */
  readonly captures: number
  /** The same for each term that a cluster begins. It is what counts while a network grows, and all pools are new. */
  readonly capturesPerTerm: number
  /** Its part of all seats that were served. */
  readonly seats: number
}

/** The fastest that an exit's ETH comes back: no exit queue, and the sweep is just there. */
const EXIT_DAYS = 1
const NO_SUMS = { captures: 0, terms: 0, ownSeats: 0, seats: 0 }

/** Returns uniform integers below a bound (mulberry32). */
function createRandom(seed: number): (below: number) => number {
  let state = seed

  return (below) => {
    state = (state + 0x6d2b79f5) | 0

    let mixed = Math.imul(state ^ (state >>> 15), state | 1)
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61)
    return Math.floor((((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32) * below)
  }
}

const choose = (n: number, k: number): number => (k === 0 ? 1 : (choose(n - 1, k - 1) * Math.max(0, n)) / k)

/** Returns the odds that at least `least` of `size` members are owned, if they are drawn out of `all`. */
export function computeOdds({
  all,
  owned,
  size,
  least,
}: Readonly<Record<'all' | 'owned' | 'size' | 'least', number>>): number {
  let ways = 0
  for (let seats = least; seats <= size; seats++) ways += choose(owned, seats) * choose(all - owned, size - seats)
  return ways / choose(all, size)
}

/** Yields the numbers below a length in a random order (Fisher and Yates). */
function* shuffled(length: number, rng: (below: number) => number): Generator<number> {
  const moved = new Map<number, number>()

  for (let i = 0; i < length; i++) {
    const chosen = i + rng(length - i)
    yield moved.get(chosen) ?? chosen
    moved.set(chosen, moved.get(i) ?? i)
  }
}

/** Plays a strategy day by day. The ETH of a pool that has ended makes a new pool at once. */
export function play(scenario: Scenario, strategy: Strategy): Gains {
  const model = new ClustersModel(scenario.parameters)
  const rng = createRandom(scenario.seed)
  const size = model.number('clusterSize')
  const threshold = Math.ceil((2 * size) / 3)
  const own = new Set<number>()
  const bonded = new Set<number>()
  /** The day until which a producer is kept offline, and until which a pool's ceremony is stalled. */
  const offlineUntil = new Map<number, number>()
  const stalledUntil = new Map<number, number>()
  const countSeats = (cluster: readonly number[]) => cluster.reduce((sum, id) => sum + Number(own.has(id)), 0)
  const sums = { ...NO_SUMS }
  let day = 0

  function register(isOwn: boolean): void {
    model.register()
    if (isOwn) own.add(model.producers.length)
    model.checkIn(model.producers.length)
    bonded.add(model.producers.length)
  }

  function manageProducers(): void {
    for (const id of bonded) {
      const { registered, checkedIn = 0 } = model.producer(id)
      const isDue = model.now - checkedIn >= (own.has(id) ? strategy.checkInDays : HONEST.checkInDays) * DAY
      if (isDue && (offlineUntil.get(id) ?? 0) <= day) model.checkIn(id)
      if (!own.has(id)) continue
      if (model.now - registered >= strategy.stayDays * DAY) model.leave(id)
      if (model.withdrawBond(id) !== undefined) continue
      bonded.delete(id)
      register(true)
    }
  }

  /** Carries out a draw, and decides how long the attacker holds up its ceremony. */
  function draw(): void {
    const { pool, candidates } = at(model.open, 0)
    const eligible = candidates.filter((id) => id !== 0)
    const next = model.draw(shuffled(candidates.length, rng))
    if (next === undefined) return
    sums.captures += computeOdds({ all: eligible.length, owned: countSeats(eligible), size, least: threshold })
    if (strategy.leavesWhenDrawn) for (const id of next) if (own.has(id)) model.leave(id)

    const strongest = countSeats(pool.members) > countSeats(next) ? pool.members : next
    const missingSeats = size - threshold + 1 - countSeats(strongest)
    const isUnwanted = countSeats(next) < (pool.members.length === 0 ? strategy.lapseBelow : strategy.vetoBelow)
    const wanted = isUnwanted ? Infinity : strategy.stallDays
    let days = missingSeats <= 0 ? wanted : 0

    if (missingSeats > 0 && missingSeats <= strategy.besieged) {
      days = Math.min(wanted, strategy.siegeDays)
      for (const id of strongest.filter((member) => !own.has(member)).slice(0, missingSeats))
        offlineUntil.set(id, day + days)
    }

    stalledUntil.set(pool.id, day + days)
  }

  /** Takes a pool's steps of a day. Returns the pool, or the day on which its ETH is free. */
  function advancePool(pool: Pool): Pool | number {
    model.requestDraw(pool.id)
    if (model.open.length > 0) draw()
    if ((stalledUntil.get(pool.id) ?? 0) <= day && model.complete(pool.id) === undefined) sums.terms++
    if (pool.stage === 'serving') model.deposit(pool.id)
    else if (pool.ether === 'setAside') model.expire(pool.id)
    else model.exit(pool.id)
    if (pool.stage === 'retired') return day + (pool.ether === 'expired' ? 0 : EXIT_DAYS)
    sums.ownSeats += countSeats(pool.members)
    sums.seats += pool.members.length
    return pool
  }

  for (let i = 0; i < scenario.producers; i++) register(i < scenario.owned)

  const start = model.seconds('activationDelay') / DAY
  const termDays = model.seconds('term') / DAY
  /** For the ETH of each pool: the pool, or the day from which it is free. Their terms end on different days. */
  const ether: (Pool | number)[] = Array.from(
    { length: scenario.pools },
    (_, i) => start + Math.floor((i * termDays) / scenario.pools),
  )

  for (day = 1; day < start + termDays + scenario.days; day++) {
    // Each day is an epoch longer. So a deadline of whole days has passed on its last day, as the attacker wants.
    model.now = day * (DAY + EPOCH)
    if (day === start + termDays) Object.assign(sums, NO_SUMS)
    manageProducers()

    for (const [i, held] of ether.entries()) {
      const state = typeof held === 'number' ? held : advancePool(held)
      const isNew = typeof state === 'number' && state <= day && model.requestPool() === undefined
      ether[i] = isNew ? advancePool(model.pool(model.pools.length)) : state
    }
  }

  const { captures, terms, ownSeats, seats } = sums
  return {
    captures: (captures * 365) / scenario.days / scenario.pools,
    capturesPerTerm: captures / terms,
    seats: ownSeats / seats,
  }
}

/** The values that a search tries. A siege ends before the deadline. */
const CHOICES: { readonly [Name in keyof Strategy]: readonly Strategy[Name][] } = {
  lapseBelow: [0, 7, 9, 11],
  vetoBelow: [0, 7, 9, 11],
  stallDays: [0, 3, 6],
  checkInDays: [7, 27, 35, 60],
  stayDays: [Infinity, 30, 120],
  leavesWhenDrawn: [false, true],
  besieged: [0, 2, 5],
  siegeDays: [0, 1, 6],
}

/**
 * Returns the best strategy that a search finds. It climbs from the honest strategy, and from random ones: it changes one
 * choice at a time, as long as that gains anything.
 */
export function search(score: (strategy: Strategy) => number, { starts = 0, seed = 1 }): Strategy {
  const rng = createRandom(seed)
  const choices = Object.entries(CHOICES) as [string, readonly unknown[]][]
  const random = () =>
    Object.fromEntries(choices.map(([name, values]) => [name, values[rng(values.length)]])) as Strategy
  const better = (a: Strategy, b: Strategy) => (score(b) > score(a) ? b : a)

  const climb = (from: Strategy): Strategy => {
    let best = from
    for (const [name, values] of choices)
      best = values.map((value) => ({ ...best, [name]: value })).reduce(better, best)
    return best === from ? best : climb(best)
  }

  return [HONEST, ...Array.from({ length: starts }, random)].map(climb).reduce(better)
}
