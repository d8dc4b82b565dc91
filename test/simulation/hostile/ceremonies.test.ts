import assert from 'node:assert/strict'
import { it } from 'node:test'
import type { Pool } from '#client/rules/network-state.ts'
import type {
  BlsSignature,
  Epoch,
  Hex,
  MemberIndex,
  PoolId,
  ProducerId,
  PublicKey,
  ValidatorIndex,
} from '#common/ids.ts'
import { CALLS } from '#operator/adapters/remote-signer/calls.ts'
import type {
  AttemptId,
  CeremonyResult,
  Dealing,
  ResultWithPartial,
  ShareHolder,
  SignedDealing,
} from '#operator/ports/ceremony.ts'
import { proveDleq } from '#operator/protocol/bls/dleq.ts'
import { G, g1ToEip2537, multiply } from '#operator/protocol/bls/points.ts'
import { scalarFromBigInt } from '#operator/protocol/bls/scalars.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { judgeComplaint } from '#operator/protocol/dkg/complaint.ts'
import { createPossessionStatement } from '#operator/protocol/dkg/join.ts'
import { computeResultDigest, getDealingHash } from '#operator/protocol/messages/ceremony.ts'
import { getAttemptHeight } from '#operator/protocol/messages/operator-messages.ts'
import { hashPublicShares } from '#operator/protocol/messages/public-shares.ts'
import { INSTANCE_CODES } from '#operator/protocol/qbft/types.ts'
import { MAX_COMPLAINTS } from '#operator/signer/ceremonies/ceremony-secrets.ts'
import { signRootWith } from '#operator/signer/keys/signing-key.ts'
import { at } from '#test/support/at.ts'
import { attestationRequest } from '#test/support/duty-messages.ts'
import { mockPool } from '#test/support/network-state.ts'
import { filledRoot, TWEAK } from '#test/support/operator/signer.ts'
import { createPrepare, DEPLOYMENT, FakeSignerChain } from '#test/support/signer-chain.ts'
import {
  ATTACKER_ID,
  assertRefused,
  createJoinStatement,
  createMember,
  joinAll,
  type Member,
  openMember,
  signAsAttacker,
  signDealing,
  signStatement,
} from '#test/support/simulation/hostile/members.ts'
import { createInitialShares } from '#test/support/simulation/rotation/crypto.ts'

const POOL = 1 as PoolId
const OTHER_POOL = 2 as PoolId
const CURRENT = [1, 2, 3, ATTACKER_ID] as ProducerId[]
const NEXT = [5, 1, 2, ATTACKER_ID] as ProducerId[]
const ATTEMPT_EPOCHS = DEPLOYMENT.attemptLength
const DRAWN_IN = 100 as Epoch

const KEYGEN: AttemptId = {
  chainId: 1n,
  contract: DEPLOYMENT.addresses.ceremonies,
  poolId: POOL,
  drawId: 1,
  attempt: 2,
}
const drawn = (id: PoolId): Pool =>
  mockPool({
    id,
    clusterStage: 'ceremony',
    ceremony: { drawId: 1, isRotation: false, members: CURRENT, since: 0 as Epoch },
  })

/** A join key whose secret the attacker has, and its proof of possession for any member index. */
const SECRET = scalarFromBigInt(99n)
const OWN_KEY = g1ToEip2537(multiply(G, SECRET))
const possessionAt = (name: AttemptId, member: number) =>
  proveDleq(createPossessionStatement(name, member, OWN_KEY), SECRET)

const withBadShare = (dealing: Dealing): Dealing => ({
  ...dealing,
  ciphertexts: dealing.ciphertexts.with(0, filledRoot(7)),
})

/** Returns a result whose shares the attacker has, all shown. */
function ownResult(
  name: AttemptId,
  groupKey?: PublicKey,
): { readonly result: CeremonyResult; readonly holders: readonly ShareHolder[] } {
  const shares = createInitialShares(1, { members: NEXT, threshold: 3 })
  const { info } = at(shares, 0)
  const result = { groupKey: groupKey ?? info.groupKey, publicShares: info.publicShares, transcriptRoot: filledRoot(1) }
  const digest = computeResultDigest(name, result)
  return {
    result,
    holders: shares.map((share) => ({ member: share.info.memberIndex, partial: signRootWith(share.secret, digest) })),
  }
}

