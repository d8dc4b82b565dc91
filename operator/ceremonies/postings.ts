import type { Root } from '#common/ids.ts'
import type { AttemptId, SignedDealing } from '../ports/ceremony.ts'
import { computeCeremonyDigest, getDealingHash } from '../protocol/messages/ceremony.ts'
import type {
  DealingMessage,
  Endorsement,
  JoinMessage,
  ResultMessage,
  SignatureMessage,
} from '../protocol/messages/ceremony-codec.ts'
import type { Posting } from './bulletin-board.ts'

/** The messages that the board stores. */
export type BoardMessage = JoinMessage | DealingMessage | Endorsement

/** A signed dealing, and the hash by which choices and complaints name it. */
export type HashedDealing = SignedDealing & { readonly hash: Root }

/** The body that the board stores for each kind of statement. */
export type StatementBodies = {
  readonly join: JoinMessage
  readonly dealing: HashedDealing
  readonly result: ResultMessage
  readonly signature: SignatureMessage
}

/** Converts a decoded message to the form that the board stores. */
export function toPosting(
  context: AttemptId,
  message: BoardMessage,
  bytes: Uint8Array,
): Posting<keyof StatementBodies, StatementBodies[keyof StatementBodies]> {
  if (message.kind === 'result' || message.kind === 'signature') {
    return { kind: message.kind, author: message.member, body: message, bytes, signed: null }
  }

  const signed = { digest: () => computeCeremonyDigest(context, message), signature: message.signature }
  if (message.kind === 'join') return { kind: 'join', author: message.member, body: message, bytes, signed }

  const { dealing, signature } = message
  return {
    kind: 'dealing',
    author: dealing.dealer,
    body: { dealing, signature, hash: getDealingHash(context, dealing) },
    bytes,
    signed,
  }
}
