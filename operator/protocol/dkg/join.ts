import type { Hex, MemberIndex } from '../../../client/ids.ts'
import type { AttemptName, Dleq } from '../../core/ports/ceremony.ts'
import { type DleqStatement, verifyDleq } from '../bls/dleq.ts'
import { G } from '../bls/generators.ts'
import { bindingOf } from './context.ts'
import { joinKeyPoint } from './dealing.ts'

/**
 * The claim that a member holds the secret of its join key, in this ceremony and at this place.
 * Otherwise a member could join with a copy of another member's key, and deal badly. Complaints
 * about it would then open shares of that other member.
 */
export function possessionStatement(context: AttemptName, member: number, joinKey: Hex): DleqStatement {
  return { label: 'open-pools/dkg/join-key', binding: bindingOf(context, member), pairs: [[G, joinKeyPoint(joinKey, member)]] }
}

/**
 * Returns whether a member may join with this key: its proof holds. A key that is no valid point
 * passes too. Its member signed it, and is named for it.
 */
export function mayHold(
  context: AttemptName,
  { member, joinKey, proof }: { readonly member: MemberIndex; readonly joinKey: Hex; readonly proof: Dleq },
): boolean {
  let statement: DleqStatement
  try {
    statement = possessionStatement(context, member, joinKey)
  } catch {
    return true
  }
  return verifyDleq(statement, proof)
}
