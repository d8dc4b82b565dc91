import type { BlsSignature, MemberIndex, PublicKey, Root } from '#common/ids.ts'
import type { CeremonyResult, ShareHolder } from '../ports/ceremony.ts'
import { g1FromCompressed, g1FromPublicShare } from '../protocol/bls/points.ts'
import { haveDegreeBelow } from '../protocol/bls/polynomials.ts'
import { computeResultDigest } from '../protocol/messages/ceremony.ts'
import type { Endorsement, ResultMessage, SignatureMessage } from '../protocol/messages/ceremony-codec.ts'
import { listMemberIndices } from './attempts.ts'
import type { AttemptRun } from './run.ts'

/** A result, and the digest that members sign. */
export type ProvenResult = { readonly result: CeremonyResult; readonly digest: Root }

/** The members that have signed a result, and the sum of their signatures. */
export type ResultSignature = { readonly members: readonly MemberIndex[]; readonly signature: BlsSignature }

/**
 * Collects and verifies the signatures with which a ceremony ends, after the members have computed their key shares.
 * There are two kinds of messages, and each message is verified only once:
 * - `result`: a member of the newly drawn cluster signs the result with its new share, which proves that it holds the
 * share.
 * - `signature`: a producer endorses the result with its registered signing key. The contract needs a threshold t of
 * these from the drawn cluster, and in a rotation also from the current cluster.
 */
export class Endorsements {
  readonly #run: Pick<AttemptRun, 'ports' | 'ceremony' | 'session'>
  readonly #digests = new Map<ResultMessage, Root>()
  readonly #verdicts = new Map<Endorsement, boolean>()
  /**
   * The result that t members have sent. It is unique, because t is more than half of the cluster and only each
   * member's first result counts. `matchesKey` caches `#matchesKey`.
   */
  #quorumResult: (ProvenResult & { readonly matchesKey: boolean }) | undefined

  constructor(run: Pick<AttemptRun, 'ports' | 'ceremony' | 'session'>) {
    this.#run = run
  }

  /** Returns the result for which t members have proven their shares. Undefined until then. */
  findProvenResult(): ProvenResult | undefined {
    this.#quorumResult ??= this.#findQuorumResult()
    return this.#quorumResult?.matchesKey && this.listHolders().length >= this.#run.ceremony.context.threshold
      ? this.#quorumResult
      : undefined
  }

  /** Returns the drawn members that have proven their shares of that result. */
  listHolders(): readonly MemberIndex[] {
    return this.listPartials().map(({ member }) => member)
  }

