import { bitsOf } from '../../client/cluster.ts'
import { reasonOf } from '../../client/errors.ts'
import type { MemberIndex, ProducerId } from '../../client/ids.ts'
import { isRevert } from '../../client/rpc/revert.ts'
import { epochAt, slotsInMs, timeOfEpoch } from '../../ethereum/core/slots.ts'
import { sleep } from '../../ethereum/core/time.ts'
import { type Call, HAS_DEADLINE } from '../../upkeep/core/ports/chain.ts'
import { TURN_BLOCKS } from '../../upkeep/core/turns.ts'
import type { RotationView } from '../core/ports/rotation.ts'
import { waitForBlocks } from '../core/wait-for-blocks.ts'
import { g1FromCompressed, g1FromPublicShare, signatureToEip2537 } from '../protocol/bls/points.ts'
import { haveDegreeBelow } from '../protocol/bls/polynomials.ts'
import { wordsOf } from '../protocol/bls/words.ts'
import { packedShares } from '../protocol/messages/public-shares.ts'
import { lastCertainEpoch, phaseOf } from '../protocol/state/terms.ts'
import type { Kinds, ResultBody } from './postings.ts'
import { byCluster } from './roll.ts'
import { membersTo, type RotationRun } from './session.ts'
import type { RotationPorts } from './types.ts'

/**
 * Epochs after the deadline in which absent members are named. After them the rotation goes on with
 * t members.
 */
const NAMING_EPOCHS = 1
/** Slots after which a result that the chain does not show is sent again. */
const RETRY_SLOTS = 4

type Signed = { readonly signers: bigint; readonly call: Call }

/**
 * Runs the last three stages. A producer signs the result when all next members have shown that
 * they hold their new shares. An epoch after the deadline, t of them are enough. So a pool never
 * goes to members that could not sign for it. With the signatures of t members of both clusters,
 * the producers take turns at sending the result until the chain shows it. Never resolves: rejects
 * with the signal's reason.
 */
export async function publishRotation(ports: RotationPorts, run: RotationRun, signal: AbortSignal): Promise<never> {
  const { setup, session, enter } = run
  const { board } = session
  const { view, members } = setup
  const slots = (count: number): Promise<void> => sleep(ports.clock, slotsInMs(ports, count), signal)
  const results = provenResults(ports, run)
  // A next member signs once it has its share. A present member without a new share signs for its
  // present seat.
  const mayHelp = (): boolean => view.dealer !== undefined || (view.receiver !== undefined && board.has('result', view.receiver))
  const isLate = after(ports, setup.deadline + 1 + NAMING_EPOCHS, signal)
  isLate.begins.then(
    () => board.wake(),
    () => undefined,
  )
  const needed = (): number => (isLate.hasBegun() ? view.threshold : view.size)
  const result = await board.until(() => (mayHelp() ? results.found(needed()) : undefined), signal)
  // The next cluster gets all that no sheet has shared out. A sheet that cannot be paid now keeps
  // no pool from its rotation.
  while (view.dealer !== undefined && !isLate.hasBegun() && (await isSheetDue(ports, view))) await slots(1)
  if (view.dealer !== undefined) {
    await untilFinal(ports, signal)
    await ports.secrets.pledge(view)
    signal.throwIfAborted()
  }
  const self = (view.receiver ?? view.dealer) as MemberIndex
  session.say({ kind: 'signature', member: self, signature: ports.signingKey.sign(result.digest) })

  const signed = signatures(ports, run, result)
  const completion = (): Signed | undefined => signed(results.holders(result))
  await board.until(completion, signal)
  const producers = [...new Set(members.map(({ id }) => id))]
  // In each round another producer has the first turn.
  const turn = (producers.indexOf(ports.self) + view.round) % producers.length
  await waitForBlocks(ports, turn * TURN_BLOCKS, signal)
  const isOpen = (): boolean => {
    const pool = ports.chain.view().head.pools.get(view.poolId)
    return pool !== undefined && phaseOf(pool, view) === 'open'
  }
  // A reorganization can take the result back. Then it is sent again.
  for (;;) {
    const { signers, call } = (isOpen() ? completion() : undefined) ?? {}
    if (call !== undefined) {
      enter('publish')
      const error = await send(ports, call, signal)
      const facts = { pool: view.poolId, round: view.round, signers: signers?.toString(2) }
      if (error === undefined) ports.log.info('rotation published', facts)
      else ports.log.warn('rotation not published yet', { ...facts, error })
    }
    enter('confirm')
    await slots(RETRY_SLOTS)
  }
}

/** Returns whether the present cluster has earned what is not on a pay sheet yet. */
async function isSheetDue({ contracts, clock, beacon }: RotationPorts, { poolId }: Pick<RotationView, 'poolId'>): Promise<boolean> {
  try {
    const { dueEpoch } = (await contracts.read({ contract: 'payroll', method: 'sheetDue', args: [poolId] })) as {
      readonly dueEpoch: bigint
    }
    return timeOfEpoch(beacon.spec, Number(dueEpoch)) <= clock.now()
  } catch (error) {
    // A pool that has earned nothing yet has no sheet.
    return !isRevert(error)
  }
}

/**
 * Waits until the chain finalizes. A present member that has signed a result signs duties only
 * while finality is close. So a signature without finality would silence the pool. It would
 * not be safe either: a reorganization could date the takeover back (test/proofs/takeover.pml).
 */
