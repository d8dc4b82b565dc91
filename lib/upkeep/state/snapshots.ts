/**
 * The beacon roots contract (EIP-4788) keeps 8,191 slots. A balance proof has to complete before its snapshot's root
 * drops out.
 */
const USABLE_SLOTS = 8_000
/** A state cannot be final, and so cannot be pruned, until it is two of mainnet's epochs old. */
const UNPRUNED_SLOTS = 64
/** How many blocks with snapshots a prover examines, going back from the newest. */
export const SNAPSHOT_BLOCKS = 256

/**
 * A snapshot fixes the block at which a balance proof values all pools. The pools are then proven in the order of their
 * ids up to `lastPoolId`, possibly in several calls, and `nextPoolId` is the first that is not proven yet. `id` is a
 * serial number that grows with time. All other fields are zero if there is no snapshot with this id.
 */
export type Snapshot = {
  readonly id: bigint
  readonly timestamp: bigint
  readonly lastPoolId: bigint
  readonly nextPoolId: bigint
}

/** The reads that `SnapshotSelector` needs. */
export type SnapshotSource = {
  getSnapshot(id: bigint): Promise<Snapshot>
  /** Returns the id that a snapshot would get now. */
  getNextId(): Promise<bigint>
  /** Returns the Unix time in seconds that lies `slots` before the newest provable state. */
  getTimeBefore(slots: number): number
}

/**
 * A snapshot qualifies if it was taken at or after `since` (Unix seconds), and its id is above `lastClosedId`. Ids up to
 * that are proven, obsolete, or voided by the report of a slashing.
 */
type Criteria = { readonly since: number; readonly lastClosedId: bigint }

/**
 * Selects the snapshot whose balances a prover proves.
 *
 * Anybody can take snapshots. An attacker could take many and prove a part of each, so that honest provers spread their
 * work and complete none. So a prover selects the snapshot with the most proven pools, and stays with it. If the
 * selected snapshot turns out to be unprovable, the prover abandons all snapshots that exist by then, since the
 * attacker may have left any number of unprovable ones. If the snapshot is old enough to be pruned, the prover keeps the
 * recent ones. Otherwise each operator would discard the progress that the previous one has just paid for.
 */
export class SnapshotSelector {
  #selected: Snapshot | undefined
  /** Snapshots before this Unix time in seconds are abandoned. */
  #abandonedBefore = 0
  #abandonedCount = 0

  /** The snapshot that `choose` returned last. */
  get selected(): Snapshot | undefined {
    return this.#selected
  }

  /** How often this prover has abandoned its snapshot. */
  get abandonedCount(): number {
    return this.#abandonedCount
  }

  /**
   * Returns undefined if a new snapshot is needed.
   * @throws ChainError
   */
  async choose(source: SnapshotSource, { since, lastClosedId }: Criteria): Promise<Snapshot | undefined> {
    const criteria = { since: Math.max(since, this.#abandonedBefore, source.getTimeBefore(USABLE_SLOTS)), lastClosedId }
    const selected =
      this.#selected && this.#selected.id > lastClosedId ? await source.getSnapshot(this.#selected.id) : undefined
    this.#selected =
      selected && selected.timestamp >= criteria.since ? selected : await findFurthestProven(source, criteria)
    return this.#selected
  }

  abandon(source: SnapshotSource, { timestamp }: Snapshot): void {
    const unprunedFrom = source.getTimeBefore(UNPRUNED_SLOTS)
    this.#abandonedBefore =
      timestamp < unprunedFrom ? unprunedFrom : Math.max(source.getTimeBefore(0), Number(timestamp) + 1)
    this.#abandonedCount += 1
  }

  /** Returns whether the selected snapshot is more than `slots` older than the newest provable state. */
  isOlderThan(source: SnapshotSource, slots: number): boolean {
    return this.#selected !== undefined && this.#selected.timestamp < source.getTimeBefore(slots)
  }
}

/**
 * Returns the snapshot that is proven furthest, and the newest one in a tie. Only the first snapshot of each block is
 * considered. So an attacker that floods a block with snapshots causes only a few reads, and cannot push an older
 * snapshot out of the search.
 */
async function findFurthestProven(
  source: SnapshotSource,
  { since, lastClosedId }: Criteria,
): Promise<Snapshot | undefined> {
  const findAtOrBelow = createFinder(source, lastClosedId)
  let end = await source.getNextId()
  let best: Snapshot | undefined

  for (let blocks = 0; blocks < SNAPSHOT_BLOCKS; blocks++) {
    const last = await findAtOrBelow(end - 1n)
    if (last === undefined || last.timestamp < since) break

    const first = await findFirstInBlock(findAtOrBelow, last)
    if (best === undefined || first.nextPoolId > best.nextPoolId) best = first
    end = first.id
  }

  return best
}

/** Returns the newest open snapshot with this id or a lower one. */
type Finder = (id: bigint) => Promise<Snapshot | undefined>

/**
 * Creates a `Finder` for the snapshots after `lastClosedId`. Snapshot ids have gaps, because deposits and closings of
 * pools take their serial numbers from the same counter. The finder skips those ids, whose `timestamp` reads as 0, and
 * reads each id at most once.
 */
function createFinder(source: SnapshotSource, lastClosedId: bigint): Finder {
  const known = new Map<bigint, Snapshot>()

  return async (highest) => {
    for (let id = highest; id > lastClosedId; id--) {
      const snapshot = known.get(id) ?? (await source.getSnapshot(id))
      known.set(id, snapshot)
      if (snapshot.timestamp !== 0n) return snapshot
    }

    return undefined
  }
}

/**
 * Finds the first snapshot in the block of `last` by exponential search: the step back doubles until it leaves the
 * block, and then halves.
 */
async function findFirstInBlock(findAtOrBelow: Finder, last: Snapshot): Promise<Snapshot> {
  let first = last

  for (let step = 1n, isGrowing = true; step > 0n; step = isGrowing ? 2n * step : step / 2n) {
    const earlier = await findAtOrBelow(first.id - step)
    if (earlier?.timestamp === last.timestamp) first = earlier
    else isGrowing = false
  }

  return first
}
