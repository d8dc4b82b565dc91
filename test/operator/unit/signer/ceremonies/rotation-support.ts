import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { thresholdOf } from '../../../../../client/cluster.ts'
import type { Epoch, Hex, MemberIndex, PoolId, ProducerId, PublicKey, Root } from '../../../../../client/ids.ts'
import { toAddress, toPoolId, toProducerId } from '../../../../../ethereum/core/parse.ts'
import type { CeremonyContext, Dealing } from '../../../../../operator/core/ports/ceremony.ts'
import type { RotationContext } from '../../../../../operator/core/ports/rotation.ts'
import type { KnownTerms } from '../../../../../operator/core/ports/signer.ts'
import { resultOf } from '../../../../../operator/protocol/dkg/result.ts'
import { transcriptOf } from '../../../../../operator/protocol/dkg/transcript.ts'
import { publicSharesHash } from '../../../../../operator/protocol/messages/public-shares.ts'
import { rotationResult } from '../../../../../operator/protocol/resharing/transcript.ts'
import { openSigner, type Signer } from '../../../../../operator/signer/open.ts'
import type { Term } from '../../../../../upkeep/core/network.ts'
import { attestationRequest, blockRequest } from '../../../../support/duty-messages.ts'
import { ANY_TIME, newSigner, password } from '../support.ts'

export const POOL: PoolId = toPoolId(3)
export const SLOTS_PER_EPOCH = 4
const contract = toAddress(`0x${'5a'.repeat(20)}`)

/** A producer's key folder, opened; it can be killed and started again. */
export type Node = { readonly id: number; readonly dataDir: string; signer: Signer }

export async function nodesOf(test: TestContext, count: number): Promise<readonly Node[]> {
  const nodes: Node[] = []
  for (let id = 1; id <= count; id++) nodes.push({ id, ...(await newSigner(test)) })
  test.after(() => {
    for (const { signer } of nodes) signer.close()
  })
  return nodes
}

export async function restart(node: Node): Promise<void> {
  node.signer.close()
  node.signer = await openSigner({ dataDir: node.dataDir, password })
}

/** The cluster of a round as the chain will tell it. */
export type Cluster = {
  readonly round: number
  readonly nodes: readonly Node[]
  readonly groupKey: PublicKey
  readonly publicShares: readonly PublicKey[]
}

const idsOf = (nodes: readonly Node[]): readonly ProducerId[] => nodes.map(({ id }) => toProducerId(id))

/** A key made by these nodes, committed. */
export async function makeKey(nodes: readonly Node[], round = 0): Promise<Cluster> {
  const size = nodes.length
  const indices = nodes.map((_, at) => (at + 1) as MemberIndex)
  const contextOf = (at: number): CeremonyContext => ({
    ...{ chainId: 1n, contract, poolId: POOL, attempt: 1, round, size, threshold: thresholdOf(size) },
    self: (at + 1) as MemberIndex,
  })
  const joinKeys = await Promise.all(nodes.map(({ signer }, at) => signer.inner.keygen.begin(contextOf(at))))
  const dealings = await Promise.all(nodes.map(({ signer }, at) => signer.inner.keygen.deal(contextOf(at), joinKeys)))
  for (const [at, { signer }] of nodes.entries()) for (const dealing of dealings) await signer.inner.keygen.open(contextOf(at), dealing)
  const { dealingHashes } = transcriptOf({ context: contextOf(0), dealings, qualified: indices })
  const reveals = await Promise.all(nodes.map(({ signer }, at) => signer.inner.keygen.reveal(contextOf(at), dealingHashes)))
  const result = resultOf({ context: contextOf(0), dealings, qualified: indices, reveals })
  for (const [at, { signer }] of nodes.entries()) {
    await signer.inner.keygen.commit(contextOf(at), { ...result, members: idsOf(nodes) })
    await signer.inner.keygen.erase(contextOf(at))
  }
  return { round, nodes, groupKey: result.groupKey, publicShares: result.publicShares }
}

/** Whom a key is rotated to, and which try it is: the first unless told otherwise. */
export type Next = { readonly round: number; readonly attempt?: number; readonly nodes: readonly Node[] }

