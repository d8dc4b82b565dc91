import { computeThreshold } from '#client/rules/cluster.ts'
import type { EcdsaSignature, MemberIndex, Root } from '#common/ids.ts'
import { signEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { computeQbftDigest } from '#operator/protocol/messages/qbft.ts'
import { computeValueRoot } from '#operator/protocol/qbft/session.ts'
import type {
  QbftInstance,
  QbftMessage,
  SignedStatement,
  Statement,
  StatementMessage,
} from '#operator/protocol/qbft/types.ts'
import { MAX_ROUND, ZERO_ROOT } from '#operator/protocol/qbft/types.ts'
import { deriveFaultyKey } from '#test/support/simulation/keygen/simulation.ts'

/** Members of the largest cluster, the one under test and the one that floods it. */
export const SIZE = 24
export const SELF = 1
export const PEER = 2
const QUORUM = computeThreshold(SIZE)

export type QbftKind = 'prepare' | 'proposal' | 'commit' | 'round-change' | 'decided'
/** Generates the most expensive messages that a member can send: each one new, and as validly signed as possible. */
export type Flood<Message> = (at: number) => Message

const FORGED = `0x${'11'.repeat(64)}1b` as EcdsaSignature
const rootAt = (at: number): Root => `0x${at.toString(16).padStart(64, '0')}` as Root
const roundAt = (at: number): number => 1 + (at % MAX_ROUND)

/** A flood of each kind for an instance. `valueBytes`: of a value, when one is proposed. */
export function qbftFloods(
  domainSeparator: Root,
  instance: QbftInstance,
  valueBytes: number,
  author = PEER,
): Readonly<Record<QbftKind, Flood<QbftMessage>>> {
  const by = (
    sender: number,
    change: Pick<Statement, 'type' | 'round' | 'value'> & Partial<Statement>,
  ): SignedStatement => {
    const statement = { preparedRound: 0, preparedValue: ZERO_ROOT, ...change }
    const signature = signEcdsa(computeQbftDigest(domainSeparator, instance, statement), deriveFaultyKey(sender))
    return { ...statement, sender: sender as MemberIndex, signature }
  }

  const toMessage = (signed: SignedStatement): StatementMessage => ({
    kind: 'statement',
    signed,
    roundChanges: [],
    prepares: [],
    value: undefined,
  })

  const valueAt = (at: number): Uint8Array => {
    const value = new Uint8Array(valueBytes)
    new DataView(value.buffer).setUint32(0, at)
    return value
  }

  // One short of a quorum, from members that really signed it: the last signature is forged.
  const agreed = valueAt(0)
  const proof = Array.from({ length: QUORUM }, (_, at) =>
    by(PEER + 1 + at, { type: 'commit', round: 1, value: computeValueRoot(agreed) }),
  )
  const almost = [
    ...proof.slice(1),
    { ...by(author, { type: 'commit', round: 1, value: computeValueRoot(agreed) }), signature: FORGED },
  ]
  return {
    prepare: (at) => toMessage(by(author, { type: 'prepare', round: roundAt(at), value: rootAt(at) })),
    proposal: (at) => ({
      ...toMessage(by(author, { type: 'prepare', round: 1, value: computeValueRoot(valueAt(at)) })),
      value: valueAt(at),
    }),
    commit: (at) => toMessage(by(author, { type: 'commit', round: roundAt(at), value: rootAt(at) })),
    'round-change': (at) => toMessage(by(author, { type: 'round-change', round: roundAt(at + 1), value: ZERO_ROOT })),
    decided: () => ({ kind: 'decided', proof: almost, value: agreed }),
  }
}
