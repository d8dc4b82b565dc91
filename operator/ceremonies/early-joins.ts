import { getErrorMessage } from '#common/errors.ts'
import type { Hex, MemberIndex, Milliseconds } from '#common/ids.ts'
import { logBug } from '#ethereum/background.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { getEpochStartTime, slotsToMs } from '#ethereum/spec/slots.ts'
import { encodeCeremony } from '../protocol/messages/ceremony-codec.ts'
import type { AttemptRun } from './run.ts'

const STORE_SPACE = 'early-joins'

/** What a member stores about the grace period of one attempt. Times are Unix milliseconds. */
type EarlyJoinsRecord = {
  readonly waitEndsAt: Milliseconds
  readonly attemptEndsAt: Milliseconds
  readonly members: readonly MemberIndex[]
  /** The encoded join messages of `members`. A member that has equivocated has two. */
  readonly joins: readonly Hex[]
}

/**
 * Tracks which members of the incoming cluster have joined early, and returns a function that lists them.
 *
 * A ceremony does not wait for all members, since some may be down. `enoughJoined` resolves when enough have joined to
 * proceed, and starts a grace period of `graceSlots`. A join is "early" if it arrives before that period ends. This
 * member votes only for dealings with a share for every early member, so a dealer cannot shut out a punctual member.
 *
 * The end of the grace period and the joins are stored, because a restart must not change the list:
 * - If an honest member dropped out of the list, this member could vote for dealings that leave that member out.
 * - If a Byzantine member got into the list by joining after the dealers had dealt, this member would refuse all honest
 * dealings, and the attempt could fail for lack of its vote.
 */
export function trackEarlyJoins(
  run: AttemptRun,
  enoughJoined: Promise<void>,
  graceSlots: number,
): () => readonly MemberIndex[] {
  const { ports, ceremony, session, signal } = run
  const { clock, store, log } = ports
  const { context } = ceremony
  const key = `${context.poolId}/${context.drawId}/${context.attempt}`
  const attemptEndsAt = getEpochStartTime(ports.beacon.spec, ceremony.until)

  const stored = loadRecordAndPrune(run, key)
  // After a restart, replay the stored joins. Each carries its sender's signature, so who delivers it does not matter.
  for (const join of stored?.joins ?? []) session.receive(ports.self, hexToBytes(join))

  let waitEndsAt = stored?.waitEndsAt
  let members = stored?.members ?? []
  let storedJoinCount = stored?.joins.length ?? 0

  function update(): undefined {
    // The list grows until the grace period ends, and is frozen afterwards. `waitEndsAt` is undefined before it starts.
    if (waitEndsAt === undefined || clock.now() <= waitEndsAt) members = session.listJoined()

    const messages = members.flatMap((member) => session.board.getStatements('join', member))
    if (waitEndsAt === undefined || messages.length === storedJoinCount) return
    storedJoinCount = messages.length

    const joins = messages.map((message) => bytesToHex(encodeCeremony(context, message)))

    try {
      store.put(
        STORE_SPACE,
        key,
        JSON.stringify({ waitEndsAt, attemptEndsAt, members, joins } satisfies EarlyJoinsRecord),
      )
    } catch (error) {
      // The record matters only after a restart, so the attempt goes on.
      log.warn(
        'cannot store the early joins of a ceremony: after a restart this member would count as late, so check the disk',
        { pool: context.poolId, reason: getErrorMessage(error) },
      )
    }
  }

  function startGracePeriod(): void {
    waitEndsAt ??= (clock.now() + slotsToMs(ports, graceSlots)) as Milliseconds
    update()
  }

  // `until` calls `update` after each new message until that returns a value, which it never does. So this is a
  // subscription for the whole attempt. Both promises reject only when the attempt is over.
  enoughJoined.then(startGracePeriod, () => undefined)
  session.board.until(update, signal).catch(logBug(log, 'recording early joins'))

  return () => {
    update()
    return members
  }
}

/** Returns the record of an attempt, and deletes those of attempts in which a vote can no longer lead to a result. */
function loadRecordAndPrune({ ports: { store, clock } }: AttemptRun, key: string): EarlyJoinsRecord | undefined {
  let found: EarlyJoinsRecord | undefined

  for (const [storedKey, json] of store.list(STORE_SPACE)) {
    const record: EarlyJoinsRecord = JSON.parse(json)
    if (storedKey === key) found = record
    else if (record.attemptEndsAt < clock.now()) store.delete(STORE_SPACE, storedKey)
  }

  return found
}
