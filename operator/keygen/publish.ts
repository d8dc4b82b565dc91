import { bitsOf } from '../../client/cluster.ts'
import { reasonOf } from '../../client/errors.ts'
import type { MemberIndex, Root } from '../../client/ids.ts'
import type { Call } from '../../upkeep/core/ports/chain.ts'
import { HAS_DEADLINE } from '../../upkeep/core/ports/chain.ts'
import { TURN_BLOCKS } from '../../upkeep/core/turns.ts'
import { waitForBlocks } from '../core/wait-for-blocks.ts'
import { publicKeyToEip2537, signatureToEip2537 } from '../protocol/bls/points.ts'
import { wordsOf } from '../protocol/bls/words.ts'
import type { CeremonyResult } from '../protocol/messages/ceremony.ts'
import type { ParticipationMessage } from '../protocol/messages/ceremony-codec.ts'
import { packedShares } from '../protocol/messages/public-shares.ts'
import { type KeygenRun, pause, waitForSlots } from './run.ts'

/** Slots that t signatures wait for the others, so that a slow member is not left out. */
const GRACE_SLOTS = 1
/** The contract refuses for now: the network takes no new pool at present. */
const NOT_YET = ['NotEnoughFreeEther', 'EnoughSparePools']

export type Outcome = { readonly result: CeremonyResult; readonly depositRoot: Root; readonly resultDigest: Root }
export type Publishing = {
  readonly outcome: Outcome
  /** The members that have a share. */
  readonly participants: readonly MemberIndex[]
}

/**
 * Runs the last two stages. Once enough members have signed, sends the result in this member's
 * turns until the chain shows it. Never resolves. Rejects with the signal's reason.
 */
export async function publish(run: KeygenRun, publishing: Publishing): Promise<never> {
  const { ports, ceremony, session, progress, signal } = run
  const { board } = session
  const { self, size, threshold, poolId, round } = ceremony.context

  progress.enter('publish')
  await board.until(() => {
    progress.waitFor(board.missing('participation', publishing.participants))
    return board.got('participation').size >= threshold ? true : undefined
  }, signal)
  const isComplete = (): true | undefined => {
    const missing = board.missing('participation', publishing.participants)
    progress.waitFor(missing)
    return missing.length === 0 ? true : undefined
  }
  await waitForSlots(run, isComplete, GRACE_SLOTS)
  // In each round another member has the first turn.
  const turn = (((self - 1 - round) % size) + size) % size
  await waitForBlocks(ports, turn * TURN_BLOCKS, signal)

  const judged = new Map<MemberIndex, boolean>()
  for (;;) {
    const signed = await goodOnes(run, publishing, judged)
    const sent = await send(run, completion(run, publishing, signed))
    const facts = { pool: poolId, round, signers: signed.length, ...sent }
    progress.hindrance = undefined
    if (sent.status === 'included') {
      ports.log.info('ceremony published', facts)
      progress.enter('confirm')
    } else if (NOT_YET.includes(sent.error)) {
      progress.hindrance = `the key was made, but the network took no new pool in time (${sent.error})`
      ports.log.info('a key waits until the network takes a new pool', facts)
    } else {
      ports.log.warn('ceremony not published yet', facts)
    }
    await waitForBlocks(ports, size * TURN_BLOCKS, signal)
  }
}

type Sent = { readonly status: 'included'; readonly gasUsed: string } | { readonly status: 'refused' | 'unsent'; readonly error: string }

async function send({ ports, signal }: KeygenRun, call: Call): Promise<Sent> {
  try {
    // All signatures of this node must be on record before they leave.
    await ports.operatorKey.settled()
    const sent = await ports.contracts.send({ ...call, urgency: HAS_DEADLINE }, signal)
    return sent.status === 'included' ? { status: 'included', gasUsed: sent.gasUsed.toString() } : { status: 'refused', error: sent.error }
  } catch (error) {
    signal.throwIfAborted()
    return { status: 'unsent', error: reasonOf(error) }
  }
}

/** Resolves with the signatures of enough members. Checks each message once. */
async function goodOnes(
  run: KeygenRun,
  publishing: Publishing,
  judged: Map<MemberIndex, boolean>,
): Promise<readonly ParticipationMessage[]> {
  const { session, ceremony, signal } = run
  for (;;) {
    const said = await session.board.until(() => {
      if (run.isRegistered()) return undefined
      const all = [...session.board.got('participation').values()]
      const isNews = all.some(({ member }) => !judged.has(member))
      const good = all.filter(({ member }) => judged.get(member))
      return isNews || good.length >= ceremony.context.threshold ? all : undefined
    }, signal)
    const news = said.filter(({ member }) => !judged.has(member))
    if (news.length === 0) return said.filter(({ member }) => judged.get(member))
    await judge(run, publishing, news, judged)
  }
}

/**
 * Checks all messages at once. If that fails, checks each one, with a pause after each for other
 * work.
 */
async function judge(
  run: KeygenRun,
  publishing: Publishing,
  messages: readonly ParticipationMessage[],
  judged: Map<MemberIndex, boolean>,
): Promise<void> {
  if (areGood(run, publishing, messages)) {
    for (const { member } of messages) judged.set(member, true)
    return
  }
  const { ports, ceremony } = run
  for (const message of messages) {
    const { member } = message
    const isGood = areGood(run, publishing, [message])
    if (!isGood)
      ports.log.warn('participation that does not verify', { pool: ceremony.context.poolId, producer: ceremony.members[member - 1]?.id })
    judged.set(member, isGood)
    await pause(run, 0)
  }
}

/**
 * Returns whether all signatures hold: on the deposit by the shares, and on the result by the
 * producers' keys.
 */
function areGood({ ports, ceremony }: KeygenRun, { outcome }: Publishing, messages: readonly ParticipationMessage[]): boolean {
  const { publicShares } = outcome.result
  const deposits = messages.flatMap(({ member, partial }) => {
    const publicKey = publicShares[member - 1]
    return publicKey === undefined ? [] : [{ publicKey, signature: partial }]
  })
  const results = messages.flatMap(({ member, participation }) => {
    const producer = ceremony.members[member - 1]
    return producer === undefined ? [] : [{ publicKey: producer.signingKey, signature: participation }]
  })
  return (
    deposits.length === messages.length &&
    results.length === messages.length &&
    ports.scheme.verifyEach(deposits, outcome.depositRoot) &&
    ports.scheme.verifyEach(results, outcome.resultDigest)
  )
}

/** Returns the transaction that registers the pool's key. */
function completion({ ports, ceremony }: KeygenRun, { outcome }: Publishing, signed: readonly ParticipationMessage[]): Call {
  const { scheme } = ports
  const { poolId, threshold } = ceremony.context
  const { groupKey, publicShares, transcriptRoot } = outcome.result
  const partials = signed.map(({ member, partial }) => ({ index: member, signature: partial }))
  const result = {
    groupKey: wordsOf(publicKeyToEip2537(groupKey)),
    depositSignature: wordsOf(signatureToEip2537(scheme.combine(partials, threshold))),
    publicShares: packedShares(publicShares),
    transcriptRoot,
    signers: bitsOf(signed.map(({ member }) => member)),
    signature: wordsOf(signatureToEip2537(scheme.aggregate(signed.map(({ participation }) => participation)))),
  }
  return { contract: 'keyGeneration', method: 'completeDkg', args: [poolId, result] }
}
