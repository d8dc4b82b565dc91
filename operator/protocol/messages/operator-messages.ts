import type { Root, Slot } from '#common/ids.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import type { AttemptId } from '#operator/ports/ceremony.ts'
import type { CeremonyStatement, OperatorMessage, QbftInstance } from '#operator/ports/operator-messages.ts'
import type { SignOnceKey } from '#operator/ports/signer.ts'
import { attemptIdToHex } from '../dkg/context.ts'
import { INSTANCE_CODES } from '../qbft/types.ts'
import { computeCeremonyDigest, computeComplaintDigest } from './ceremony.ts'
import { computeCheckInDigest } from './check-in.ts'
import { computeTypedDigest, createStructHasher } from './eip712.ts'
import { computeParticipationDigest } from './participation.ts'
import { computeQbftDigest } from './qbft.ts'

const hashDutyCopy = createStructHasher('DutyCopy(uint256 slot,bytes recipients,uint256 repetition,bytes32 frameHash)')

/** Returns the EIP-712 digest that the operator key signs for a message. */
export function computeMessageDigest(message: OperatorMessage): Root {
  switch (message.kind) {
    case 'qbft':
      return computeQbftDigest(message.domainSeparator, message.instance, message.statement)
    case 'Participation':
    case 'SeenParticipation':
      return computeParticipationDigest(message.kind, message.domainSeparator, message)
    case 'CheckIn':
      return computeCheckInDigest(message.domainSeparator, message.timestamp)

    case 'DutyCopy': {
      const { domainSeparator, slot, repetition, frameHash } = message
      const recipients = bytesToHex(Uint8Array.from(message.recipients))
      return computeTypedDigest(domainSeparator, hashDutyCopy([slot, recipients, repetition, frameHash]))
    }

    case 'ceremony':
      return computeCeremonyDigest(message.context, message.statement)
    case 'complaint':
      return computeComplaintDigest(message.context, message.complaint, message.about)
  }
}

/** Far more attempts than one draw can have, so the heights of two draws never collide. */
const MAX_ATTEMPTS_PER_DRAW = 2 ** 20

/**
 * Returns the QBFT height for one attempt at a ceremony. A duty uses its slot as the height, but a ceremony has none.
 */
export const getAttemptHeight = ({ drawId, attempt }: Pick<AttemptId, 'drawId' | 'attempt'>): number =>
  drawId * MAX_ATTEMPTS_PER_DRAW + attempt

/**
 * Returns the part of `SignOnceKey` that all statements of a QBFT instance share. Codes below `INSTANCE_CODES.ceremony`
 * are validator duties, whose height is their slot. A ceremony gets no `slot`, and the signer always syncs records
 * without one to disk, so that the ceremony can go on after a power cut.
 */
export function getRecordScope({
  poolId,
  height,
  duty,
}: QbftInstance): Pick<SignOnceKey, 'domain' | 'instance' | 'slot'> {
  const scope = { domain: 'QbftMessage', instance: `${poolId}/${height}/${duty}` }
  return duty < INSTANCE_CODES.ceremony ? { ...scope, slot: height as Slot } : scope
}

/** Returns the member that signs a statement of a ceremony. */
function getAuthor(statement: CeremonyStatement): number {
  return statement.kind === 'dealing' ? statement.dealing.dealer : statement.member
}

/**
 * Returns the key by which the signer prevents equivocation: it signs at most one message for each key. The key depends
 * on signed fields only, so a compromised operator process cannot get a second signature by varying other fields.
 * Undefined if two different messages of this kind do no harm.
 */
export function getSignOnceKey(message: OperatorMessage): SignOnceKey | undefined {
  if (message.kind === 'qbft')
    return { ...getRecordScope(message.instance), round: message.statement.round, type: message.statement.type }
  if (message.kind !== 'ceremony' && message.kind !== 'complaint') return undefined

  // The type includes the member index, because in a rotation one producer may act as two members.
  const type =
    message.kind === 'ceremony'
      ? `${message.statement.kind}/${getAuthor(message.statement)}`
      : `complaint/${message.complaint.dealer}/${message.about}`
  return { domain: 'Ceremony', instance: attemptIdToHex(message.context), round: message.context.drawId, type }
}
