// Turns the events of a stake or a bond into a statement: the opening, the events with the rewards between them, and the
// closing. Amounts are in wei.
import { compareLogs, type Place } from '#rpc/logs.ts'
import type { Price } from '../reads/price-history.ts'
import { convertToAssets } from '../reads/queries.ts'
import { type Books, isInPeriod, toBlockEnd } from './books.ts'
import { readPrices } from './prices.ts'
import type { Dated } from './rows.ts'
import { readProof } from './topics.ts'

/** A change of the shares that an account or a bond holds. */
type Movement = { readonly place: Place; readonly shares: bigint }

/** An event that gets a row. */
export type Entry<Event> = {
  readonly place: Place
  /** By how much it changes the balance: wei, or shares if no log has their value. */
  readonly change: bigint | { readonly shares: bigint }
  readonly toEvent: (change: bigint) => Event
}

type BalanceLine =
  | {
      readonly type: 'opening' | 'closing'
      readonly balance: bigint
      readonly place: Place
      /** Returns the value there of some of the shares that are held. */
      readonly getValue: (shares: bigint) => bigint
    }
  | { readonly type: 'reward'; readonly change: bigint; readonly balance: bigint }

export type StatementParameters<Event, BalanceRow> = {
  /** All movements since the deployment. */
  readonly movements: readonly Movement[]
  /** Those outside the period are left out. */
  readonly entries: readonly Entry<Event>[]
  /** Gives the amounts of a row with a balance their names. */
  readonly toBalanceRow: (line: BalanceLine) => BalanceRow
}

/** A row that has no date yet. */
type Line<Row> = { readonly place: Place; readonly row: Row }

/** A place at which the reward so far gets a row. */
type Checkpoint = { readonly place: Place; readonly shares: bigint; readonly price?: Price }

/** Returns the opening, and then each balance proof, the wind-down and the closing, with the shares held there. */
function listCheckpoints(books: Books, movements: readonly Movement[]): readonly Checkpoint[] {
  const { proofs, declared, opening, closing } = books
  const points: Omit<Checkpoint, 'shares'>[] = proofs
    .filter(({ completed }) => isInPeriod(books, completed))
    .map(({ completed }) => ({
      place: completed,
      price: readProof(completed),
    }))
  if (declared !== undefined && isInPeriod(books, declared)) points.push({ place: toBlockEnd(declared.blockNumber) })

  const sorted = movements.toSorted((a, b) => compareLogs(a.place, b.place))
  let count = 0
  let shares = 0n

  return [{ place: opening }, ...points, { place: closing }].map((point) => {
    for (let next = sorted[count]; next && compareLogs(next.place, point.place) < 0; next = sorted[++count])
      shares += next.shares
    return { ...point, shares }
  })
}

/** @throws Like `readPrices`. */
export async function buildStatement<Event, BalanceRow>(
  books: Books,
  { movements, entries: allEntries, toBalanceRow }: StatementParameters<Event, BalanceRow>,
): Promise<{ readonly isExact: boolean; readonly lines: readonly Line<Event | BalanceRow>[] }> {
  const entries = allEntries.filter(({ place }) => isInPeriod(books, place))
  const checkpoints = listCheckpoints(books, movements)
  const unpriced = [
    ...entries.filter(({ change }) => typeof change !== 'bigint'),
    ...checkpoints.filter(({ shares, price }) => shares > 0n && price === undefined),
  ]
  const { getPrice, isExact } = await readPrices(
    books,
    unpriced.map(({ place }) => place),
  )
  const getValue = ({ place, shares, price }: Checkpoint): bigint =>
    shares === 0n ? 0n : convertToAssets(price ?? getPrice(place), shares)

  const [opening, ...later] = checkpoints as readonly [Checkpoint, ...Checkpoint[]]
  let balance = getValue(opening)
  const toEnd = (type: 'opening' | 'closing', place: Place): Line<BalanceRow> => ({
    place,
    row: toBalanceRow({ type, balance, place, getValue: (shares) => getValue({ place, shares }) }),
  })
  const lines: Line<Event | BalanceRow>[] = [toEnd('opening', books.opening)]

  for (const step of [...entries, ...later].sort((a, b) => compareLogs(a.place, b.place))) {
    const { place } = step

    if ('toEvent' in step) {
      const change = typeof step.change === 'bigint' ? step.change : getValue({ place, ...step.change })
      balance += change
      lines.push({ place, row: step.toEvent(change) })
    } else {
      const change = getValue(step) - balance
      balance += change
      if (change !== 0n) lines.push({ place, row: toBalanceRow({ type: 'reward', change, balance }) })
    }
  }

  lines.push(toEnd('closing', books.closing))
  return { isExact, lines }
}

/** Gives each row its block and its time. */
export async function dateLines<Row>(
  { source }: Books,
  lines: readonly Line<Row>[],
): Promise<readonly (Dated & Row)[]> {
  const getTime = await source.readTimes(lines.map(({ place }) => place))
  return lines.map(({ place, row }) => ({ time: getTime(place), ...row, block: place.blockNumber }))
}
