import type { Clock } from '#common/clock.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { ProducerId } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import type { Call, ChainFollower, Contracts, RevertName } from '#contracts/ports.ts'
import { DEADLINE_URGENCY } from '#contracts/ports.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { slotsToMs } from '#ethereum/spec/slots.ts'
import { computeRank, getBlocksUntilTurn, TURN_BLOCKS } from '#upkeep/state/turns.ts'
import { concatOrZeros, type DealingDispute, type Disputes, getDisputeId } from '../ports/disputes.ts'
import type { JobQueue } from '../ports/queue.ts'
import { toG1Struct } from '../protocol/bls/words.ts'
import { G1, SCALAR } from '../protocol/messages/lengths.ts'

export type DisputePorts = {
  readonly self: ProducerId
  readonly chain: ChainFollower
  readonly contracts: Contracts
  readonly beacon: BeaconNode
  readonly queue: JobQueue
  readonly clock: Clock
  readonly log: Log
}

const QUEUE = 'dispute'
const CONCURRENCY = 4
/**
 * Revert reasons after which a retry is useless: another member was quicker, a producer accuses itself, or the pool has
 * had its next draw.
 */
const FINAL_ERRORS: readonly RevertName[] = ['AlreadyJudged', 'OwnDealing', 'NoCeremony', 'NoSuchMember', 'WrongSigner']
/**
 * After this many runs of its job a dispute is given up, whatever the revert reason. By then no reorg can change the
 * outcome.
 */
const MAX_ATTEMPTS = 100

/**
 * A queued dispute: the call that convicts `guilty`, and the producers that take turns at sending it. It is stored as
 * JSON, so the call's arguments must not contain a bigint.
 */
type DisputeJob = { readonly guilty: ProducerId; readonly others: readonly ProducerId[]; readonly call: Call }

/**
 * Starts the job queue that reports cheating in a key ceremony to the `DkgDisputes` contract, which penalizes the
 * culprit. The evidence is a signed bad dealing or a false complaint (see ceremonies/blame.ts).
 *
 * `raise` stores the evidence as a job, so it survives a restart. One transaction is enough, so all members but the
 * guilty one take turns of a few blocks at sending it.
 */
export function startDisputes({ self, clock, chain, contracts, beacon, queue, log }: DisputePorts): Disputes {
  queue.process(QUEUE, CONCURRENCY, async ({ id, data, attempt }, signal) => {
    // Written by `raise` below, into this node's own store.
    const { guilty, others, call }: DisputeJob = JSON.parse(String(data.job))
    if (guilty === self) return { done: true }

    const rank = computeRank({ taskId: id, self, producers: others })
    const blocks = getBlocksUntilTurn({ rank, count: others.length }, chain.view().headBlock - Number(data.raisedIn))
    if (blocks > 0)
      return { done: false, retryInMs: slotsToMs({ clock, beacon }, blocks), reason: "another member's turn" }

    const outcome = await contracts.send({ ...call, urgency: DEADLINE_URGENCY }, signal)

    if (outcome.status === 'included') {
      log.info('dispute sent', { dispute: id, gasUsed: outcome.gasUsed.toString(), hash: outcome.hash })
      return { done: true }
    }

    if (FINAL_ERRORS.includes(outcome.error)) return { done: true }

    if (attempt >= MAX_ATTEMPTS) {
      log.warn('abandoning a dispute, so this operator will not get the bad dealer penalized', {
        dispute: id,
        error: outcome.error,
      })
      return { done: true }
    }

    return { done: false, retryInMs: slotsToMs({ clock, beacon }, TURN_BLOCKS), reason: outcome.error }
  })
  return {
    async raise(dispute) {
      const { guilty, members, currentMembers } = dispute
      const id = getDisputeId(dispute)
      const others = [...new Set([...members, ...currentMembers])].filter((member) => member !== guilty)
      const job: DisputeJob = { guilty, others, call: buildDisputeCall(dispute) }

      try {
        await queue.add(QUEUE, id, { job: JSON.stringify(job), raisedIn: chain.view().headBlock })
      } catch (error) {
        log.error('cannot store the evidence of a dispute', { dispute: id, reason: getErrorMessage(error) })
      }
    },
  }
}

/** Returns the call of `DkgDisputes` that fits the evidence. */
export function buildDisputeCall(dispute: DealingDispute): Call {
  const { poolId, attempt, dealing, against } = dispute
  const signed = {
    attempt,
    dealer: dealing.dealer,
    joinKeys: concatOrZeros(dealing.joinKeys, G1),
    commitments: concatOrZeros(dealing.commitments, G1),
    proof: concatOrZeros([dealing.proof.challenge, dealing.proof.response], SCALAR),
    ciphertexts: concatOrZeros(dealing.ciphertexts, SCALAR),
    signature: dispute.dealingSignature,
    joinSignature: dispute.dealerJoin,
  }
  const contract = 'dkgDisputes'
  if ('commitmentIndex' in against)
    return { contract, method: 'disputeCommitment', args: [poolId, signed, against.commitmentIndex] }
  if ('publicShares' in against)
    return { contract, method: 'disputeConstantTerm', args: [poolId, signed, against.publicShares] }

  const { member, sharedPoint, proof } = against.complaint
  const complaint = {
    member,
    sharedPoint: toG1Struct(sharedPoint),
    challenge: proof.challenge,
    response: proof.response,
    signature: against.signature,
    joinSignature: against.memberJoin,
  }
  return { contract, method: 'disputeDealing', args: [poolId, signed, complaint] }
}
