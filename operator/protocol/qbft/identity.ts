import { BoundedMap } from '#common/bounded-map.ts'
import type { Address, EcdsaSignature, MemberIndex, Root } from '#common/ids.ts'
import type { OperatorKey } from '#operator/ports/signer.ts'
import type { EcdsaVerifier } from '../messages/ecdsa.ts'
import { getRecordScope } from '../messages/operator-messages.ts'
import { computeQbftDigest } from '../messages/qbft.ts'
import type { QbftLimits } from '../messages/qbft-codec.ts'
import { decodeCertificate, encodeCertificate } from '../messages/qbft-codec.ts'
import type { PreparedCertificate, QbftInstance, QbftSettings, Statement } from './types.ts'

const DIGEST_CACHE_SIZE = 64

export type QbftIdentityOptions = {
  readonly instance: QbftInstance
  /** The EIP-712 domain separator of the contract. */
  readonly domainSeparator: Root
  readonly key: OperatorKey
  /** The members' operator addresses, ordered by member index. */
  readonly members: readonly Address[]
  readonly verifyEcdsa: EcdsaVerifier
  readonly limits: QbftLimits
  /** Called if the signer refuses or fails, for example after a conflicting message or a disk error. */
  readonly onRefused: (reason: unknown) => void
}

/** The round and the prepared certificate that a member had before a restart. */
export type QbftResumption = { readonly round: number; readonly prepared: PreparedCertificate | undefined }

export type QbftIdentity = Pick<QbftSettings, 'verify'> & {
  /** Signs a statement, and records it with its certificate. Undefined if that is refused. */
  sign(statement: Statement, certificate?: PreparedCertificate): Promise<EcdsaSignature | undefined>
  /**
   * Reads from the signer what this member has signed in this instance. Undefined if that fails: the member must then
   * not take part, because it might contradict itself.
   */
  resume(): Promise<QbftResumption | undefined>
}

/** Returns the functions that sign and verify the statements of one QBFT instance with operator keys. */
export function createQbftIdentity(options: QbftIdentityOptions): QbftIdentity {
  const { instance, domainSeparator, key, members, verifyEcdsa, limits } = options
  // All members sign the same few statements, so their digests are cached.
  const digests = new BoundedMap<string, Root>(DIGEST_CACHE_SIZE)

  function getDigest(statement: Statement): Root {
    const { type, round, value, preparedRound, preparedValue } = statement
    const id = `${type}/${round}/${value}/${preparedRound}/${preparedValue}`
    const cached = digests.get(id)
    if (cached !== undefined) return cached

    const digest = computeQbftDigest(domainSeparator, instance, statement)
    digests.set(id, digest)
    return digest
  }

  async function resume(): Promise<QbftResumption> {
    let round = 1
    let prepared: PreparedCertificate | undefined

    for (const record of await key.listSigned(getRecordScope(instance))) {
      round = Math.max(round, record.round)

      const certificate = record.body.length > 0 ? decodeCertificate(record.body, limits) : undefined
      if (certificate !== undefined && certificate.round > (prepared?.round ?? 0)) prepared = certificate
    }

    return { round, prepared }
  }

  function reportRefusal(reason: unknown): undefined {
    options.onRefused(reason)
  }

  return {
    sign(statement, certificate) {
      const body = certificate === undefined ? undefined : encodeCertificate(certificate)
      return key.sign({ kind: 'qbft', domainSeparator, instance, statement }, body).catch(reportRefusal)
    },
    verify(signed) {
      const address = members[signed.sender - 1]
      return address !== undefined && verifyEcdsa({ digest: getDigest(signed), signature: signed.signature, address })
    },
    resume: () => resume().catch(reportRefusal),
  }
}

/**
 * Returns the paper's leader(λ, round): round robin over the member indices (from 1). The first leader depends on the
 * pool, the height and the duty, so the load is spread.
 */
export function createLeaderSchedule(instance: QbftInstance, size: number): (round: number) => MemberIndex {
  const start = instance.poolId + instance.height + instance.duty
  return (round) => (((start + round - 1) % size) + 1) as MemberIndex
}
