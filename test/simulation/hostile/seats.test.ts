import assert from 'node:assert/strict'
import { it, type TestContext } from 'node:test'
import type { Epoch, MemberIndex, PoolId, ProducerId } from '#common/ids.ts'
import type { AttemptContext, Dealing, ShareHolder, SignedDealing, SignedJoinKey } from '#operator/ports/ceremony.ts'
import type { G1 } from '#operator/protocol/bls/backend.ts'
import { G, g1FromEip2537, g1ToCompressed, g1ToEip2537, multiply, sumPoints } from '#operator/protocol/bls/points.ts'
import { scalarFromBigInt } from '#operator/protocol/bls/scalars.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { makeDealing, openShare } from '#operator/protocol/dkg/dealing.ts'
import { combineShares, computeResult } from '#operator/protocol/dkg/result.ts'
import { computeResultDigest } from '#operator/protocol/messages/ceremony.ts'
import { privateKeyToAddress } from '#operator/protocol/messages/ecdsa.ts'
import { signRootWith } from '#operator/signer/keys/signing-key.ts'
import { at } from '#test/support/at.ts'
import { mockPool } from '#test/support/network-state.ts'
import { field } from '#test/support/operator/bls.ts'
import { createScalarSource, listMembers } from '#test/support/operator/dkg.ts'
import { filledRoot } from '#test/support/operator/signer.ts'
import { DEPLOYMENT, FakeSignerChain } from '#test/support/signer-chain.ts'
import {
  assertRefused,
  createJoinStatement,
  createMember,
  deriveOperatorKey,
  join,
  signAsAttacker,
  signDealing,
} from '#test/support/simulation/hostile/members.ts'
import { createInitialShares } from '#test/support/simulation/rotation/crypto.ts'

const SIZE = 16
const THRESHOLD = 11
const IDS = listMembers(SIZE) as number[] as ProducerId[]
const KEYGEN: AttemptContext = {
  chainId: 1n,
  contract: DEPLOYMENT.addresses.ceremonies,
  poolId: 1 as PoolId,
  drawId: 1,
  attempt: 1,
  size: SIZE,
  threshold: THRESHOLD,
}
const scalar = createScalarSource(1n)
const deriveJoinKey = (member: number) => g1ToEip2537(multiply(G, scalar(0, member)))

/** A key generation of 16 in which the attacker has the first seats, and the operator of the honest member 11. */
async function withSeats(test: TestContext, seats: number) {
  const ceremony = { drawId: 1, isRotation: false, members: IDS, since: 0 as Epoch }
  const chain = new FakeSignerChain({
    finalized: [mockPool({ id: KEYGEN.poolId, clusterStage: 'ceremony', ceremony })],
  })
  for (const id of IDS) chain.producers.set(id, privateKeyToAddress(deriveOperatorKey(id)))

  const honest = await createMember(test, chain, THRESHOLD)
  const own = await join(honest, KEYGEN)
  const joins = IDS.map((id): SignedJoinKey | null => {
    if (id === honest.id) return own
    return id > seats
      ? null
      : {
          joinKey: deriveJoinKey(id),
          signature: signAsAttacker(KEYGEN, createJoinStatement(id, deriveJoinKey(id)), id),
        }
  })
  const dealt = await signDealing(honest, KEYGEN, await honest.ceremony.deal(KEYGEN, joins))

  /** Signs for a seat of the attacker. For the others it has only the key of a producer outside the cluster. */
  const sign = (dealing: Dealing): SignedDealing => ({
    dealing,
    signature: signAsAttacker(KEYGEN, { kind: 'dealing', dealing }, dealing.dealer <= seats ? dealing.dealer : 99),
  })

  function deal(dealer: number): Dealing {
    const coefficients = [scalar(dealer, 0), ...listMembers(THRESHOLD - 1).map((k) => scalar(dealer, k))] as const
    const receiverKeys = joins.map((signed) => signed?.joinKey ?? null)
    return makeDealing(
      KEYGEN,
      { dealer: dealer as MemberIndex, receiverKeys },
      { coefficients, ephemeral: scalar(0, dealer) },
    )
  }

  return { honest, joins, dealt, sign, deal, others: listMembers(THRESHOLD - 1).map(deal) }
}

/** Returns a key of the attacker's, with the signatures of all its shares. */
function ownResult() {
  const shares = createInitialShares(1, { members: IDS, threshold: THRESHOLD })
  const { groupKey, publicShares } = at(shares, 0).info
  const result = { groupKey, publicShares, transcriptRoot: filledRoot(1) }
  const digest = computeResultDigest(KEYGEN, result)
  return {
    result,
    holders: shares.map(
      ({ info, secret }): ShareHolder => ({ member: info.memberIndex, partial: signRootWith(secret, digest) }),
    ),
  }
}

