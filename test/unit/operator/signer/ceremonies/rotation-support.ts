import type { TestContext } from 'node:test'
import { computeThreshold } from '#client/cluster.ts'
import type { Term } from '#client/network-state.ts'
import type { Epoch, MemberIndex, PoolId, ProducerId, PublicKey, Root } from '#common/ids.ts'
import { toAddress, toPoolId, toProducerId } from '#common/parse.ts'
import type { AttemptId } from '#operator/ports/ceremony.ts'
import type { KnownTerms } from '#operator/ports/signer.ts'
import { G, g1ToCompressed, multiply } from '#operator/protocol/bls/points.ts'
import { evaluatePolynomial, scalarFromBigInt } from '#operator/protocol/bls/scalars.ts'
import { hashPublicShares } from '#operator/protocol/messages/public-shares.ts'
import { randomScalar, toHex, toNativeKey } from '#operator/signer/ceremonies/secret-scalars.ts'
import type { Share } from '#operator/signer/keys/share-store.ts'
import { openSigner, type Signer } from '#operator/signer/open.ts'
import { attestationRequest, blockRequest } from '#test/support/duty-messages.ts'
import { ANY_TIME, newSigner, password } from '#test/support/operator/signer.ts'

export const POOL: PoolId = toPoolId(3)
export const SLOTS_PER_EPOCH = 4
const contract = toAddress(`0x${'5a'.repeat(20)}`)

/** A producer's key directory, opened; it can be killed and started again. */
export type Node = { readonly id: number; readonly dataDir: string; signer: Signer }

export async function createNodes(test: TestContext, count: number): Promise<readonly Node[]> {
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

/** The cluster of a draw, as the chain will show it. */
export type Cluster = {
  readonly drawId: number
  readonly nodes: readonly Node[]
  readonly groupKey: PublicKey
  readonly publicShares: readonly PublicKey[]
}

const toProducerIds = (nodes: readonly Node[]): readonly ProducerId[] => nodes.map(({ id }) => toProducerId(id))

/** The new members of a rotation, and its attempt (the first by default). */
export type Next = { readonly drawId: number; readonly attempt?: number; readonly nodes: readonly Node[] }

export const toAttemptId = ({ drawId, attempt = 1 }: Next): AttemptId => ({
  chainId: 1n,
  contract,
  poolId: POOL,
  drawId,
  attempt,
})

/** Stores new shares of one and the same key, as a ceremony would, on the members that are there. */
async function storeShares(to: Next, origin: Share['origin'], online: readonly Node[]): Promise<Cluster> {
  const { drawId, attempt } = toAttemptId(to)
  const coefficients = [
    scalarFromBigInt(4_711n),
    ...Array.from({ length: computeThreshold(to.nodes.length) - 1 }, randomScalar),
  ]
  const publicKeyAt = (at: number) => g1ToCompressed(multiply(G, evaluatePolynomial(coefficients, at)))
  const groupKey = publicKeyAt(0)
  const publicShares = to.nodes.map((_, at) => publicKeyAt(at + 1))

  for (const node of online) {
    const memberIndex = (to.nodes.indexOf(node) + 1) as MemberIndex
    const info = {
      poolId: POOL,
      drawId,
      attempt,
      members: toProducerIds(to.nodes),
      memberIndex,
      groupKey,
      publicShares,
    }
    await node.signer.inner.shareStore.add({
      info,
      origin,
      secret: toNativeKey(toHex(evaluatePolynomial(coefficients, memberIndex))),
    })
  }

  return { drawId, nodes: to.nodes, groupKey, publicShares }
}

export const makeKey = (nodes: readonly Node[]): Promise<Cluster> =>
  storeShares({ drawId: 0, nodes }, 'generated', nodes)
export const rotate = (to: Next, online: readonly Node[] = to.nodes): Promise<Cluster> =>
  storeShares(to, 'rotated', online)

type KnownTerm = Term & { readonly publicSharesHash: Root }

export const toTerm = ({ drawId, publicShares }: Cluster, from: number): KnownTerm => ({
  drawId,
  from: from as Epoch,
  publicSharesHash: hashPublicShares(publicShares),
})

type KnownState = {
  readonly head: readonly KnownTerm[]
  readonly finalized?: readonly KnownTerm[]
  readonly finalizedEpoch: number
  /** The draw id of the running rotation. */
  readonly open?: number
  readonly isRetired?: boolean
}

/** What the chain shows: terms at the head and final, how far it is final, and which rotation goes on. */
export function terms({ head, finalized = head, finalizedEpoch, open, isRetired }: KnownState): KnownTerms {
  const createPool = (known: readonly KnownTerm[]) =>
    ({
      stage: 'indexed',
      clusterStage: isRetired ? 'retired' : open === undefined ? 'serving' : 'ceremony',
      tweak: `0x${'00'.repeat(32)}`,
      terms: known,
      ceremony: open === undefined ? undefined : { drawId: open, isRotation: true, members: [], since: 0 as Epoch },
      publicSharesHash: known.at(-1)?.publicSharesHash,
    }) as const
  return {
    head: new Map([[POOL, createPool(head)]]),
    finalized: new Map([[POOL, createPool(finalized)]]),
    finalizedEpoch: finalizedEpoch as Epoch,
    slotsPerEpoch: SLOTS_PER_EPOCH,
    ...ANY_TIME,
  }
}

/** An attestation for an epoch, with the checkpoint before as its source. */
export const attestationFor = (
  drawId: number,
  epoch: number,
  change: { readonly source?: number; readonly root?: number } = {},
) => attestationRequest(change.source ?? epoch - 1, epoch, { poolId: POOL, drawId, mark: change.root ?? epoch })

/** Returns why the node does not sign this attestation. Undefined if it signs. */
export const findRefusal = (node: Node, request: ReturnType<typeof attestationFor>): string | undefined =>
  node.signer.shares.check(request)

export const blockAt = (drawId: number, slot: number) => blockRequest(slot, { poolId: POOL, drawId })
