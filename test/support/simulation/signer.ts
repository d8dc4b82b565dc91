import type { Epoch, MemberIndex, PartialSignature, PoolId, Root } from '#common/ids.ts'
import type { AttestationDataValue } from '#ethereum/ports/beacon.ts'
import type { DutyToSign, OperatorKey, RecordedMessage, ShareSigner } from '#operator/ports/signer.ts'
import { computeMessageDigest, getSignOnceKey } from '#operator/protocol/messages/operator-messages.ts'
import type { Reserved } from '#operator/signer/protection/reservations.ts'
import { getRequestRoot } from '../duty-messages.ts'
import type { SimCrypto, SimPoolKeys } from './crypto.ts'
import type { Attestation } from './invariants.ts'

/** What survives a crash: the records of the operator key's messages, and the slashing history. */
export type Disk = {
  readonly signedMessages: Map<string, Map<string, RecordedMessage>>
  /**
   * Functions that undo the writes since the last sync, in the order of writing. A power loss undoes the last of them.
   */
  readonly unsynced: (() => void)[]
  /** What was reserved last, and before the last power cut. */
  reserved: Reserved
  lost: Reserved
  readonly attestations: Map<PoolId, { readonly source: Epoch; readonly target: Epoch; readonly root: Root }[]>
  readonly blocks: Map<PoolId, Map<number, Root>>
}

const NOTHING: Reserved = { slot: -1, sourceEpoch: -1, targetEpoch: -1 }

export function createDisk(): Disk {
  return {
    signedMessages: new Map(),
    unsynced: [],
    reserved: NOTHING,
    lost: NOTHING,
    attestations: new Map(),
    blocks: new Map(),
  }
}

/**
 * Simulates a power loss, which undoes the last unsynced writes. Nothing new is signed for the slots that were
 * reserved.
 */
export function cutPower(disk: Disk, countLost: (unsynced: number) => number): void {
  for (let left = countLost(disk.unsynced.length); left > 0; left--) disk.unsynced.pop()?.()
  disk.unsynced.length = 0
  disk.lost = disk.reserved
}

/** The operator key behind its gate. `afterWrite` runs once the record is durable and before the signature is returned. */
export function createGatedKey(options: {
  readonly disk: Disk
  readonly operator: ReturnType<SimCrypto['operator']>
  readonly afterWrite: () => void
  readonly onOperatorSigned?: (messageKey: string, digest: Root) => void
}): OperatorKey {
  const { disk, operator, afterWrite, onOperatorSigned } = options
  return {
    address: operator.address,
    async sign(message, body = new Uint8Array(0)) {
      const digest = computeMessageDigest(message)
      const key = getSignOnceKey(message) ?? { domain: message.kind, instance: digest, round: 0, type: '' }
      const records = disk.signedMessages.get(`${key.domain}/${key.instance}`) ?? new Map<string, RecordedMessage>()
      const messageKey = `${key.round}/${key.type}`
      const known = records.get(messageKey)
      if (known !== undefined && known.digest !== digest)
        throw new Error(`gate: another ${messageKey} was signed in ${key.instance}`)

      if (known === undefined) {
        if (key.slot !== undefined && key.slot <= disk.lost.slot)
          throw new Error(`gate: ${messageKey} of ${key.instance} may have been signed`)
        records.set(messageKey, { round: key.round, type: key.type, digest, body })
        if (key.slot !== undefined && key.slot <= disk.reserved.slot)
          disk.unsynced.push(() => records.delete(messageKey))
        else disk.unsynced.length = 0
      }

      disk.signedMessages.set(`${key.domain}/${key.instance}`, records)
      onOperatorSigned?.(`${key.domain}/${key.instance}/${messageKey}`, digest)
      afterWrite()
      return operator.sign(digest)
    },
    async reserveSlots({ slot, vote = disk.reserved }) {
      disk.reserved = { slot, sourceEpoch: vote.sourceEpoch, targetEpoch: vote.targetEpoch }
      disk.unsynced.length = 0
    },
    listSigned: async ({ domain, instance }) => [...(disk.signedMessages.get(`${domain}/${instance}`)?.values() ?? [])],
  }
}

