import type { EcdsaSignature, Hex, Root } from '../../../client/ids.ts'
import type { Complaint, Dealing, Dleq } from '../../core/ports/ceremony.ts'
import type { RotationView } from '../../core/ports/rotation.ts'
import { ceremonyDigest, complaintDigest, dealingHash } from '../../protocol/messages/ceremony.ts'
import type { RotationMessage } from '../../protocol/messages/rotation-codec.ts'
import type { Rotation } from '../../protocol/state/attempts.ts'
import type { Posting } from '../board.ts'
import { type EndorsementKinds, endorsementPosting } from '../run.ts'
import type { Ceremony } from '../types.ts'

/** A rotation with its members: the next cluster, then the present one. */
export type RotationSetup = Rotation & Pick<Ceremony, 'members'>

/** What members of a rotation say on the board. */
export type BoardMessage = Exclude<RotationMessage, { kind: 'qbft' }>

export type ComplaintBody = { readonly complaint: Complaint; readonly about: Root; readonly signature: EcdsaSignature }

export type Kinds = {
  readonly join: { readonly joinKey: Hex; readonly proof: Dleq; readonly signature: EcdsaSignature }
  readonly dealing: { readonly dealing: Dealing; readonly hash: Root; readonly signature: EcdsaSignature }
} & EndorsementKinds & { readonly [K in `complaint/${number}`]: ComplaintBody }

/** Converts a message into a posting, and passes it to `take`. */
export function post<R>(
  view: RotationView,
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
    case 'result':
    case 'signature':
      return take(endorsementPosting(message, bytes))
  }
}
