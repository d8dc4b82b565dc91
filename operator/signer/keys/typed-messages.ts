import type { Root } from '#common/ids.ts'
import type { AttemptId } from '#operator/ports/ceremony.ts'
import type { OperatorMessage } from '#operator/ports/operator-messages.ts'
import type { OperatorKey, SignOnceKey } from '#operator/ports/signer.ts'
import { getDomainSeparator } from '#operator/protocol/messages/eip712.ts'
import {
  computeMessageDigest,
  getAttemptHeight,
  getRecordScope,
  getSignOnceKey,
} from '#operator/protocol/messages/operator-messages.ts'
import { assertNotInFuture, getNextEpoch } from '../chain/current-slot.ts'
import type { ChainState } from '../chain/tracker.ts'
import { GateError, RecordError } from '../errors.ts'
import type { GatedKey } from './operator-key.ts'

/** The contract in the EIP-712 domain of each kind of message. */
const VERIFYING_CONTRACTS = {
  qbft: 'ceremonies',
  Participation: 'payroll',
  SeenParticipation: 'payroll',
  CheckIn: 'producers',
  DutyCopy: 'ceremonies',
} as const

/**
 * How far the time in a message may be ahead, in seconds. It applies to a check-in (a statement that the operator is
 * running), and to the start of the term whose participation is signed. Honest clocks differ far less.
 */
const MAX_SECONDS_AHEAD = 86_400

type Sources = {
  readonly getChainState: () => ChainState | undefined
  readonly hasCreated: (attempt: AttemptId, digest: Root) => boolean
  /** Returns the running attempts that this signer has joined. */
  readonly listAttempts: () => readonly AttemptId[]
}

/**
 * Returns the error message if a message is about the future. A hostile operator could keep such a signature, and use
 * it long after it was locked out. The slots of duties are checked by `assertNotInFuture` instead.
 */
function checkNotInFuture(message: OperatorMessage, state: ChainState, { listAttempts }: Sources): string | undefined {
  if (message.kind === 'CheckIn') {
    return message.timestamp > Math.max(Date.now() / 1_000, state.head.block.timestamp) + MAX_SECONDS_AHEAD
      ? 'cannot sign this check-in: its timestamp is in the future'
      : undefined
  }

  if (message.kind === 'Participation' || message.kind === 'SeenParticipation') {
    const { secondsPerSlot, slotsPerEpoch } = state.deployment
    return message.termStart > getNextEpoch(state) + MAX_SECONDS_AHEAD / (secondsPerSlot * slotsPerEpoch)
      ? 'cannot sign this participation statement: its term has not started'
      : undefined
  }

  // What remains to check is a QBFT message without a slot. It belongs to a ceremony, which the signer must have
  // joined.
  if (message.kind !== 'qbft' || getRecordScope(message.instance).slot !== undefined) return undefined

  const { poolId, height } = message.instance
  return listAttempts().some((attempt) => attempt.poolId === poolId && getAttemptHeight(attempt) === height)
    ? undefined
    : 'cannot sign this QBFT message: the signer has not joined its ceremony'
}

/**
 * Returns the operator key in the form that the untrusted operator process may use. It takes typed messages, computes
 * their digests itself, and only signs for this deployment. It only signs a ceremony's join key, dealing or complaint
 * if this signer has created it. So other signers can trust these statements, and a hostile operator cannot sign a bad
 * one to get the producer penalized by `DkgDisputes`.
 */
export function createTypedOperatorKey({ signOnce, ...key }: GatedKey, sources: Sources): OperatorKey {
  function isOwn(message: OperatorMessage, digest: Root): boolean {
    if (message.kind === 'ceremony' || message.kind === 'complaint') return sources.hasCreated(message.context, digest)

    const deployment = sources.getChainState()?.deployment
    if (deployment === undefined) return false
    return (
      message.domainSeparator ===
      getDomainSeparator({
        chainId: deployment.chainId,
        contract: deployment.addresses[VERIFYING_CONTRACTS[message.kind]],
      })
    )
  }

  return {
    address: key.address,
    reserveSlots: async (upTo) => key.reserveSlots(upTo),
    listSigned: async (instance) => key.listSigned(instance),
    async sign(message, body) {
      const digest = computeMessageDigest(message)

      if (!isOwn(message, digest)) {
        const reason =
          'context' in message
            ? 'the signer did not create it'
            : "it is not for the deployment on the signer's execution client"
        throw new GateError('FOREIGN_MESSAGE', `cannot sign this ${message.kind} message: ${reason}`, {
          kind: message.kind,
        })
      }

      const state = sources.getChainState()
      const refusal = state && checkNotInFuture(message, state, sources)
      if (refusal !== undefined) throw new RecordError('TOO_EARLY', refusal)

      // A copy only says who has sent a message, as a connection does. A record would make it wait for the disk, and
      // would use up the rate limit on records, which votes need.
      if (message.kind === 'DutyCopy') {
        assertNotInFuture({ slot: message.slot }, state)
        return key.signWithoutRecord(digest)
      }

      // A message that cannot conflict with others gets its own digest as its key, so it is recorded but never refused.
      const signOnceKey: SignOnceKey = getSignOnceKey(message) ?? {
        domain: message.kind,
        instance: digest,
        round: 0,
        type: 'operator',
      }
      const signature = signOnce(signOnceKey, digest, body)
      // A message about a duty is already safe against a power cut: `signOnce` has fsynced its record, or its slot was
      // reserved ahead (reservations.ts). Other messages share an asynchronous fsync, so that they do not block
      // duties.
      if (signOnceKey.slot === undefined) await key.flush()
      return signature
    },
  }
}
