import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Hex, MemberIndex, ProducerId } from '../../../../client/ids.ts'
import type { BeaconNode } from '../../../../ethereum/core/ports/beacon.ts'
import type { Log } from '../../../../ethereum/core/ports/log.ts'
import { RotationSession } from '../../../../operator/ceremonies/rotation/session.ts'
import { VAIN_JOINS } from '../../../../operator/ceremonies/verification-budget.ts'
import type { Complaint, Dealing } from '../../../../operator/core/ports/ceremony.ts'
import type { DealingDispute } from '../../../../operator/core/ports/disputes.ts'
import type { Scalar } from '../../../../operator/protocol/bls/backend.ts'
import { proveDleq } from '../../../../operator/protocol/bls/dleq.ts'
import { scalarFromBigInt } from '../../../../operator/protocol/bls/scalars.ts'
import { makeComplaint } from '../../../../operator/protocol/dkg/complaint.ts'
import { possessionStatement } from '../../../../operator/protocol/dkg/join.ts'
import { ceremonyDigest, complaintDigest, dealingHash } from '../../../../operator/protocol/messages/ceremony.ts'
import { addressOf, signEcdsa, verifyEcdsa } from '../../../../operator/protocol/messages/ecdsa.ts'
import { packedShares, publicSharesHash } from '../../../../operator/protocol/messages/public-shares.ts'
import { decodeRotation, encodeRotation } from '../../../../operator/protocol/messages/rotation-codec.ts'
import { ProcessClock, Scheduler } from '../../simulation/scheduler.ts'
import { producerOf } from '../keygen/support/chain.ts'
import { faultyKey } from '../keygen/support/world.ts'
import { rotationFrom } from '../protocol/resharing/support.ts'

const SIZES = { presentSize: 4, size: 4 }
const RECEIVER = 1 as MemberIndex
const member = (index: number): MemberIndex => index as MemberIndex

/** The room of next member 1. Producers 1 to 4 are to take over from 5 to 8, so that member and producer numbers are the same. */
function open(seed: bigint, { knows = true } = {}) {
  const made = rotationFrom(seed, SIZES)
  const { presentPublicShares, ...shown } = made.rotation
  const context = { ...shown, presentRound: 0, receiver: RECEIVER }
  const members = Array.from({ length: 8 }, (_, at) => {
    const id = (at + 1) as ProducerId
    return producerOf(id, addressOf(faultyKey(id)), made.rotation.groupKey)
  })
  const raised: DealingDispute[] = []
  const sent: { readonly to: ProducerId; readonly bytes: Uint8Array }[] = []
  const scheduler = new Scheduler(0)
  const log: Log = { debug() {}, info() {}, warn() {}, error() {}, child: () => log }
  const session = new RotationSession(
    {
      network: { self: RECEIVER as number as ProducerId, send: (to, _, bytes) => void sent.push({ to, bytes }), onMessage: () => () => {} },
      clock: new ProcessClock(scheduler),
      beacon: { spec: { slotDurationMs: 1_000 } } as BeaconNode,
      verifyEcdsa,
      disputes: {
        raise: async (dispute) => {
          raised.push(dispute)
        },
      },
      log,
    },
    { view: context, members, publicSharesHash: publicSharesHash(presentPublicShares) },
  )
  if (knows) session.blame.learn(presentPublicShares)
  const signed = (author: number, digest: Parameters<typeof signEcdsa>[0]) => signEcdsa(digest, faultyKey(author))
  /** A join with a key, and a proof by a secret: that of the key, or another. */
  const join = (
    author: number,
    joinKey: Hex = made.joinKeys[author - 1] ?? '0x',
    secret: Scalar = made.secretOf(author),
    from = author,
    publicShares = author > SIZES.size ? presentPublicShares : [],
  ): void => {
    const proof = proveDleq(possessionStatement(context, author, joinKey), secret, scalarFromBigInt(77n))
    const statement = { kind: 'join', member: member(author), joinKey, proof } as const
    const signature = signed(author, ceremonyDigest(context, statement))
    session.receive(from as ProducerId, encodeRotation(context, { ...statement, publicShares, signature }))
  }
  const deal = (dealing: Dealing): void => {
    const signature = signed(dealing.dealer, ceremonyDigest(context, { kind: 'dealing', dealing }))
    session.receive(Number(dealing.dealer) as ProducerId, encodeRotation(context, { kind: 'dealing', dealing, signature }))
  }
  const complain = (author: number, dealing: Dealing): Complaint => {
    const secrets = { ephemeral: made.secretOf(author), nonce: scalarFromBigInt(99n) }
    const complaint = makeComplaint(context, { dealing, member: member(author) }, secrets)
    const about = dealingHash(context, dealing)
    const signature = signed(author, complaintDigest(context, complaint, about))
    session.receive(author as ProducerId, encodeRotation(context, { kind: 'complaint', complaint, about, signature }))
    return complaint
  }
  /** Members whose joins a producer was sent since this was last asked. */
  const joinsSentTo = (producer: number): readonly number[] => {
    const messages = sent.filter(({ to }) => Number(to) === producer).map(({ bytes }) => decodeRotation(bytes, context))
    sent.length = 0
    return messages.flatMap((message) => (message.kind === 'join' ? [Number(message.member)] : []))
  }
  return { ...made, session, raised, sent, scheduler, join, joinsSentTo, dealTo: deal, complain }
}

