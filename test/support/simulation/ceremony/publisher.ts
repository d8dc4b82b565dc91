import { computeThreshold, encodeMemberBitmap } from '#client/rules/cluster.ts'
import type { BlsSignature, MemberIndex, ProducerId } from '#common/ids.ts'
import type { Call } from '#contracts/ports.ts'
import type { AttemptContext, CeremonyResult } from '#operator/ports/ceremony.ts'
import { publicKeyToEip2537, signatureToEip2537 } from '#operator/protocol/bls/points.ts'
import { aggregateSignatures } from '#operator/protocol/bls/signatures.ts'
import { toG1Struct, toG2Struct } from '#operator/protocol/bls/words.ts'
import { computeResultDigest } from '#operator/protocol/messages/ceremony.ts'
import { packPublicShares } from '#operator/protocol/messages/public-shares.ts'
import { signRootWith } from '#operator/signer/keys/signing-key.ts'
import { type CeremonyChain, POOL } from '../keygen/chain.ts'
import { deriveSigningSecret } from '../rotation/node.ts'

type Options = {
  readonly seed: number
  readonly chain: CeremonyChain
  readonly context: AttemptContext
  readonly drawn: readonly ProducerId[]
  /** Empty in a key generation. */
  readonly current: readonly ProducerId[]
  readonly byzantine: readonly ProducerId[]
}

/** Sends a result for the Byzantine members, out of turn. Honest members never see their endorsements. */
export class Publisher {
  readonly #options: Options
  readonly #signatures = new Map<ProducerId, BlsSignature>()
  #unsent: CeremonyResult | undefined

  constructor(options: Options) {
    this.#options = options
  }

  setResult(result: CeremonyResult): void {
    const { seed, context, byzantine } = this.#options
    this.#unsent = result

    const digest = computeResultDigest(context, result)
    for (const id of byzantine) this.addSignature(id, signRootWith(deriveSigningSecret(seed, id), digest))
  }

  addSignature(by: ProducerId, signature: BlsSignature): void {
    const { drawn, current } = this.#options
    this.#signatures.set(by, signature)

    const isEndorsed = [drawn, current].every((ids) => this.#listSigners(ids).length >= computeThreshold(ids.length))
    if (this.#unsent === undefined || !isEndorsed) return
    void this.#send(this.#unsent)
    this.#unsent = undefined
  }

  #listSigners(cluster: readonly ProducerId[]): readonly MemberIndex[] {
    return cluster.flatMap((id, at) => (this.#signatures.has(id) ? [(at + 1) as MemberIndex] : []))
  }

  async #send({ groupKey, publicShares, transcriptRoot }: CeremonyResult): Promise<void> {
    const { chain, context, drawn, current, byzantine } = this.#options
    const { signal } = new AbortController()
    const signatures = [...drawn, ...current].flatMap((id) => this.#signatures.get(id) ?? [])
    const result = {
      attempt: context.attempt,
      publicShares: packPublicShares(publicShares),
      transcriptRoot,
      members: encodeMemberBitmap(this.#listSigners(drawn)),
      dealers: encodeMemberBitmap(this.#listSigners(current)),
      signature: toG2Struct(signatureToEip2537(aggregateSignatures(signatures))),
    }
    const evidence = current.length === 0 ? undefined : await chain.termEvidence.getEndTermArgs(POOL, signal)
    const call: Call =
      evidence === undefined
        ? {
            contract: 'ceremonies',
            method: 'completeDkg',
            args: [POOL, toG1Struct(publicKeyToEip2537(groupKey)), result],
          }
        : { contract: 'ceremonies', method: 'endTerm', args: [POOL, result, ...evidence] }
    // Each sends it, because the time until inclusion is random.
    await Promise.all(byzantine.map((id) => chain.contracts(id).send(call, signal)))
  }
}
