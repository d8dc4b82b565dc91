// Converts what `NetworkViews` returns. The signer loads this file, so it must not load ethers.

import type { Epoch, Gwei } from '#common/ids.ts'
import { toAddress, toEpoch, toPoolId, toProducerId, toPublicKey, toRoot, toValidatorIndex } from '#common/parse.ts'
import type { OpenCeremony, Pool, ProducerRecord, Term } from '../rules/network-state.ts'
import { CLUSTER_STAGES, decodeStage, POOL_STAGES } from '../rules/stages.ts'
import type { MethodResult } from './typed-calls.ts'

/** The fields of `INetworkViews.PoolView` that are used. The signer decodes only these, without ethers. */
type RawPool = {
  readonly pool: Readonly<Record<'validator' | 'sent' | 'deposited' | 'penaltyEpoch' | 'requested' | 'stage', bigint>>
  readonly keys: { readonly groupKey: string; readonly tweak: bigint; readonly publicKey: string }
  readonly cluster: Readonly<
    Record<
      | 'stage'
      | 'drawId'
      | 'takeover'
      | 'previousDrawId'
      | 'previousTakeover'
      | 'termStart'
      | 'latestDrawId'
      | 'latestDrawEpoch',
      bigint
    >
  > & { readonly members: readonly bigint[]; readonly next: readonly bigint[]; readonly publicSharesHash: string }
}

/**
 * Converts the view of a pool from `NetworkViews`.
 * @throws ParseError or RangeError if a value is out of range.
 */
export function parsePool({ pool, keys, cluster }: RawPool, id: number): Pool {
  const stage = decodeStage(POOL_STAGES, pool.stage)
  const clusterStage = decodeStage(CLUSTER_STAGES, cluster.stage)
  // The contracts use 0 for "not yet". `drawId` names the draw of the cluster that holds the key, and `deposited` is
  // the serial number of the deposit.
  const hasKey = cluster.drawId !== 0n
  const hasDeposited = pool.deposited !== 0n
  return {
    id: toPoolId(id),
    stage,
    clusterStage,
    requested: toEpoch(pool.requested),
    amount: pool.sent as Gwei,
    members: cluster.members.map(toProducerId),
    groupKey: hasKey ? toPublicKey(keys.groupKey) : undefined,
    tweak: hasDeposited ? `0x${keys.tweak.toString(16).padStart(64, '0')}` : undefined,
    publicKey: hasDeposited ? toPublicKey(keys.publicKey) : undefined,
    publicSharesHash: hasKey ? toRoot(cluster.publicSharesHash) : undefined,
    terms: hasKey ? parseTerms(cluster) : [],
    termStart: hasKey ? toEpoch(cluster.termStart) : undefined,
    ceremony: clusterStage === 'ceremony' ? parseCeremony(cluster) : undefined,
    validatorIndex: hasDeposited && stage !== 'deposited' ? toValidatorIndex(pool.validator) : undefined,
    isSlashed: pool.penaltyEpoch !== 0n,
  }
}

const parseCeremony = (cluster: RawPool['cluster']): OpenCeremony => ({
  drawId: Number(cluster.latestDrawId),
  isRotation: cluster.drawId !== 0n,
  members: cluster.next.map(toProducerId),
  since: toEpoch(cluster.latestDrawEpoch),
})

function parseTerms({ drawId, takeover, previousDrawId, previousTakeover }: RawPool['cluster']): readonly Term[] {
  const toTerm = (number: bigint, from: bigint): Term => ({ drawId: Number(number), from: Number(from) as Epoch })
  return previousDrawId === 0n
    ? [toTerm(drawId, takeover)]
    : [toTerm(previousDrawId, previousTakeover), toTerm(drawId, takeover)]
}

type RawProducer = Omit<MethodResult<'producers', 'producer'>, keyof unknown[] | `${number}` | 'signingKey'>

/** Converts the record of a producer. The contract returns 0 for a time that is not set. */
export const parseProducer = (raw: RawProducer, id: number): ProducerRecord => ({
  id: toProducerId(id),
  owner: toAddress(raw.owner),
  operator: toAddress(raw.operator),
  peerAddress: raw.peerAddress,
  registered: Number(raw.registered),
  checkedIn: raw.checkedIn === 0n ? undefined : Number(raw.checkedIn),
  eligible: { from: Number(raw.eligibleFrom), until: Number(raw.eligibleUntil) },
  left: raw.leftAt === 0n ? undefined : { at: Number(raw.leftAt), bondUnlocksAt: Number(raw.bondUnlocksAt) },
  penalties: raw.penalties,
  isBondWithdrawn: raw.isBondWithdrawn,
})
