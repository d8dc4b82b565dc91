import type { TestContext } from 'node:test'
import { computeThreshold } from '#client/rules/cluster.ts'
import type { Term } from '#client/rules/network-state.ts'
import type { Epoch, MemberIndex, PoolId, Root } from '#common/ids.ts'
import { toPoolId, toProducerId } from '#common/parse.ts'
import type { DutyToSign, KnownTerms } from '#operator/ports/signer.ts'
import { G, g1ToCompressed, multiply } from '#operator/protocol/bls/points.ts'
import { evaluatePolynomial, scalarFromBigInt } from '#operator/protocol/bls/scalars.ts'
import { hashPublicShares } from '#operator/protocol/messages/public-shares.ts'
import { randomScalar, toHex, toNativeKey } from '#operator/signer/ceremonies/secret-scalars.ts'
import type { Share } from '#operator/signer/keys/share-store.ts'
import { openSigner } from '#operator/signer/open.ts'
import { ANY_TIME, newSigner, password } from '#test/support/operator/signer.ts'

export const POOL: PoolId = toPoolId(3)
export const SLOTS_PER_EPOCH = 4
const MEMBERS = [1, 2, 3, 4].map(toProducerId)

export type Cluster = ReturnType<typeof createCluster>

/** Splits the pool's key into four new shares, as a ceremony would. The key is always the same. Draw 0 generated it. */
export function createCluster({ drawId, attempt = 1 }: { readonly drawId: number; readonly attempt?: number }) {
  const coefficients = [
    scalarFromBigInt(4_711n),
    ...Array.from({ length: computeThreshold(MEMBERS.length) - 1 }, randomScalar),
  ]
  const publicKeyAt = (at: number) => g1ToCompressed(multiply(G, evaluatePolynomial(coefficients, at)))
  const groupKey = publicKeyAt(0)
  const publicShares = MEMBERS.map((_, at) => publicKeyAt(at + 1))

  const shareOf = (member: number): Share => ({
    info: {
      poolId: POOL,
      drawId,
      attempt,
      members: MEMBERS,
      memberIndex: member as MemberIndex,
      groupKey,
      publicShares,
    },
    origin: drawId === 0 ? 'generated' : 'rotated',
    secret: toNativeKey(toHex(evaluatePolynomial(coefficients, member))),
  })

  return { drawId, groupKey, publicShares, shareOf }
}

/** Opens a new signer, and stores these shares in it. */
export async function openNodeWith(test: TestContext, shares: readonly Share[]) {
  const node = {
    ...(await newSigner(test)),
    async restart(whileStopped = (): unknown => undefined): Promise<void> {
      node.signer.close()
      await whileStopped()
      node.signer = await openSigner({ dataDir: node.dataDir, password })
    },
    seeChain: (state: ChainState): void => node.signer.shares.updateTerms(toKnownTerms(state)),
    sign: (request: DutyToSign) => node.signer.shares.sign(request),
    /** Returns "allowed", or the code with which the signer would refuse. It records nothing. */
    check: (request: DutyToSign): string => node.signer.shares.check(request)?.split(':')[0] ?? 'allowed',
    listHeldDraws: (): readonly number[] => node.signer.shares.pools().map(({ drawId }) => drawId),
  }
  test.after(() => node.signer.close())

  for (const share of shares) await node.signer.inner.shareStore.add(share)
  return node
}

type KnownTerm = Term & { readonly publicSharesHash: Root }

export const termOf = (
  { drawId, publicShares }: Cluster,
  { fromEpoch }: { readonly fromEpoch: number },
): KnownTerm => ({
  drawId,
  from: fromEpoch as Epoch,
  publicSharesHash: hashPublicShares(publicShares),
})

type ChainState = {
  /** The pool's terms at the head. */
  readonly terms: readonly KnownTerm[]
  /** By default, the same as at the head. */
  readonly finalizedTerms?: readonly KnownTerm[]
  readonly finalizedEpoch: number
  /** The draw id of the running rotation. */
  readonly rotatingTo?: number
  readonly isRetired?: boolean
}

function toKnownTerms({
  terms,
  finalizedTerms = terms,
  finalizedEpoch,
  rotatingTo,
  isRetired,
}: ChainState): KnownTerms {
  const ceremony =
    rotatingTo === undefined ? undefined : { drawId: rotatingTo, isRotation: true, members: [], since: 0 as Epoch }
  const createPool = (known: readonly KnownTerm[]) =>
    ({
      stage: 'indexed',
      clusterStage: isRetired ? 'retired' : ceremony === undefined ? 'serving' : 'ceremony',
      tweak: `0x${'00'.repeat(32)}`,
      terms: known,
      ceremony,
      publicSharesHash: known.at(-1)?.publicSharesHash,
    }) as const
  return {
    head: new Map([[POOL, createPool(terms)]]),
    finalized: new Map([[POOL, createPool(finalizedTerms)]]),
    finalizedEpoch: finalizedEpoch as Epoch,
    slotsPerEpoch: SLOTS_PER_EPOCH,
    ...ANY_TIME,
  }
}