describe('the room of a rotation', () => {
  it('learns the present cluster’s public shares from whichever of its members joins first, and believes only those on the chain', () => {
    const { session, raised, join, dealTo, deal, presentShares, rotation } = open(26n, { knows: false })
    const honest = deal(2)
    dealTo(honest)
    // Another share than the dealer's, and wrong public shares that hide it.
    const lie = deal(1, {
      coefficients: [presentShares[2] ?? assert.fail(), presentShares[0] ?? assert.fail(), presentShares[1] ?? assert.fail()],
    })
    dealTo(lie)
    join(5, undefined, undefined, 5, rotation.presentPublicShares.with(0, rotation.presentPublicShares[2] ?? assert.fail()))
    assert.deepEqual([session.blame.context(), session.board.said('join', member(5)), session.candidates()], [undefined, [], []])
    join(6)
    assert.deepEqual(session.blame.context()?.presentPublicShares, rotation.presentPublicShares)
    assert.deepEqual(
      session.candidates().map(({ dealing }) => dealing.dealer),
      [6],
    )
    assert.equal(session.faults.of(member(5))?.rule, 'BAD_DEALING')
    join(5)
    assert.deepEqual(
      raised.map(({ guilty, against }) => [guilty, against]),
      [[5, { publicShares: packedShares(rotation.presentPublicShares) }]],
    )
    session.close()
  })

  it('takes the dealing that was agreed on, also after two others of its dealer', () => {
    const { session, join, dealTo, deal, rotation } = open(21n)
    for (let author = 1; author <= 8; author++) join(author)
    const agreed = deal(2)
    for (const at of [2, 3]) dealTo({ ...agreed, ciphertexts: agreed.ciphertexts.with(1, agreed.ciphertexts[at] ?? null) })
    dealTo(agreed)
    const hash = dealingHash(rotation, agreed)
    const isHeld = (): boolean => session.candidates(true).some((candidate) => candidate.hash === hash)
    assert.equal(isHeld(), false)
    session.choose([{ dealer: agreed.dealer, hash }])
    dealTo(agreed)
    assert.equal(isHeld(), true)
  })

  it('tells nobody of complaints about dealings that are not there', () => {
    const { session, sent, join, deal, complain } = open(21n)
    for (let author = 1; author <= 8; author++) join(author)
    sent.length = 0
    complain(2, deal(2))
    complain(2, deal(3))
    assert.deepEqual([sent.length, session.faults.complaints().length], [0, 0])
  })

  it('A33 takes no join with another’s key, whatever joined before: a complaint about a dealing with it would open an honest share', () => {
    const { session, join, dealTo, deal, joinKeys, secretOf } = open(21n)
    const stolen = joinKeys[4] ?? '0x'
    join(5)
    join(6)
    join(6, stolen, secretOf(6))
    assert.deepEqual(
      session.board.said('join', member(6)).map(({ joinKey }) => joinKey),
      [joinKeys[5]],
    )
    const dealing = deal(2)
    dealTo({ ...dealing, joinKeys: dealing.joinKeys.with(5, stolen) })
    assert.deepEqual(session.candidates(true), [])
    // Two keys of its own are two joins, and a fault.
    join(7)
    join(7, joinKeys[7], secretOf(8))
    assert.equal(session.board.said('join', member(7)).length, 2)
    assert.equal(session.faults.of(member(7))?.rule, 'EQUIVOCATION')
    session.close()
  })

  it('hears no join any more from a producer that brings worthless ones, but all from the others', () => {
    const { session, join, secretOf } = open(23n)
    const [flooder, late] = [5, 6]
    for (let at = 0; at < VAIN_JOINS; at++) join(late, undefined, secretOf(flooder), flooder)
    join(late, undefined, undefined, flooder)
    assert.deepEqual(session.board.said('join', member(late)), [])
    join(late)
    assert.equal(session.board.said('join', member(late)).length, 1)
    session.close()
  })

  it('A33 blames nobody for complaining about each of two dealings of one dealer, and tells the chain of both', () => {
    const { session, raised, join, dealTo, deal, complain } = open(22n)
    for (const author of [2, 6]) join(author)
    const { ciphertexts, ...honest } = deal(2)
    const bad = [ciphertexts[2] ?? null, ciphertexts[3] ?? null].map((text) => ({ ...honest, ciphertexts: ciphertexts.with(1, text) }))
    for (const dealing of bad) dealTo(dealing)
    for (const dealing of bad) complain(2, dealing)
    assert.equal(session.faults.of(member(2)), undefined)
    assert.equal(session.faults.of(member(6))?.rule, 'EQUIVOCATION')
    assert.deepEqual(
      session.faults.complaints().map(({ guilty }) => guilty),
      ['dealer', 'dealer'],
    )
    assert.deepEqual(
      raised.map(({ dealing }) => dealing.ciphertexts[1]),
      bad.map((dealing) => dealing.ciphertexts[1]),
    )
    session.close()
  })

  it('A33 shows all a member’s join as soon as a dealing names another key for it, whichever comes first', () => {
    for (const isJoinFirst of [true, false]) {
      const { session, sent, join, dealTo, deal, joinKeys } = open(24n)
      const dealing = deal(2)
      const other = { ...dealing, joinKeys: dealing.joinKeys.with(2, joinKeys[7] ?? null) }
      if (isJoinFirst) join(3)
      else dealTo(other)
      sent.length = 0
      if (isJoinFirst) dealTo(other)
      else join(3)
      const told = (): ReadonlySet<number> => new Set(sent.map(({ to }) => Number(to)))
      assert.deepEqual([...told()].toSorted(), [2, 3, 4, 5, 6, 7, 8])
      // With the key that the dealing names: its dealer has it.
      sent.length = 0
      join(4)
      assert.ok(told().has(5) && !told().has(6))
      session.close()
    }
  })

  it('A33 says no joins again for keys that a dealer makes up: none where its dealing is bad, otherwise each once', async () => {
    const { session, scheduler, join, joinsSentTo, dealTo, deal, joinKeys } = open(25n)
    for (const author of [1, 2, 3, 4]) join(author)
    const honest = deal(2)
    const madeUp = { ...honest, joinKeys: honest.joinKeys.map((own, at) => (at < 4 ? (joinKeys[(at + 1) % 4] ?? null) : own)) }
    joinsSentTo(6)
    // Not the dealer's share: nobody will choose it.
    dealTo({ ...madeUp, commitments: honest.commitments.with(0, honest.commitments[1] ?? '0x') })
    assert.deepEqual(joinsSentTo(6), [])
    dealTo(madeUp)
    assert.deepEqual(joinsSentTo(6), [1, 2, 3, 4])
    join(6)
    await scheduler.run(3_500, () => false)
    assert.deepEqual(joinsSentTo(6), [])
    session.close()
  })

  it('A33 tells the chain of a bad commitment also when the dealer’s join comes after it', () => {
    const { session, raised, join, dealTo, deal } = open(23n)
    const honest = deal(2)
    dealTo({ ...honest, commitments: honest.commitments.with(1, `0x${'00'.repeat(128)}`) })
    assert.equal(session.faults.of(member(6))?.rule, 'BAD_DEALING')
    assert.deepEqual(raised, [])
    join(6)
    assert.deepEqual(
      raised.map(({ against }) => against),
      [{ place: 1 }],
    )
    session.close()
  })
})