/** A key without a gate, as a faulty member has it. */
export function createUngatedKey(operator: ReturnType<SimCrypto['operator']>): OperatorKey {
  return {
    address: operator.address,
    sign: async (message) => operator.sign(computeMessageDigest(message)),
    reserveSlots: async () => {},
    listSigned: async () => [],
  }
}

type Share = { readonly keys: SimPoolKeys; readonly member: MemberIndex }

/**
 * Returns a signer with the slashing protection of EIP-3076, over the whole history. `onSigned` feeds the invariants.
 */
export function createProtectedSigner(options: {
  readonly disk: Disk
  readonly getShare: (poolId: PoolId) => Share
  readonly onSigned: (signed: {
    readonly poolId: PoolId
    readonly kind: string
    readonly root: Root
    readonly attestation: Attestation | undefined
  }) => void
  readonly afterWrite: () => void
}): ShareSigner {
  const { disk, getShare, onSigned, afterWrite } = options

  function sign(poolId: PoolId, kind: string, root: Root, attestation?: Attestation): PartialSignature {
    const { keys, member } = getShare(poolId)
    onSigned({ poolId, kind, root, attestation })
    afterWrite()
    return keys.sign(member, root)
  }

  /** Unless it was reserved, a record is synced, and with it all that was written before. */
  function keep(isReserved: boolean, undo: () => void): void {
    if (isReserved) disk.unsynced.push(undo)
    else disk.unsynced.length = 0
  }

  function checkAttestation(poolId: PoolId, data: AttestationDataValue, signingRoot: Root): string | undefined {
    const sourceEpoch = data.source.epoch
    const targetEpoch = data.target.epoch
    if (sourceEpoch >= targetEpoch && sourceEpoch > 0) return 'source not before target'

    const isKnown = disk.attestations.get(poolId)?.some(({ root }) => root === signingRoot)
    if (!isKnown && (targetEpoch <= disk.lost.targetEpoch || sourceEpoch < disk.lost.sourceEpoch))
      return 'may have been attested'

    for (const { source, target, root } of disk.attestations.get(poolId) ?? []) {
      if (root === signingRoot) continue
      if (target === targetEpoch) return 'double vote'
      if ((source < sourceEpoch && targetEpoch < target) || (sourceEpoch < source && target < targetEpoch))
        return 'surround vote'
    }

    return undefined
  }

  function check({ poolId, message }: DutyToSign, root: Root): string | undefined {
    if (message.type === 'attestation') return checkAttestation(poolId, message.data, root)

    const known = message.type === 'block' ? disk.blocks.get(poolId)?.get(message.header.slot) : undefined
    return known === undefined || known === root ? undefined : 'double proposal'
  }

  return {
    pools: () => [],
    async sign(request) {
      const { poolId, message } = request
      const root = getRequestRoot(request)
      const broken = check(request, root)
      if (broken !== undefined) throw new Error(broken)

      if (message.type === 'attestation') {
        const source = message.data.source.epoch
        const target = message.data.target.epoch
        const before = disk.attestations.get(poolId) ?? []
        const { reserved } = disk
        keep(source <= reserved.sourceEpoch && target <= reserved.targetEpoch, () =>
          disk.attestations.set(poolId, before),
        )
        disk.attestations.set(poolId, [...before, { source, target, root }])
        return sign(poolId, `attestation/${message.data.slot}`, root, { source, target })
      }

      if (message.type !== 'block') return sign(poolId, 'randao', root)

      const blocks = disk.blocks.get(poolId) ?? new Map<number, Root>()
      keep(false, () => {})
      disk.blocks.set(poolId, blocks.set(message.header.slot, root))
      return sign(poolId, `proposal/${message.header.slot}`, root)
    },
  }
}

/** Returns the signer of a faulty member, which signs anything. `twist` may change the root. */
export function createUnprotectedSigner(getShare: (poolId: PoolId) => Share, twist: (root: Root) => Root): ShareSigner {
  return {
    pools: () => [],
    async sign(request) {
      const { keys, member } = getShare(request.poolId)
      return keys.sign(member, twist(getRequestRoot(request)))
    },
  }
}
