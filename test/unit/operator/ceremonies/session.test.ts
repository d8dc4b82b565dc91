// All tests play one rotation: the outgoing members 5 to 8 deal shares to the incoming members 1 to 4. A member joins
// with a "join key", to which its shares are encrypted, and complains about a dealing if its share in it is bad.
import assert from 'node:assert/strict'
import { describe, it, mock } from 'node:test'
import type { BlsSignature, MemberIndex, ProducerId } from '#common/ids.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { Session } from '#operator/ceremonies/session.ts'
import { MAX_INVALID_JOINS } from '#operator/ceremonies/verification-budget.ts'
import type { Dealing } from '#operator/ports/ceremony.ts'
import type { DealingDispute } from '#operator/ports/disputes.ts'
import { computeResult } from '#operator/protocol/dkg/result.ts'
import { getDealingHash } from '#operator/protocol/messages/ceremony.ts'
import { type CeremonyMessage, decodeCeremony, encodeCeremony } from '#operator/protocol/messages/ceremony-codec.ts'
import { verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { packPublicShares } from '#operator/protocol/messages/public-shares.ts'
import { partialMock } from '#test/support/mock.ts'
import { createCeremony, noSignature } from '#test/support/operator/dkg.ts'
import { recordingLog } from '#test/support/operator/duties.ts'
import { createProducer } from '#test/support/simulation/keygen/chain.ts'
import { ProcessClock, Scheduler } from '#test/support/simulation/scheduler.ts'

const SLOT_MS = 1_000
const ceremony = createCeremony(21n, 4, 4)
const { context, join, sign, complain, getJoinSecret, joinKeys } = ceremony
const member = (index: number): MemberIndex => index as MemberIndex
const getJoinKey = (index: number) => joinKeys[index - 1] ?? assert.fail()
const honestDealing = (dealer: number): Dealing => ceremony.deal(dealer - 4)

/** Returns the dealing with a bad share for `victim`: a copy of the ciphertext for member `copyOf`. */
const withBadShare = (dealing: Dealing, { victim = 2, copyOf = 3 }): Dealing => ({
  ...dealing,
  ciphertexts: dealing.ciphertexts.with(victim - 1, dealing.ciphertexts[copyOf - 1] ?? null),
})

/**
 * Opens the session of member `self`, which has already received the joins of the members in `joined`. By default a
 * member's index is also its producer id.
 */
function openSession({ joined = [] as readonly number[], self = 1, producerIds = [] as readonly number[] } = {}) {
  const members = ceremony.signers.operators.map((operator, at) =>
    createProducer(producerIds[at] ?? at + 1, operator, context.currentPublicShares[0] ?? assert.fail()),
  )
  /** What the session has reported to the chain. */
  const disputes: DealingDispute[] = []
  const sent: { readonly to: number; readonly message: CeremonyMessage }[] = []
  const verifySignature = mock.fn(verifyEcdsa)
  const { receiver, ...attempt } = context
  const scheduler = new Scheduler(0)
  const session = new Session(
    {
      network: {
        self: self as ProducerId,
        send: (to, _, bytes) => void sent.push({ to, message: decodeCeremony(bytes, context) }),
        isDirect: () => true,
        hasOpenPort: () => true,
        onMessage: () => () => {},
      },
      clock: new ProcessClock(scheduler),
      beacon: partialMock<BeaconNode>({ spec: { slotDurationMs: SLOT_MS } }),
      verifyEcdsa: verifySignature,
      disputes: { raise: async (dispute) => void disputes.push(dispute) },
      log: recordingLog().log,
    },
    { context: self === receiver ? context : { ...attempt, self: member(self), dealer: member(self) }, members },
  )
  const receiveFrom = (sender: number, message: CeremonyMessage): void =>
    session.receive(sender as ProducerId, encodeCeremony(context, message))
  for (const author of joined) receiveFrom(author, join(author))
  sent.length = 0

  return {
    session,
    disputes,
    sent,
    verifySignature,
    receiveFrom,
    sentTo: (recipient: number) => sent.filter(({ to }) => to === recipient).map(({ message }) => message),
    listFaults: () => session.faults.listFaults().map(({ member, rule }) => ({ member, rule })),
    runUntilSlot: (slot: number) => scheduler.run(slot * SLOT_MS, () => false),
  }
}

describe('Session', () => {
  // The chain only has a hash of the outgoing cluster's public shares. The shares themselves come with its joins.
  describe('when dealer 5 reshares a secret that is not its share, and dealer 6 is honest', () => {
    const { currentPublicShares } = context
    const shareOfMember7 = {
      coefficients: ceremony.polynomial(3),
      publicShare: currentPublicShares[2] ?? assert.fail(),
    }

    /** Opens a session that has both dealings, and a join of dealer 5 with false public shares that hide its fraud. */
    function openAfterFraud() {
      const opened = openSession()
      opened.receiveFrom(6, sign(honestDealing(6)))
      opened.receiveFrom(5, sign(ceremony.deal(1, { coefficients: shareOfMember7.coefficients })))
      opened.receiveFrom(5, { ...join(5), publicShares: currentPublicShares.with(0, shareOfMember7.publicShare) })
      return opened
    }

    it('ignores a join whose public shares do not match the hash on the chain', () => {
      const { session } = openAfterFraud()

      assert.deepEqual(session.board.getStatements('join', member(5)), [])
      assert.equal(session.blame.getContext(), undefined)
      assert.deepEqual(session.listCandidates(), [])
    })

    it('judges both dealings once the honest dealer’s join brings the true public shares', () => {
      const { session, disputes, receiveFrom, listFaults } = openAfterFraud()

      receiveFrom(6, join(6))

      const acceptedDealers = session.listCandidates().map(({ dealing }) => dealing.dealer)
      assert.deepEqual(acceptedDealers, [6])
      assert.deepEqual(listFaults(), [{ member: 5, rule: 'BAD_DEALING' }])
      assert.deepEqual(disputes, [], 'a dispute needs the guilty dealer’s join')
    })

    it('reports the fraud to the chain once it has a valid join of the guilty dealer', () => {
      const { disputes, receiveFrom } = openAfterFraud()
      receiveFrom(6, join(6))

      receiveFrom(5, join(5))

      assert.equal(disputes.length, 1)
      assert.equal(disputes[0]?.guilty, 5)
      assert.deepEqual(disputes[0]?.against, { publicShares: packPublicShares(currentPublicShares) })
    })
  })

  describe('dealings', () => {
    it('accepts a third dealing from one dealer only after the members have agreed on it', () => {
      const { session, receiveFrom } = openSession({ joined: [6] })
      const third = honestDealing(6)
      const hash = getDealingHash(context, third)
      const hasThird = (): boolean => session.listCandidates().some((candidate) => candidate.hash === hash)
      receiveFrom(6, sign(withBadShare(third, { copyOf: 3 })))
      receiveFrom(6, sign(withBadShare(third, { copyOf: 4 })))
      receiveFrom(6, sign(third))
      assert.equal(hasThird(), false)

      session.choose([{ dealer: third.dealer, hash }])
      receiveFrom(6, sign(third))

      assert.equal(hasThird(), true)
    })

    it('A33 reports an invalid commitment to the chain even if the dealer’s join arrives after the dealing', () => {
      const { disputes, receiveFrom, listFaults } = openSession({ joined: [5] })
      const honest = honestDealing(6)
      receiveFrom(6, sign({ ...honest, commitments: honest.commitments.with(1, `0x${'00'.repeat(128)}`) }))
      assert.deepEqual(listFaults(), [{ member: 6, rule: 'BAD_DEALING' }])
      assert.equal(disputes.length, 0)

      receiveFrom(6, join(6))

      const evidence = disputes.map(({ against }) => against)
      assert.deepEqual(evidence, [{ commitmentIndex: 1 }])
    })
  })

  describe('joins', () => {
    // A complaint about such a dealing would reveal the share of the key's honest owner.
    it('A33 ignores a member’s join and dealing if they use a key copied from another member', () => {
      const { session, receiveFrom, listFaults } = openSession({ joined: [5, 6, 7] })
      const copiedKey = getJoinKey(5)
      const dealing = honestDealing(6)

      receiveFrom(6, join(6, getJoinSecret(6), copiedKey))
      receiveFrom(6, sign({ ...dealing, joinKeys: dealing.joinKeys.with(5, copiedKey) }))

      assert.deepEqual(session.listCandidates(), [])
      assert.deepEqual(listFaults(), [])
    })

    it('A33 records an equivocation if a member joins again with a second valid key', () => {
      const { receiveFrom, listFaults } = openSession({ joined: [5, 6, 7] })
      const anotherSecret = getJoinSecret(8)

      receiveFrom(7, join(7, anotherSecret))

      assert.deepEqual(listFaults(), [{ member: 7, rule: 'EQUIVOCATION' }])
    })

    for (const [flaw, invalidJoin] of Object.entries({
      'a bad proof of possession': join(6, getJoinSecret(5), getJoinKey(6)),
      'a bad signature': { ...join(6), signature: noSignature },
    })) {
      it(`ignores even a valid join from a sender that has sent too many with ${flaw}`, () => {
        const { session, receiveFrom } = openSession()
        for (let count = 0; count < MAX_INVALID_JOINS; count++) receiveFrom(5, invalidJoin)

        receiveFrom(5, join(6))

        assert.equal(session.board.has('join', member(6)), false)
      })

      it(`still accepts a join from its author after someone else has sent too many with ${flaw}`, () => {
        const { session, receiveFrom } = openSession()
        for (let count = 0; count < MAX_INVALID_JOINS; count++) receiveFrom(5, invalidJoin)
        receiveFrom(5, join(6))

        receiveFrom(6, join(6))

        assert.equal(session.board.has('join', member(6)), true)
      })
    }

    for (const [role, self] of Object.entries({ 'an incoming member': 1, 'an outgoing member': 8 })) {
      it(`A33 as ${role}, forwards each incoming member’s join to all others, whenever they join`, () => {
        const { sentTo, receiveFrom } = openSession({ self })
        const joinsSentTo = (recipient: number) =>
          sentTo(recipient).flatMap((message) => (message.kind === 'join' ? [message.member] : []))

        // Members 2 and 3 are incoming, members 5 and 6 are outgoing.
        for (const author of [2, 5, 3, 6]) receiveFrom(author, join(author))

        assert.deepEqual(joinsSentTo(2), [3])
        assert.deepEqual(joinsSentTo(3), [2])
        assert.deepEqual(joinsSentTo(5), [2, 3])
        assert.deepEqual(joinsSentTo(6), [2, 3])
      })
    }
  })

  describe('complaints, when dealer 5 is honest and dealer 6 gives member 2 a bad share', () => {
    const goodDealing = honestDealing(5)
    const badDealing = withBadShare(honestDealing(6), { victim: 2, copyOf: 3 })
    const otherBadDealing = withBadShare(honestDealing(6), { victim: 2, copyOf: 4 })

    function openWithDealings(joined: readonly number[]) {
      const opened = openSession({ joined })
      opened.receiveFrom(5, sign(goodDealing))
      opened.receiveFrom(6, sign(badDealing))
      return opened
    }

    /** Member 2 complains 20 times each about a dealing that the session has not seen, and about the good one. */
    function floodWithComplaints(receiveFrom: (sender: number, message: CeremonyMessage) => void): void {
      for (let count = 0; count < 20; count++) {
        receiveFrom(2, complain(2, otherBadDealing))
        receiveFrom(2, complain(2, goodDealing))
      }
    }

    // Only the conviction of a dealer changes what members accept, so nothing else is passed on.
    it('A33 records a false complaint as its author’s fault, without further consequences', () => {
      const { session, sent, receiveFrom, listFaults } = openWithDealings([5, 6])

      floodWithComplaints(receiveFrom)

      assert.deepEqual(listFaults(), [{ member: 2, rule: 'FALSE_COMPLAINT' }])
      assert.equal(session.faults.isDisqualified(member(2)), false)
      assert.deepEqual(sent, [])
    })

    it('A33 convicts the dealer on a forwarded complaint, even if its author never joined and has sent false ones', () => {
      const { session, sentTo, receiveFrom } = openWithDealings([5, 6])
      floodWithComplaints(receiveFrom)

      receiveFrom(3, complain(2, badDealing))

      assert.equal(session.faults.isDisqualified(member(6)), true)
      const evidencePassedOn = sentTo(4).map(({ kind }) => kind)
      assert.deepEqual(evidencePassedOn, ['dealing', 'complaint'])
    })

    it('A33 verifies a complaint only once, however often it is repeated', () => {
      const { verifySignature, receiveFrom } = openWithDealings([2, 3, 5, 6])
      const falseComplaint = complain(3, goodDealing)
      verifySignature.mock.resetCalls()

      for (let count = 0; count < 100; count++) receiveFrom(2, falseComplaint)

      assert.equal(verifySignature.mock.callCount(), 1)
    })

    it('A33 still hears the complaint of a member that has forwarded someone else’s false one 100 times', () => {
      const { disputes, receiveFrom, listFaults } = openWithDealings([2, 3, 5, 6])
      const falseComplaint = complain(3, goodDealing)
      for (let count = 0; count < 100; count++) receiveFrom(2, falseComplaint)

      receiveFrom(2, complain(2, badDealing))

      assert.deepEqual(listFaults(), [
        { member: 3, rule: 'FALSE_COMPLAINT' },
        { member: 6, rule: 'BAD_SHARE' },
      ])
      const reportedMembers = disputes.map(({ guilty }) => guilty)
      assert.deepEqual(reportedMembers, [3, 6])
    })

    it('A33 does not blame a member for complaining about each of two bad dealings of one dealer', () => {
      const { receiveFrom, listFaults } = openSession({ joined: [2, 6] })
      receiveFrom(6, sign(badDealing))
      receiveFrom(6, sign(otherBadDealing))

      receiveFrom(2, complain(2, badDealing))
      receiveFrom(2, complain(2, otherBadDealing))

      assert.deepEqual(listFaults(), [
        { member: 6, rule: 'EQUIVOCATION' },
        { member: 6, rule: 'BAD_SHARE' },
      ])
    })

    // The complaint of member 3 convicts the dealer, but cannot be taken to the chain.
    for (const [accomplice, options] of Object.entries({
      'the dealer’s own second seat': { joined: [2, 3, 6], producerIds: [1, 2, 6, 4, 5, 6, 7, 8] },
      'a member that never joined': { joined: [2, 6] },
    })) {
      it(`A33 reports a bad share to the chain and to other members, even if ${accomplice} has complained first`, () => {
        const { disputes, sentTo, receiveFrom, listFaults } = openSession(options)
        const badFor2And3 = withBadShare(badDealing, { victim: 3, copyOf: 1 })
        receiveFrom(6, sign(badFor2And3))
        receiveFrom(6, complain(3, badFor2And3))
        assert.deepEqual(listFaults(), [{ member: 6, rule: 'BAD_SHARE' }])
        assert.equal(disputes.length, 0)

        receiveFrom(2, complain(2, badFor2And3))

        const reported = disputes.map(({ guilty, against }) => ({
          guilty,
          complainant: 'complaint' in against && against.complaint.member,
        }))
        assert.deepEqual(reported, [{ guilty: 6, complainant: 2 }])
        assert.ok(sentTo(4).some((message) => message.kind === 'complaint' && message.complaint.member === 2))
      })
    }
  })

  // The four incoming members take turns to resend, so this member has one turn in four slots.
  describe('resending', () => {
    it('resends all dealings before the decision, so that a restarted member can see a bad share', async () => {
      const { sentTo, receiveFrom, runUntilSlot } = openSession({ joined: [2, 5, 6] })
      receiveFrom(5, sign(honestDealing(5)))
      receiveFrom(6, sign(withBadShare(honestDealing(6), { victim: 2 })))

      await runUntilSlot(4.5)

      const dealers = sentTo(2).flatMap((message) => (message.kind === 'dealing' ? [message.dealing.dealer] : []))
      assert.deepEqual(dealers, [5, 6])
    })

    it('resends dealings to a member until it has sent both its result and its signature', async () => {
      const { sent, receiveFrom, runUntilSlot } = openSession({ joined: [2, 3, 4, 5] })
      const result = computeResult(context, ceremony.dealings.slice(0, 3))
      const signature = `0x${'11'.repeat(96)}` as BlsSignature
      receiveFrom(5, sign(honestDealing(5)))
      // Only member 4 sends both.
      for (const from of [2, 4])
        receiveFrom(from, { kind: 'result', member: member(from), ...result, partial: signature })
      for (const from of [3, 4]) receiveFrom(from, { kind: 'signature', member: member(from), signature })

      await runUntilSlot(4.5)

      const recipients = sent.filter(({ message }) => message.kind === 'dealing').map(({ to }) => to)
      assert.deepEqual(recipients, [2, 3])
    })

    it('keeps resending the agreed dealing every eight slots to a member that has no result', async () => {
      const { session, sentTo, receiveFrom, runUntilSlot } = openSession({ joined: [2, 5] })
      const dealing = honestDealing(5)
      receiveFrom(5, sign(dealing))
      session.choose([{ dealer: dealing.dealer, hash: getDealingHash(context, dealing) }])
      const countResends = () => sentTo(2).filter(({ kind }) => kind === 'dealing').length
      // By slot 100 the board has backed off, and repeats its messages only every eight slots.
      await runUntilSlot(100)

      const resendsPerEightSlots: number[] = []

      for (const slot of [108, 116, 124]) {
        const before = countResends()
        await runUntilSlot(slot)
        resendsPerEightSlots.push(countResends() - before)
      }

      assert.deepEqual(resendsPerEightSlots, [1, 1, 1])
    })
  })
})
