import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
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

const ceremony = createCeremony(21n, 4, 4)
const { context, deal, join, sign, complain, getJoinSecret, joinKeys } = ceremony
const member = (index: number): MemberIndex => index as MemberIndex
/** Returns a dealing whose share for member 2 is the one for another member. */
const withBadShare = (dealing: Dealing, from = 3): Dealing => ({
  ...dealing,
  ciphertexts: dealing.ciphertexts.with(1, dealing.ciphertexts[from - 1] ?? null),
})

/** Opens a member's session in a rotation from producers 5–8 to 1–4. By default member indices equal producer ids. */
function open({ joined = [] as readonly number[], self = 1, producerIds = [] as readonly number[] } = {}) {
  const members = ceremony.signers.operators.map((operator, at) =>
    createProducer(producerIds[at] ?? at + 1, operator, context.currentPublicShares[0] ?? assert.fail()),
  )
  const raised: DealingDispute[] = []
  const sent: { readonly to: number; readonly message: CeremonyMessage }[] = []
  const checks = { count: 0 }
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
      beacon: partialMock<BeaconNode>({ spec: { slotDurationMs: 1_000 } }),
      verifyEcdsa: (request) => {
        checks.count += 1
        return verifyEcdsa(request)
      },
      disputes: { raise: async (dispute) => void raised.push(dispute) },
      log: recordingLog().log,
    },
    { context: self === receiver ? context : { ...attempt, self: member(self), dealer: member(self) }, members },
  )
  const receive = (from: number, message: CeremonyMessage): void =>
    session.receive(from as ProducerId, encodeCeremony(context, message))
  for (const author of joined) receive(author, join(author))
  sent.length = 0

  const faults = () => session.faults.listFaults().map((fault) => `${fault.member} ${fault.rule}`)
  return { session, scheduler, raised, sent, checks, receive, faults }
}