it('signers with hostile operators, and one seat of the attacker: the operators', async (test) => {
  const chain = new FakeSignerChain({ finalized: [], head: [drawn(POOL)] })
  const all = await Promise.all([1, 2, 3, 4, 5].map((id) => createMember(test, chain, id)))
  const [signer1, signer2, signer3, attacker, signer5] = all as [Member, Member, Member, Member, Member]
  const current = [signer1, signer2, signer3, attacker]
  const syncAll = () => Promise.all(all.map(({ shares }) => shares.sync()))

  await test.test('have no call that sets the terms, erases a share, or signs a bare digest', async () => {
    const { operatorKey, ceremony } = CALLS
    assert.deepEqual([operatorKey, ceremony].map(Object.keys), [
      ['sign', 'reserveSlots', 'listSigned'],
      ['join', 'deal', 'open', 'commit', 'endorse'],
    ])
    assert.ok(!('signingKey' in CALLS) && !('updateTerms' in CALLS.shares))

    await syncAll()

    for (const message of [filledRoot(1), { kind: 'Permit', domainSeparator: filledRoot(1) }]) {
      await assertRefused('SCHEMA_MISMATCH', () => signer1.operatorKey.sign(message as never))
    }

    const prepare = createPrepare(1, filledRoot(1))
    await assertRefused('FOREIGN_MESSAGE', () =>
      signer1.operatorKey.sign({ ...prepare, domainSeparator: filledRoot(1) } as never),
    )
    await signer1.operatorKey.sign(prepare)
    await assertRefused('CONFLICTING_MESSAGE', () =>
      signer1.operatorKey.sign({ ...createPrepare(1, filledRoot(2)), slot: 2 } as never),
    )
  })

  await test.test(
    'can join only the attempt that the signer’s finalized chain shows, and only as its members',
    async () => {
      const first = { ...KEYGEN, attempt: 1 }
      await assertRefused('NOT_DRAWN', () => signer1.ceremony.join(first))
      chain.show({ finalized: [drawn(POOL), drawn(OTHER_POOL)] })
      await signer1.ceremony.join(first)

      for (const other of [
        { chainId: 2n },
        { contract: DEPLOYMENT.addresses.cdt },
        { poolId: 3 as PoolId },
        { drawId: 2 },
        { attempt: 2 },
      ]) {
        await assertRefused('NOT_DRAWN', () => signer1.ceremony.join({ ...first, ...other }))
      }

      await assertRefused('NO_SEAT', () => signer5.ceremony.join(first))
    },
  )

  const earlier = await joinAll(current, { ...KEYGEN, attempt: 1 })
  chain.show({ finalized: [drawn(POOL), drawn(OTHER_POOL)], finalizedEpoch: ATTEMPT_EPOCHS })

  const other = { ...KEYGEN, poolId: OTHER_POOL }
  const elsewhere = await joinAll(current, other)
  const joins = await joinAll(current, KEYGEN)

  await test.test('cannot vote in the agreement of a future attempt', async () => {
    const voteIn = (name: AttemptId, duty: number) => () =>
      signer1.operatorKey.sign({
        ...createPrepare(1, filledRoot(1)),
        instance: { poolId: name.poolId, height: getAttemptHeight(name), duty },
      } as never)

    for (const duty of [INSTANCE_CODES.ceremony, 255]) {
      for (const later of [{ attempt: 3 }, { drawId: 2 }, { poolId: 3 as PoolId }])
        await assertRefused('TOO_EARLY', voteIn({ ...KEYGEN, ...later }, duty))
    }

    await voteIn(KEYGEN, INSTANCE_CODES.ceremony)()
  })

  await test.test(
    'get no dealing for their own join keys, nor for those of an earlier attempt or another pool',
    async () => {
      await assertRefused('FOREIGN_MESSAGE', () => signStatement(signer2, KEYGEN, createJoinStatement(2, OWN_KEY)))
      await assertRefused('FOREIGN_MESSAGE', () =>
        signStatement(signer2, KEYGEN, createJoinStatement(3, at(joins, 1).joinKey)),
      )

      const variants = [
        { joinKey: OWN_KEY, signature: at(joins, 1).signature },
        { joinKey: OWN_KEY, signature: signAsAttacker(KEYGEN, createJoinStatement(2, OWN_KEY)) },
        at(joins, 3),
        at(earlier, 1),
        at(elsewhere, 1),
      ]
      for (const second of variants)
        await assertRefused('NOT_SIGNED', () =>
          signer1.ceremony.deal(KEYGEN, [at(joins, 0), second, ...joins.slice(2)]),
        )
      await assertRefused('BAD_JOIN_KEYS', () => signer1.ceremony.deal(KEYGEN, joins.slice(1)))
      await assertRefused('NOT_DRAWN', () => signer1.ceremony.deal({ ...KEYGEN, attempt: 1 }, earlier))
    },
  )

  const dealt = await Promise.all(
    current.map(async (member) => signDealing(member, KEYGEN, await member.ceremony.deal(KEYGEN, joins))),
  )
  const [byOne, byTwo, byThree, byOwned] = dealt as [SignedDealing, SignedDealing, SignedDealing, SignedDealing]
  const signAsDealer = (dealing: Dealing): SignedDealing => ({
    dealing,
    signature: signAsAttacker(KEYGEN, { kind: 'dealing', dealing }),
  })

  await test.test('get no forged dealing signed, opened or complained about', async () => {
    const { dealing, signature } = byTwo
    const { proof } = at(joins, 1)
    const forged = withBadShare(dealing)
    await assertRefused('FOREIGN_MESSAGE', () => signStatement(signer2, KEYGEN, { kind: 'dealing', dealing: forged }))

    for (const signed of [{ dealing: forged, signature }, signAsDealer(forged)]) {
      await assertRefused('NOT_SIGNED', () => signer1.ceremony.open(KEYGEN, signed, proof))
    }

    await assertRefused('NOT_SIGNED', () => signer1.ceremony.open(other, byTwo, proof))

    // The same bytes, split at other offsets, have the same hash, but put another key at the dealer's index.
    const [first, second, third, fourth] = dealing.joinKeys as [Hex, Hex, Hex, Hex]
    const split = { ...dealing, joinKeys: [first, `${second}${third.slice(2)}` as Hex, fourth, '0x' as Hex] }
    await assertRefused('SCHEMA_MISMATCH', () => signer1.ceremony.open(KEYGEN, { dealing: split, signature }, proof))
  })

  await test.test('get no complaint that reveals an honest share, or that penalizes the complainer', async () => {
    const { proof } = at(joins, 1)
    assert.deepEqual(await signer1.ceremony.open(KEYGEN, byTwo, proof), { share: 'good' })

    const bad = withBadShare(byOwned.dealing)
    const withKey = (member: number, key: Hex) => signAsDealer({ ...bad, joinKeys: bad.joinKeys.with(member - 1, key) })
    await assertRefused('BAD_PROOF', () =>
      signer1.ceremony.open(KEYGEN, withKey(ATTACKER_ID, at(joins, 1).joinKey), proof),
    )
    assert.deepEqual(await signer1.ceremony.open(KEYGEN, withKey(1, OWN_KEY), at(joins, 3).proof), { share: 'missing' })

    // A true complaint is signed, and only as the signer has made it.
    const own = withKey(ATTACKER_ID, OWN_KEY)
    const opened = await signer1.ceremony.open(KEYGEN, own, possessionAt(KEYGEN, ATTACKER_ID))
    const complaint = opened.share === 'bad' ? opened.complaint : assert.fail('no complaint')
    assert.equal(judgeComplaint({ ...KEYGEN, size: 4, threshold: 3 }, own.dealing, complaint).guilty, 'dealer')

    const message = {
      kind: 'complaint',
      context: KEYGEN,
      complaint,
      about: getDealingHash(KEYGEN, own.dealing),
    } as const
    await signer1.operatorKey.sign(message)
    await assertRefused('FOREIGN_MESSAGE', () =>
      signer1.operatorKey.sign({ ...message, about: getDealingHash(KEYGEN, byTwo.dealing) }),
    )
    await assertRefused('FOREIGN_MESSAGE', () =>
      signer1.operatorKey.sign({ ...message, complaint: { ...complaint, sharedPoint: OWN_KEY } }),
    )
  })

  await test.test('cannot fill the disk with complaints about their own seat’s dealings', async () => {
    const { dealing } = byOwned
    const open = (mark: number) =>
      signer2.ceremony.open(
        KEYGEN,
        signAsDealer({ ...dealing, ciphertexts: dealing.ciphertexts.with(1, filledRoot(mark)) }),
        at(joins, 3).proof,
      )
    for (let mark = 1; mark <= MAX_COMPLAINTS; mark++) await open(mark)
    await assertRefused('CONFLICTING_STEP', () => open(MAX_COMPLAINTS + 1))

    for (const [index, signed] of dealt.entries()) {
      assert.deepEqual(await signer2.ceremony.open(KEYGEN, signed, at(joins, index).proof), { share: 'good' })
    }
  })

  await test.test('get no share of polynomials that they know, nor of a bad one', async () => {
    for (const chosen of [[byOwned], [byTwo, byOwned], [byOwned, byOwned, byOwned]]) {
      await assertRefused('BAD_DEALERS', () => signer1.ceremony.commit(KEYGEN, chosen, []))
    }

    const renamed = [2, 3].map((dealer) => signAsDealer({ ...byOwned.dealing, dealer: dealer as MemberIndex }))
    await assertRefused('NOT_SIGNED', () => signer1.ceremony.commit(KEYGEN, [...renamed, byOwned], []))
    await assertRefused('SHARE_MISSING', () =>
      signer1.ceremony.commit(KEYGEN, [byTwo, byThree, signAsDealer(withBadShare(byOwned.dealing))], []),
    )
  })

  const agreed = [byOne, byTwo, byOwned]
  const generated = await Promise.all(
    [signer1, signer2, attacker].map(({ ceremony }) => ceremony.commit(KEYGEN, agreed, [])),
  )
  const [{ result: key }] = generated as [ResultWithPartial]

  await test.test('get no result signed for their own key, nor by a member without a share of it', async () => {
    const { result, holders } = ownResult(KEYGEN)
    await assertRefused('BAD_RESULT', () => signer1.ceremony.endorse(KEYGEN, result, holders))

    const shown = [1, 2, ATTACKER_ID].map(
      (member, index): ShareHolder => ({ member: member as MemberIndex, partial: at(generated, index).partial }),
    )
    await assertRefused('BAD_RESULT', () => signer3.ceremony.endorse(KEYGEN, key, shown))
    // Member 3 is shown other dealings than the others.
    await signer3.ceremony.commit(KEYGEN, [byTwo, byThree, byOwned], [])
    await assertRefused('CONFLICTING_STEP', () => signer3.ceremony.commit(KEYGEN, agreed, []))
    await assertRefused('BAD_RESULT', () => signer3.ceremony.endorse(KEYGEN, key, shown))
    assert.ok(
      verifySignature(
        signer1.signer.signingKey.publicKey,
        computeResultDigest(KEYGEN, key),
        await signer1.ceremony.endorse(KEYGEN, key, []),
      ),
    )
  })

  const first = { drawId: 1, from: 0 as Epoch }
  const serving = mockPool({
    id: POOL,
    stage: 'indexed',
    clusterStage: 'serving',
    members: CURRENT,
    terms: [first],
    tweak: TWEAK,
    groupKey: key.groupKey,
    publicSharesHash: hashPublicShares(key.publicShares),
    validatorIndex: 1 as ValidatorIndex,
  })
  const rotating: Pool = {
    ...serving,
    clusterStage: 'ceremony',
    ceremony: { drawId: 2, isRotation: true, members: NEXT, since: DRAWN_IN },
  }
  const ROTATION: AttemptId = { ...KEYGEN, drawId: 2, attempt: 1 }
  const next = [signer5, signer1, signer2, attacker]
  const getRefusalCode = ({ signer }: Member, drawId: number, epoch: number): string | undefined =>
    signer.shares.check({ ...attestationRequest(epoch - 1, epoch), drawId })?.split(':', 1)[0]

  await test.test('cannot replay a finished ceremony, or join a rotation whose draw is not finalized', async () => {
    chain.show({ finalized: [serving], head: [rotating], finalizedEpoch: DRAWN_IN - 1 })
    await syncAll()
    assert.deepEqual(
      signer1.signer.inner.ceremonyStates.listAttempts().map(({ poolId }) => poolId),
      [OTHER_POOL],
    )

    await assertRefused('NOT_DRAWN', () => signer1.ceremony.join(KEYGEN))
    await assertRefused('NOT_DRAWN', () => signer1.ceremony.endorse(KEYGEN, key, []))
    await assertRefused('NOT_DRAWN', () => signer1.ceremony.join(ROTATION))
    assert.equal(getRefusalCode(signer1, 1, DRAWN_IN), undefined)
  })

  chain.show({ finalized: [rotating], finalizedEpoch: DRAWN_IN })

  const nextJoins = await joinAll(next, ROTATION)
  await signer3.ceremony.join(ROTATION)

  await test.test(
    'get no share dealt to their own keys, and none from a member that has no share of the key',
    async () => {
      for (const signature of [at(nextJoins, 0).signature, signAsAttacker(ROTATION, createJoinStatement(1, OWN_KEY))]) {
        await assertRefused('NOT_SIGNED', () =>
          signer1.ceremony.deal(ROTATION, [{ joinKey: OWN_KEY, signature }, ...nextJoins.slice(1)]),
        )
      }

      await assertRefused('NOT_SIGNED', () => signer1.ceremony.deal(ROTATION, nextJoins.with(3, at(joins, 3))))
      await assertRefused('NO_SEAT', () => signer5.ceremony.deal(ROTATION, nextJoins))
      await assertRefused('SHARE_MISSING', () => signer3.ceremony.deal(ROTATION, nextJoins))
    },
  )

  await test.test(
    'get no share dealt to a cluster that was drawn while they kept most producers from checking in',
    async () => {
      chain.away = 3
      await assertRefused('UNFAIR', () => signer1.ceremony.deal(ROTATION, nextJoins))
      chain.away = 2
    },
  )

  const dealAndSign = async (dealer: Member) =>
    signDealing(dealer, ROTATION, await dealer.ceremony.deal(ROTATION, nextJoins))
  const chosen = await Promise.all([signer1, signer2, attacker].map(dealAndSign))

  await test.test('get no share of forged or too few dealings, nor of another key', async () => {
    const { dealing, signature } = at(chosen, 0)
    const forged = { dealing: withBadShare(dealing), signature }
    assert.equal(dealing.dealer, 5)
    assert.equal(dealing.commitments.length, 3)
    assert.equal(dealing.ciphertexts.length, 4)

    await assertRefused('NOT_SIGNED', () => signer5.ceremony.open(ROTATION, forged, at(nextJoins, 1).proof))
    await assertRefused('NOT_SIGNED', () => signer5.ceremony.commit(ROTATION, chosen.with(0, forged), key.publicShares))
    await assertRefused('BAD_DEALERS', () => signer5.ceremony.commit(ROTATION, chosen.slice(1), key.publicShares))

    for (const shares of [[], key.publicShares.with(2, key.groupKey)]) {
      await assertRefused('OTHER_KEY', () => signer5.ceremony.commit(ROTATION, chosen, shares))
    }

    await assertRefused('NO_SEAT', () => signer3.ceremony.commit(ROTATION, chosen, key.publicShares))
  })

  const shown = await Promise.all(next.map(({ ceremony }) => ceremony.commit(ROTATION, chosen, key.publicShares)))
  const { result } = at(shown, 0)
  const holders = shown.map(({ partial }, index): ShareHolder => ({ member: (index + 1) as MemberIndex, partial }))

  await test.test('get no second share, and no endorsement for their own shares or for fewer than t', async () => {
    const own = at(chosen, 2).dealing
    const dealing = { ...own, ciphertexts: own.ciphertexts.with(1, filledRoot(7)) }
    const second = { dealing, signature: signAsAttacker(ROTATION, { kind: 'dealing', dealing }) }
    await assertRefused('CONFLICTING_STEP', () =>
      signer5.ceremony.commit(ROTATION, chosen.with(2, second), key.publicShares),
    )

    const twice = [at(holders, 0), at(holders, 1), at(holders, 1)]
    const moved = holders.map(
      ({ member }): ShareHolder => ({ member, partial: at(holders, 0).partial as BlsSignature }),
    )

    for (const own of [
      ownResult(ROTATION),
      ownResult(ROTATION, key.groupKey),
      { result, holders: twice },
      { result, holders: moved },
    ]) {
      await assertRefused('BAD_RESULT', () => signer1.ceremony.endorse(ROTATION, own.result, own.holders))
    }
  })

  await test.test(
    'get no endorsement from a member that has signed beyond finality, and no duty beyond finality after one',
    async () => {
      const beyond = DRAWN_IN + 4
      await signer2.shares.sign({ ...attestationRequest(beyond - 1, beyond), drawId: 1 })
      await assertRefused('NOT_FINAL', () => signer2.ceremony.endorse(ROTATION, result, holders))
      assert.equal(getRefusalCode(signer1, 1, beyond), undefined)

      await signer1.ceremony.endorse(ROTATION, result, holders)
      assert.equal(signer1.signer.inner.operatorKey.flush(), undefined, 'the pledge is on disk')
      assert.equal(getRefusalCode(signer1, 1, beyond - 1), undefined)
      assert.equal(getRefusalCode(signer1, 1, beyond), 'FINALITY_BEHIND')
    },
  )

  await test.test(
    'cannot make a signer erase a share that may still sign, or keep one whose term is over',
    async () => {
      const from = (DRAWN_IN + 5) as Epoch
      const terms = [first, { drawId: 2, from }]
      const rotated = { ...serving, members: NEXT, terms, publicSharesHash: hashPublicShares(result.publicShares) }
      const describeSigner = (member: Member) => ({
        rounds: member.signer.shares.pools().map(({ drawId }) => drawId),
        isPledged: member.signer.inner.ceremonyStates.listAttempts().some(({ drawId }) => drawId === 2),
        signs: [1, 2].filter((drawId) => getRefusalCode(member, drawId, from) === undefined),
      })
      chain.show({ finalized: [rotating], head: [rotated], finalizedEpoch: DRAWN_IN })
      await syncAll()
      assert.deepEqual(describeSigner(signer1), { rounds: [1, 2], isPledged: true, signs: [] })

      chain.show({ finalized: [rotated], finalizedEpoch: from - 1 })
      await syncAll()
      // A restart without an execution client must not lose that state.
      signer1.signer.close()
      chain.isDown = true

      const reopened = await openMember(test, chain, signer1)
      assert.deepEqual(describeSigner(reopened), { rounds: [1, 2], isPledged: true, signs: [2] })

      chain.isDown = false
      chain.show({ finalized: [rotated], finalizedEpoch: from })
      await reopened.shares.sync()
      assert.deepEqual(describeSigner(reopened), { rounds: [2], isPledged: false, signs: [2] })

      await assertRefused('NOT_DRAWN', () => reopened.ceremony.join(ROTATION))
    },
  )
})
