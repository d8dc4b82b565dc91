import type { Root } from '#common/ids.ts'
import type { DecidedMessage, Decision, QbftSettings, SignedStatement, StatementType } from './types.ts'
import { ZERO_ROOT } from './types.ts'

export type Verify = (signed: SignedStatement) => boolean

type QuorumCheck = {
  readonly statements: readonly SignedStatement[]
  readonly quorum: number
  readonly type: StatementType
  readonly round: number
  /** The value root that all statements must have. Undefined if they may differ. */
  readonly value: Root | undefined
}

/**
 * Returns whether these are a quorum of signed statements, by different members, of one type, round
 * and value.
 */
function isQuorum({ statements, quorum, type, round, value }: QuorumCheck, verify: Verify): boolean {
  if (statements.length < quorum) return false

  const senders = new Set<number>()

  for (const statement of statements) {
    if (statement.type !== type || statement.round !== round) return false
    if (value !== undefined && statement.value !== value) return false
    senders.add(statement.sender)
  }

  return senders.size === statements.length && statements.every(verify)
}

/** Returns whether a round change names either a value prepared in an earlier round, or no value and no round. */
function isWellFormedRoundChange({ type, round, value, preparedRound, preparedValue }: SignedStatement): boolean {
  if (type !== 'round-change' || round < 2 || value !== ZERO_ROOT) return false
  return preparedRound < round && (preparedRound === 0) === (preparedValue === ZERO_ROOT)
}

/**
 * Algorithm 4:5 (HighestPrepared) of Moniz 2020. Returns the round change with the highest prepared round, whose value
 * the leader must propose. Undefined if none has prepared a value.
 */
export function findHighestPrepared(roundChanges: readonly SignedStatement[]): SignedStatement | undefined {
  let highest: SignedStatement | undefined
  for (const change of roundChanges) if (change.preparedRound > (highest?.preparedRound ?? 0)) highest = change
  return highest
}

export type ProposalJustification = {
  readonly round: number
  readonly root: Root
  readonly roundChanges: readonly SignedStatement[]
  readonly prepares: readonly SignedStatement[]
  readonly quorum: number
}

/**
 * Algorithm 4:3 (JustifyPrePrepare). Round 1 needs no justification. A later round needs a quorum of round changes, and
 * a quorum of prepares for the highest value that they have prepared, if any.
 * @returns 'free' if the leader could choose any value, 'prepared' if a quorum has prepared this value, and undefined
 * if the proposal is not justified.
 */
export function justifyProposal(proposal: ProposalJustification, verify: Verify): 'free' | 'prepared' | undefined {
  const { round, root, roundChanges, prepares, quorum } = proposal
  if (round === 1) return roundChanges.length === 0 && prepares.length === 0 ? 'free' : undefined
  if (!roundChanges.every(isWellFormedRoundChange)) return undefined
  if (!isQuorum({ statements: roundChanges, quorum, type: 'round-change', round, value: ZERO_ROOT }, verify))
    return undefined

  const highest = findHighestPrepared(roundChanges)
  if (highest === undefined) return prepares.length === 0 ? 'free' : undefined
  if (highest.preparedValue !== root || !isPrepared({ roundChange: highest, prepares, quorum }, verify))
    return undefined
  return 'prepared'
}

/**
 * Algorithm 4:1 (JustifyRoundChange). The paper checks a whole quorum of round changes. We check each one on arrival:
 * it must carry the quorum of prepares for the value that it names. Does not verify its own signature.
 */
export function justifyRoundChange(
  {
    statement,
    prepares,
    quorum,
  }: { readonly statement: SignedStatement; readonly prepares: readonly SignedStatement[]; readonly quorum: number },
  verify: Verify,
): boolean {
  return isWellFormedRoundChange(statement) && isPrepared({ roundChange: statement, prepares, quorum }, verify)
}

/** Returns whether a quorum has prepared what a round change names, if it names anything. */
function isPrepared(
  {
    roundChange: { preparedRound: round, preparedValue: value },
    prepares,
    quorum,
  }: { readonly roundChange: SignedStatement; readonly prepares: readonly SignedStatement[]; readonly quorum: number },
  verify: Verify,
): boolean {
  return round === 0
    ? prepares.length === 0
    : isQuorum({ statements: prepares, quorum, type: 'prepare', round, value }, verify)
}

/**
 * Algorithm 2:8. Returns the decision that a DECIDED message proves. Undefined unless its proof is a quorum of commits
 * of one round, for the value that it carries.
 */
export function justifyDecision(
  { proof, value }: DecidedMessage,
  { quorum, computeRoot }: Pick<QbftSettings, 'quorum' | 'computeRoot'>,
  verify: Verify,
): Decision | undefined {
  const round = proof[0]?.round
  if (round === undefined) return undefined

  const root = computeRoot(value)
  if (!isQuorum({ statements: proof, quorum, type: 'commit', round, value: root }, verify)) return undefined
  return { round, root, value, proof }
}