  /** Returns the partial signatures with which these members have proven their shares. */
  listPartials(): readonly ShareHolder[] {
    const matching = this.#listResults().filter((message) => this.#getDigest(message) === this.#quorumResult?.digest)
    return this.#filterValid(matching, (message) => [message.publicShares[message.member - 1], message.partial]).map(
      ({ member, partial }) => ({
        member,
        partial,
      }),
    )
  }

  /** Returns the members whose producer has not sent its endorsement. */
  listUnsigned(): readonly MemberIndex[] {
    const { members } = this.#run.ceremony
    const signerIds = new Set(
      [...this.#run.session.board.getFirstStatements('signature').keys()].map((member) => members[member - 1]?.id),
    )
    return listMemberIndices(members.length).filter((member) => !signerIds.has(members[member - 1]?.id))
  }

  /**
   * Returns the aggregate endorsement of the result. Undefined while a cluster has fewer than t valid ones. A drawn
   * member counts only if it has proven its share. The signature of a producer in both clusters is added twice.
   */
  aggregateSignatures(): ResultSignature | undefined {
    const { ports, ceremony, session } = this.#run
    const received = [...session.board.getFirstStatements('signature').values()]
    // Verification is expensive, so it waits until enough signatures have arrived.
    if (this.#selectSigners(received) === undefined) return undefined

    const signers = this.#selectSigners(
      this.#filterValid(received, ({ member, signature }) => [ceremony.members[member - 1]?.signingKey, signature]),
    )
    return (
      signers && {
        members: signers.map(({ member }) => member),
        signature: ports.scheme.aggregate(signers.map(({ signature }) => signature)),
      }
    )
  }

  /**
   * Selects exactly a threshold of signatures from each cluster. Undefined if there are too few. Member indices up to
   * `context.size` are the drawn cluster, and those above are the current cluster of a rotation. A producer in both
   * clusters sends one signature, which counts for both of its indices.
   */
  #selectSigners(signed: readonly SignatureMessage[]): readonly Omit<SignatureMessage, 'kind'>[] | undefined {
    const { context, members } = this.#run.ceremony
    const byProducer = new Map(signed.map(({ member, signature }) => [members[member - 1]?.id, signature]))
    const holders = this.listHolders()
    const signers = members.flatMap(({ id }, i) => {
      const member = (i + 1) as MemberIndex
      const signature = byProducer.get(id)
      return signature !== undefined && (member > context.size || holders.includes(member))
        ? [{ member, signature }]
        : []
    })
    // Each signer beyond t would cost 8,000 gas.
    const currentThreshold = context.current?.threshold ?? 0
    const drawn = signers.filter(({ member }) => member <= context.size).slice(0, context.threshold)
    const chosen = [...drawn, ...signers.filter(({ member }) => member > context.size).slice(0, currentThreshold)]
    return chosen.length < context.threshold + currentThreshold ? undefined : chosen
  }

  #listResults(): readonly ResultMessage[] {
    return [...this.#run.session.board.getFirstStatements('result').values()]
  }

  #getDigest(message: ResultMessage): Root {
    const digest = this.#digests.get(message) ?? computeResultDigest(this.#run.ceremony.context, message)
    this.#digests.set(message, digest)
    return digest
  }

  #findQuorumResult(): (ProvenResult & { readonly matchesKey: boolean }) | undefined {
    const { poolId, drawId, threshold } = this.#run.ceremony.context
    const all = this.#listResults()
    if (all.length < threshold) return undefined

    const result = all.find(
      (candidate) => all.filter((other) => this.#getDigest(other) === this.#getDigest(candidate)).length >= threshold,
    )
    if (result === undefined) return undefined

    const matchesKey = this.#matchesKey(result)
    if (!matchesKey)
      this.#run.ports.log.error('the drawn members proved shares of a different key', { pool: poolId, drawId })
    return { result, digest: this.#getDigest(result), matchesKey }
  }

  /** Returns whether any t of the public shares interpolate to the group key, and a rotation has kept that key. */
  #matchesKey({ groupKey, publicShares }: CeremonyResult): boolean {
    const { context } = this.#run.ceremony
    if (context.current !== undefined && groupKey !== context.current.groupKey) return false

    try {
      return haveDegreeBelow(context.threshold, [g1FromCompressed(groupKey), ...publicShares.map(g1FromPublicShare)])
    } catch {
      return false
    }
  }

  /** Returns the messages with a valid signature. Verifies new ones as a batch, and one by one only if that fails. */
  #filterValid<Message extends Endorsement>(
    all: readonly Message[],
    getKeyAndSignature: (message: Message) => readonly [PublicKey | undefined, BlsSignature],
  ): readonly Message[] {
    const { ports, ceremony } = this.#run
    const digest = this.#quorumResult?.digest
    if (digest === undefined) return []

    const unverified = all.flatMap((message) => {
      const [publicKey, signature] = getKeyAndSignature(message)
      return publicKey === undefined || this.#verdicts.has(message) ? [] : [{ message, publicKey, signature }]
    })
    const areAllValid = unverified.length > 1 && ports.scheme.verifyEach(unverified, digest)

    for (const { message, publicKey, signature } of unverified) {
      const isValid = areAllValid || ports.scheme.verify(publicKey, digest, signature)
      this.#verdicts.set(message, isValid)
      if (isValid) continue

      const { poolId, drawId } = ceremony.context
      const producer = ceremony.members[message.member - 1]?.id
      ports.log.warn('ignoring a member’s invalid signature of a ceremony result', {
        pool: poolId,
        drawId,
        kind: message.kind,
        producer,
      })
    }

    return all.filter((message) => this.#verdicts.get(message))
  }
}