/** The rotation as one producer sees it. */
export function rotationOf(from: Cluster, to: Next, node: Node): RotationContext {
  const size = to.nodes.length
  const [receiver, dealer] = [to.nodes.indexOf(node) + 1, from.nodes.indexOf(node) + 1]
  return {
    ...{ chainId: 1n, contract, poolId: POOL, attempt: to.attempt ?? 1, round: to.round, size, threshold: thresholdOf(size) },
    ...{ presentRound: from.round, presentSize: from.nodes.length, presentThreshold: thresholdOf(from.nodes.length) },
    ...{ groupKey: from.groupKey, presentPublicShares: from.publicShares },
    ...(receiver > 0 && { receiver: receiver as MemberIndex }),
    ...(dealer > 0 && { dealer: (size + dealer) as MemberIndex }),
  }
}

/** Join keys by member number of the rotation. */
export async function joinAll(from: Cluster, to: Next): Promise<readonly Hex[]> {
  return Promise.all([...to.nodes, ...from.nodes].map((node) => node.signer.inner.rotation.begin(rotationOf(from, to, node))))
}

/** What a dealer names: all next members' keys and its own. */
export const namedBy = (keys: readonly Hex[], { size, dealer }: RotationContext): readonly (Hex | null)[] =>
  keys.map((key, at) => (at < size || at + 1 === dealer ? key : null))

/** Every present member deals. */
export async function dealAll(from: Cluster, to: Next): Promise<readonly Dealing[]> {
  const keys = await joinAll(from, to)
  return Promise.all(
    from.nodes.map((node) => {
      const context = rotationOf(from, to, node)
      return node.signer.inner.rotation.deal(context, namedBy(keys, context))
    }),
  )
}

/** Makes and stores the new shares of the first t dealings, on the next members that are there. */
export async function rotate(from: Cluster, to: Next, there: readonly Node[] = to.nodes): Promise<Cluster> {
  const dealings = (await dealAll(from, to)).slice(0, thresholdOf(from.nodes.length))
  const cluster = { ...to, groupKey: from.groupKey, publicShares: [] as readonly PublicKey[] }
  for (const node of there) {
    const context = rotationOf(from, to, node)
    cluster.publicShares = rotationResult(context, dealings).publicShares
    for (const dealing of dealings)
      assert.deepEqual(await node.signer.inner.rotation.open(context, dealing), { dealer: dealing.dealer, good: true })
    await node.signer.inner.rotation.combine(context, dealings)
    await node.signer.inner.rotation.commit(context, { publicShares: cluster.publicShares, members: idsOf(to.nodes) })
  }
  return cluster
}

type KnownTerm = Term & { readonly publicSharesHash: Root }

export const termOf = ({ round, publicShares }: Cluster, from: number): KnownTerm => ({
  round,
  from: from as Epoch,
  publicSharesHash: publicSharesHash(publicShares),
})

type Known = {
  readonly head: readonly KnownTerm[]
  readonly finalized?: readonly KnownTerm[]
  readonly finalizedEpoch: number
  /** The round of the rotation that goes on. */
  readonly open?: number
  readonly isRetired?: boolean
}

/** What the chain shows: terms at the head and final, how far it is final, and which rotation goes on. */
export function terms({ head, finalized = head, finalizedEpoch, open, isRetired }: Known): KnownTerms {
  const poolWith = (known: readonly KnownTerm[]) =>
    ({
      stage: 'indexed',
      clusterStage: isRetired ? 'retired' : open === undefined ? 'serving' : 'ceremony',
      tweak: `0x${'00'.repeat(32)}`,
      terms: known,
      ceremony: open === undefined ? undefined : { round: open, isRotation: true, members: [], since: 0 as Epoch },
      publicSharesHash: known.at(-1)?.publicSharesHash,
    }) as const
  return {
    head: new Map([[POOL, poolWith(head)]]),
    finalized: new Map([[POOL, poolWith(finalized)]]),
    finalizedEpoch: finalizedEpoch as Epoch,
    slotsPerEpoch: SLOTS_PER_EPOCH,
    ...ANY_TIME,
  }
}

/** An attestation for an epoch, with the checkpoint before as its source. */
export const attestationFor = (round: number, epoch: number, change: { readonly source?: number; readonly root?: number } = {}) =>
  attestationRequest(change.source ?? epoch - 1, epoch, { poolId: POOL, round, mark: change.root ?? epoch })

/** Returns why the node does not sign this attestation. Undefined if it signs. */
export const refusalOf = (node: Node, request: ReturnType<typeof attestationFor>): string | undefined => node.signer.shares.check(request)

export const blockAt = (round: number, slot: number) => blockRequest(slot, { poolId: POOL, round })