it('hostile operators without a seat get no share dealt to them, and no key made or endorsed', async (test) => {
  const { honest, joins, dealt, sign, others } = await withSeats(test, 0)
  const outsider = {
    joinKey: deriveJoinKey(1),
    signature: signAsAttacker(KEYGEN, createJoinStatement(1, deriveJoinKey(1)), 99),
  }
  await assertRefused('NOT_SIGNED', () => honest.ceremony.deal(KEYGEN, joins.with(0, outsider)))
  await assertRefused('NOT_SIGNED', () => honest.ceremony.commit(KEYGEN, [...others.map(sign), dealt], []))
  await assertRefused('BAD_DEALERS', () => honest.ceremony.commit(KEYGEN, Array(THRESHOLD).fill(dealt), []))

  const { result, holders } = ownResult()
  await assertRefused('BAD_RESULT', () => honest.ceremony.endorse(KEYGEN, result, holders))
})

it('hostile operators with ten seats', async (test) => {
  const { honest, dealt, sign, deal, others } = await withSeats(test, 10)
  const signed = others.map(sign)

  await test.test('get no key of their own dealings alone', async () => {
    for (const chosen of [signed, [...signed, at(signed, 0)]])
      await assertRefused('BAD_DEALERS', () => honest.ceremony.commit(KEYGEN, chosen, []))

    for (const dealer of [11, 12, 17, 512]) {
      const eleventh = sign({ ...deal(12), dealer: dealer as MemberIndex })
      await assertRefused('NOT_SIGNED', () => honest.ceremony.commit(KEYGEN, [...signed, eleventh], []))
    }
  })

  await test.test('cannot cancel the honest secret with their last dealing', async () => {
    // Dealer 1 adds X·(1 − x/11) to its polynomial. That leaves the honest share as it is, and moves the key by X.
    // Its Lagrange coefficient among 1…11 is 11, and that of dealer 11 is 1.
    const shift = multiply(g1FromEip2537(at(dealt.dealing.commitments, 0)), scalarFromBigInt(field.neg(field.inv(11n))))
    const shifts: readonly G1[] = [shift, multiply(shift, scalarFromBigInt(field.neg(field.inv(11n))))]
    const first = at(others, 0)
    const commitments = first.commitments.map((point, k) =>
      g1ToEip2537(sumPoints([g1FromEip2537(point), ...shifts.slice(k, k + 1)])),
    )
    const rogue = { ...first, commitments }
    const known = listMembers(THRESHOLD).map((dealer) => ({
      dealer,
      share: dealer === THRESHOLD ? scalarFromBigInt(0n) : scalar(dealer, 0),
    }))
    const { groupKey } = computeResult(KEYGEN, [...others.with(0, rogue), dealt.dealing])
    assert.equal(
      groupKey,
      g1ToCompressed(multiply(G, combineShares(KEYGEN, known))),
      'the attacker would have this key',
    )
    assert.deepEqual(await honest.ceremony.open(KEYGEN, sign(rogue), first.proof), { share: 'good' })

    await assertRefused('BAD_PROOF', () => honest.ceremony.commit(KEYGEN, [...signed.with(0, sign(rogue)), dealt], []))
  })

  await test.test(
    'get the eleventh endorsement only for a key of which the honest signer has stored a share',
    async () => {
      const own = ownResult()
      const result = computeResult(KEYGEN, [...others, dealt.dealing])
      for (const early of [own.result, result])
        await assertRefused('BAD_RESULT', () => honest.ceremony.endorse(KEYGEN, early, own.holders))
      assert.deepEqual((await honest.ceremony.commit(KEYGEN, [...signed, dealt], [])).result, result)

      await assertRefused('BAD_RESULT', () => honest.ceremony.endorse(KEYGEN, own.result, own.holders))

      const signature = await honest.ceremony.endorse(KEYGEN, result, [])
      assert.ok(verifySignature(honest.signer.signingKey.publicKey, computeResultDigest(KEYGEN, result), signature))
    },
  )

  await test.test('get ten shares of the honest polynomial, and no eleventh by asking again', async () => {
    const opened = listMembers(SIZE).filter((member) =>
      openShare(KEYGEN, dealt.dealing, { member, ephemeral: scalar(0, member) }),
    )
    assert.deepEqual(opened, listMembers(10))
    assert.deepEqual(await honest.ceremony.deal(KEYGEN, Array(SIZE).fill(null)), dealt.dealing)
  })
})
