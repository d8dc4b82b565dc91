import type { EcdsaSignature, Hex, Root } from '../../client/ids.ts'
import type { Posting } from '../ceremonies/board.ts'
import type { Complaint, Dealing, Dleq } from '../core/ports/ceremony.ts'
import { ceremonyDigest, complaintDigest, dealingHash } from '../protocol/messages/ceremony.ts'
import { rotationResultDigest } from '../protocol/messages/rotation.ts'
import type { RotationMessage } from '../protocol/messages/rotation-codec.ts'
import type { RotationSetup } from './types.ts'

/** What members of a rotation say on the board. */
export type BoardMessage = Exclude<RotationMessage, { kind: 'qbft' | 'absence' }>

export type ComplaintBody = { readonly complaint: Complaint; readonly about: Root; readonly signature: EcdsaSignature }
/** A result, and the digest that members sign. */
export type ResultBody = Extract<BoardMessage, { kind: 'result' }> & { readonly digest: Root }

export type Kinds = {
  readonly join: { readonly joinKey: Hex; readonly proof: Dleq; readonly signature: EcdsaSignature }
  readonly dealing: { readonly dealing: Dealing; readonly hash: Root; readonly signature: EcdsaSignature }
  readonly result: ResultBody
  readonly signature: Extract<BoardMessage, { kind: 'signature' }>
} & { readonly [K in `complaint/${number}`]: ComplaintBody }

/** Converts a message into a posting, and passes it to `take`. */
export function post<R>(
  { view, rotations }: Pick<RotationSetup, 'view' | 'rotations'>,
  { message, bytes }: { readonly message: BoardMessage; readonly bytes: Uint8Array },
  take: <K extends keyof Kinds & string>(posting: Posting<K, Kinds[K]>) => R,
): R {
  switch (message.kind) {
    case 'join': {
      const { member, joinKey, proof, signature } = message
      const sealed = { digest: () => ceremonyDigest(view, message), signature }
      return take({ kind: 'join', author: member, body: { joinKey, proof, signature }, bytes, sealed })
    }
    case 'dealing': {
      const { dealing, signature } = message
      const sealed = { digest: () => ceremonyDigest(view, message), signature }
      return take({
        kind: 'dealing',
        author: dealing.dealer,
        body: { dealing, hash: dealingHash(view, dealing), signature },
        bytes,
        sealed,
      })
    }
    case 'complaint': {
      const { complaint, about, signature } = message
      const sealed = { digest: () => complaintDigest(view, complaint, about), signature }
      return take({ kind: `complaint/${complaint.dealer}`, author: complaint.member, body: { complaint, about, signature }, bytes, sealed })
    }
    case 'result': {
      const digest = rotationResultDigest({ ...view, contract: rotations }, message)
      return take({ kind: 'result', author: message.member, body: { ...message, digest }, bytes, sealed: null })
    }
    case 'signature':
      return take({ kind: 'signature', author: message.member, body: message, bytes, sealed: null })
  }
}
