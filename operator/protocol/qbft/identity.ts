import type { Address, MemberIndex, Root } from '../../../client/ids.ts'
import { BoundedMap } from '../../../ethereum/core/bounded-map.ts'
import type { OperatorKey } from '../../core/ports/signer.ts'
import type { EcdsaVerifier } from '../messages/ecdsa.ts'
import { recordsOf } from '../messages/operator-messages.ts'
import { qbftDigest } from '../messages/qbft.ts'
import type { QbftLimits } from '../messages/qbft-codec.ts'
import { decodeCertificate, encodeCertificate } from '../messages/qbft-codec.ts'
import type { PreparedCertificate, QbftInstance, QbftSettings, Statement } from './types.ts'

const DIGESTS_KEPT = 64

export type QbftIdentityOptions = {
  readonly instance: QbftInstance
  /** The EIP-712 domain separator of the contract. */
  readonly domainSeparator: Root
  readonly key: OperatorKey
  /** The members' operator addresses, in the order of places. */
  readonly members: readonly Address[]
  readonly verifyEcdsa: EcdsaVerifier
  readonly limits: QbftLimits
  /**
   * Called if nothing could be signed, because of an earlier message or the disk. This member is
   * silent then.
   */
  readonly onRefused: (reason: unknown) => void
}

export type QbftIdentity = Pick<QbftSettings, 'sign' | 'verify'> & {
  /**
   * Runs a step. Everything that `sign` records in it is on disk when it returns. Undefined if that
   * failed. Then nothing signed in it may leave.
   */
  durably<T>(step: () => T): T | undefined
  /** Returns where this member was before a restart. */
  resume(): { readonly round: number; readonly prepared: PreparedCertificate | undefined }
}

/** Signs and verifies statements for one agreement, and records them. */
export function qbftIdentity(options: QbftIdentityOptions): QbftIdentity {
  const { instance, domainSeparator, key, members, verifyEcdsa, limits } = options
  // All members sign the same few statements. So their digests are remembered.
  const digests = new BoundedMap<string, Root>(DIGESTS_KEPT)

  function digestOf(statement: Statement): Root {
    const { type, round, value, preparedRound, preparedValue } = statement
    const id = `${type}/${round}/${value}/${preparedRound}/${preparedValue}`
    const known = digests.get(id)
    if (known !== undefined) return known
    const digest = qbftDigest(domainSeparator, instance, statement)
    digests.set(id, digest)
    return digest
  }

  return {
    sign(statement, certificate) {
      const body = certificate === undefined ? undefined : encodeCertificate(certificate)
      try {
        return key.sign({ kind: 'qbft', domainSeparator, instance, statement }, body)
      } catch (refusal) {
        options.onRefused(refusal)
        return undefined
      }
    },
    durably(step) {
      try {
        return key.together(step)
      } catch (failure) {
        options.onRefused(failure)
        return undefined
      }
    },
    verify(signed) {
      const address = members[signed.sender - 1]
      return address !== undefined && verifyEcdsa({ digest: digestOf(signed), signature: signed.signature, address })
    },
    resume() {
      let round = 1
      let prepared: PreparedCertificate | undefined
      for (const said of key.recall(recordsOf(instance))) {
        round = Math.max(round, said.round)
        const certificate = said.body.length > 0 ? decodeCertificate(said.body, limits) : undefined
        if (certificate !== undefined && certificate.round > (prepared?.round ?? 0)) prepared = certificate
      }
      return { round, prepared }
    },
  }
}

/**
 * Returns the leader of each round: (pool + height + duty + round) mod n, as a member number
 * from 1.
 */
export function leaderOf(instance: QbftInstance, size: number): (round: number) => MemberIndex {
  const start = instance.poolId + instance.height + instance.duty
  return (round) => (((start + round - 1) % size) + 1) as MemberIndex
}