describe('Session', () => {
  it('takes the current cluster’s public shares from any of its joins, but only if they match the hash on the chain', () => {
    const { session, raised, receive, faults } = open()
    const { currentPublicShares } = context
    receive(6, sign(deal(2)))
    // Another share than the dealer's, and wrong public shares that hide it.
    receive(5, sign(deal(1, { coefficients: ceremony.polynomial(3) })))
    receive(5, { ...join(5), publicShares: currentPublicShares.with(0, currentPublicShares[2] ?? assert.fail()) })
    assert.deepEqual(
      [session.blame.getContext(), session.board.getStatements('join', member(5)), session.listCandidates()],
      [undefined, [], []],
    )

    receive(6, join(6))
    assert.deepEqual(
      session.listCandidates().map(({ dealing }) => dealing.dealer),
      [6],
    )
    assert.deepEqual([faults(), raised], [['5 BAD_DEALING'], []])

    receive(5, join(5))
    assert.deepEqual(
      raised.map(({ guilty, against }) => [guilty, against]),
      [[5, { publicShares: packPublicShares(currentPublicShares) }]],
    )
  })

  it('accepts the agreed dealing even if it has two others of the same dealer', () => {
    const { session, receive } = open({ joined: [6] })
    const agreed = deal(2)
    for (const dealing of [withBadShare(agreed, 3), withBadShare(agreed, 4), agreed]) receive(6, sign(dealing))

    const hash = getDealingHash(context, agreed)
    const isHeld = (): boolean => session.listCandidates().some((candidate) => candidate.hash === hash)
    assert.equal(isHeld(), false)

    session.choose([{ dealer: agreed.dealer, hash }])
    receive(6, sign(agreed))
    assert.equal(isHeld(), true)
  })

  it('A33 rejects a join with another member’s key, because a complaint about its dealing would reveal an honest share', () => {
    const { session, receive, faults } = open({ joined: [5, 6, 7] })
    const stolen = joinKeys[4] ?? '0x'
    receive(6, join(6, getJoinSecret(6), stolen))

    const dealing = deal(2)
    receive(6, sign({ ...dealing, joinKeys: dealing.joinKeys.with(5, stolen) }))
    assert.deepEqual([session.listCandidates(), faults()], [[], []])

    // Two keys of its own are two joins, and a fault.
    receive(7, join(7, getJoinSecret(8)))
    assert.deepEqual(faults(), ['7 EQUIVOCATION'])
  })

  it('stops verifying joins from a sender of invalid ones, but not from other senders', () => {
    for (const invalidJoin of [join(6, getJoinSecret(5), joinKeys[5]), { ...join(6), signature: noSignature }]) {
      const { session, receive } = open()
      for (let at = 0; at < MAX_INVALID_JOINS; at++) receive(5, invalidJoin)
      receive(5, join(6))
      assert.equal(session.board.has('join', member(6)), false)

      receive(6, join(6))
      assert.equal(session.board.has('join', member(6)), true)
    }
  })

  for (const [role, self] of [
    ['a drawn member', 1],
    ['a member that only deals', 8],
  ] as const) {
    it(`A33 as ${role}, forwards each join to every producer, at once or when that one joins`, () => {
      const { sent, receive } = open({ self })
      for (const author of [2, 5, 3, 6]) receive(author, join(author))

      const joinsSentTo = (producer: number) =>
        sent.flatMap(({ to, message }) => (to === producer && message.kind === 'join' ? [message.member] : []))
      assert.deepEqual([2, 3, 5, 6].map(joinsSentTo), [[3], [2], [2, 3], [2, 3]])
    })
  }

  it('A33 convicts a dealer by a forwarded complaint, whatever else its author has signed and without its author’s join', () => {
    const { session, sent, receive, faults } = open({ joined: [5, 6] })
    const honest = deal(1)
    const bad = withBadShare(deal(2))
    for (const dealing of [honest, bad]) receive(dealing.dealer, sign(dealing))

    for (let at = 1; at <= 20; at++) {
      receive(2, complain(2, withBadShare(deal(2), 4)))
      receive(2, complain(2, honest))
    }

    // Only the conviction of a dealer changes what members accept. So nothing else is passed on.
    assert.deepEqual([faults(), session.faults.isDisqualified(member(2)), sent], [['2 FALSE_COMPLAINT'], false, []])

    receive(3, complain(2, bad))
    assert.ok(session.faults.isDisqualified(bad.dealer))
    assert.deepEqual(
      sent.filter(({ to }) => to === 4).map(({ message }) => message.kind),
      ['dealing', 'complaint'],
    )
  })

  it('A33 verifies a repeated complaint only once, so that its sender keeps the budget for its own', () => {
    const { raised, checks, receive, faults } = open({ joined: [2, 3, 5, 6] })
    const honest = deal(1)
    const bad = withBadShare(deal(2))
    for (const dealing of [honest, bad]) receive(dealing.dealer, sign(dealing))

    const falseComplaint = complain(3, honest)
    const before = checks.count
    for (let at = 0; at < 100; at++) receive(2, falseComplaint)
    assert.equal(checks.count, before + 1)

    receive(2, complain(2, bad))
    assert.deepEqual(faults(), ['3 FALSE_COMPLAINT', '6 BAD_SHARE'])
    assert.deepEqual(
      raised.map(({ guilty }) => guilty),
      [3, 6],
    )
  })

  it('resends all dealings before the decision, so that a restarted member can see a bad share', async () => {
    const { scheduler, sent, receive } = open({ joined: [2, 5, 6] })
    for (const dealing of [deal(1), withBadShare(deal(2))]) receive(dealing.dealer, sign(dealing))
    // Each of the four drawn members has its turn once in four slots.
    await scheduler.run(4_500, () => false)

    const dealers = sent.flatMap(({ to, message }) =>
      to === 2 && message.kind === 'dealing' ? [message.dealing.dealer] : [],
    )
    assert.deepEqual(dealers, [5, 6])
  })

  for (const [condition, options] of [
    ['the dealer has complained about itself', { joined: [2, 3, 6], producerIds: [1, 2, 6, 4, 5, 6, 7, 8] }],
    ['a member whose join is unknown has complained', { joined: [2, 6] }],
  ] as const) {
    it(`A33 reports a bad share to the chain and to all members, even if ${condition} before`, () => {
      const { raised, sent, receive, faults } = open(options)
      const dealing = withBadShare(deal(2))
      const bad = { ...dealing, ciphertexts: dealing.ciphertexts.with(2, dealing.ciphertexts[0] ?? null) }
      receive(6, sign(bad))
      receive(6, complain(3, bad))
      assert.deepEqual([faults(), raised], [['6 BAD_SHARE'], []])

      receive(2, complain(2, bad))
      assert.deepEqual(
        raised.map(({ guilty, against }) => [guilty, 'complaint' in against && against.complaint.member]),
        [[6, 2]],
      )
      assert.ok(
        sent.some(({ to, message }) => to === 4 && message.kind === 'complaint' && message.complaint.member === 2),
      )
    })
  }

  it('A33 blames nobody for complaining about each of two dealings of one dealer', () => {
    const { receive, faults } = open({ joined: [2, 6] })
    const bad = [3, 4].map((from) => withBadShare(deal(2), from))
    for (const dealing of bad) receive(6, sign(dealing))
    for (const dealing of bad) receive(2, complain(2, dealing))
    assert.deepEqual(faults(), ['6 EQUIVOCATION', '6 BAD_SHARE'])
  })

  it('A33 reports an invalid commitment to the chain even if the dealer’s join arrives after the dealing', () => {
    const { raised, receive, faults } = open({ joined: [5] })
    const honest = deal(2)
    receive(6, sign({ ...honest, commitments: honest.commitments.with(1, `0x${'00'.repeat(128)}`) }))
    assert.deepEqual([faults(), raised], [['6 BAD_DEALING'], []])

    receive(6, join(6))
    assert.deepEqual(
      raised.map(({ against }) => against),
      [{ commitmentIndex: 1 }],
    )
  })

  it('resends the dealings to a drawn member until it has both proven its share and signed', async () => {
    const { scheduler, sent, receive } = open({ joined: [2, 3, 4, 5] })
    const result = computeResult(context, ceremony.dealings.slice(0, 3))
    const signature = `0x${'11'.repeat(96)}` as BlsSignature
    receive(5, sign(deal(1)))
    for (const from of [2, 4]) receive(from, { kind: 'result', member: member(from), ...result, partial: signature })
    for (const from of [3, 4]) receive(from, { kind: 'signature', member: member(from), signature })
    await scheduler.run(4_500, () => false)

    const recipients = sent.filter(({ message }) => message.kind === 'dealing').map(({ to }) => to)
    assert.deepEqual(recipients, [2, 3])
  })

  it('keeps its pace of help for a member without a share after the decision, however long nothing happens', async () => {
    const { session, scheduler, sent, receive } = open({ joined: [2, 5] })
    const dealing = deal(1)
    receive(5, sign(dealing))
    session.choose([{ dealer: dealing.dealer, hash: getDealingHash(context, dealing) }])
    await scheduler.run(100_000, () => false)

    // By now the board repeats its messages only every eight slots.
    for (const until of [108_000, 116_000, 124_000]) {
      sent.length = 0
      await scheduler.run(until, () => false)
      assert.equal(sent.filter(({ to, message }) => to === 2 && message.kind === 'dealing').length, 1)
    }
  })
})