async function untilFinal({ clock, chain, beacon }: RotationPorts, signal: AbortSignal): Promise<void> {
  while (epochAt(beacon.spec, clock.now()) >= lastCertainEpoch(epochAt(beacon.spec, chain.view().finalizedTimestamp * 1000))) {
    await sleep(clock, slotsInMs({ clock, beacon }, 1), signal)
  }
}

/** Waits for an epoch. */
function after({ clock, beacon }: RotationPorts, epoch: number, signal: AbortSignal) {
  const begin = timeOfEpoch(beacon.spec, epoch)
  const begins = sleep(clock, Math.max(0, begin - clock.now()), signal)
  return { begins, hasBegun: (): boolean => clock.now() >= begin }
}

/**
 * Returns a search for the result for which enough next members have shown their shares. Checks
 * each member's proof once.
 */
function provenResults({ scheme, log }: RotationPorts, { setup, session }: RotationRun) {
  const { size, threshold, groupKey, poolId, round } = setup.view
  const judged = new Map<ResultBody, boolean>()
  const holdsShare = (result: ResultBody): boolean => {
    const known = judged.get(result)
    if (known !== undefined) return known
    const share = result.publicShares[result.member - 1]
    const holds = share !== undefined && scheme.verify(share, result.digest, result.partial)
    if (!holds) log.warn('a member does not show its new share', { pool: poolId, round, producer: setup.members[result.member - 1]?.id })
    judged.set(result, holds)
    return holds
  }
  const said = (): readonly ResultBody[] => membersTo(size).flatMap((member) => session.board.said('result', member)[0] ?? [])
  const holders = ({ digest }: Pick<ResultBody, 'digest'>): readonly MemberIndex[] =>
    said()
      .filter((one) => one.digest === digest && holdsShare(one))
      .map(({ member }) => member)
  /**
   * Returns whether the new public shares belong to the pool's key, so that any t of them sign for
   * it.
   */
  const isOfKey = ({ publicShares }: ResultBody): boolean => {
    try {
      return haveDegreeBelow(threshold, [g1FromCompressed(groupKey), ...publicShares.map(g1FromPublicShare)])
    } catch {
      return false
    }
  }
  const refused = new Set<string>()
  return {
    holders,
    /** Returns the result for which `needed` next members have shown their shares. */
    found(needed: number): ResultBody | undefined {
      const all = said()
      // No two results can have so many members.
      const likely = all.find(({ digest }) => all.filter((one) => one.digest === digest).length >= threshold)
      if (likely === undefined || refused.has(likely.digest) || holders(likely).length < needed) return undefined
      if (isOfKey(likely)) return likely
      log.error('the next members show shares of another key', { pool: poolId, round })
      refused.add(likely.digest)
      return undefined
    },
  }
}

/**
 * Returns a function that makes the transaction from the signatures so far. Undefined while a
 * cluster lacks t of them. A next member counts only if it holds its share. The signature of a
 * producer in both clusters is added twice.
 */
function signatures({ scheme, log }: RotationPorts, { setup, session }: RotationRun, result: ResultBody) {
  const { view, members } = setup
  const { size, threshold, presentThreshold, poolId, round } = view
  const judged = new Map<Kinds['signature'], boolean>()
  const isGood = (said: Kinds['signature']): boolean => {
    const producer = members[said.member - 1]
    const known = judged.get(said)
    if (known !== undefined || producer === undefined) return known === true
    const good = scheme.verify(producer.signingKey, result.digest, said.signature)
    if (!good) log.warn('signature of a rotation result that does not verify', { pool: poolId, round, producer: producer.id })
    judged.set(said, good)
    return good
  }
  return (holders: readonly MemberIndex[]): Signed | undefined => {
    const byProducer = new Map<ProducerId, Kinds['signature']>()
    for (const said of session.board.got('signature').values()) {
      const id = members[said.member - 1]?.id
      if (id !== undefined && isGood(said)) byProducer.set(id, said)
    }
    const counted = members.flatMap(({ id }, at) => {
      const member = (at + 1) as MemberIndex
      const said = byProducer.get(id)
      return said !== undefined && (member > size || holders.includes(member)) ? [{ member, signature: said.signature }] : []
    })
    const next = counted.filter(({ member }) => member <= size).length
    if (next < threshold || counted.length - next < presentThreshold) return undefined
    const signers = bitsOf(counted.map(({ member }) => member))
    const signature = wordsOf(signatureToEip2537(scheme.aggregate(counted.map((one) => one.signature))))
    const args = [poolId, packedShares(result.publicShares), result.transcriptRoot, { ...byCluster(view, signers), signature }]
    return { signers, call: { contract: 'rotations', method: 'completeRotation', args } }
  }
}

/** Sends a transaction. Returns why it was not included; undefined when it was. */
async function send({ contracts, operatorKey }: RotationPorts, call: Call, signal: AbortSignal): Promise<string | undefined> {
  try {
    // All signatures of this node must be on record before they leave.
    await operatorKey.settled()
    const sent = await contracts.send({ ...call, urgency: HAS_DEADLINE }, signal)
    return sent.status === 'included' ? undefined : sent.error
  } catch (error) {
    signal.throwIfAborted()
    return reasonOf(error)
  }
}
