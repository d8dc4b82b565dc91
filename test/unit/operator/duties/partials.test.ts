import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { PartialSignature } from '#common/ids.ts'
import { Partials } from '#operator/duties/partials.ts'
import { DutyError } from '#operator/duties/reasons.ts'
import { decodeDutyFrame, decodePartialBody } from '#operator/protocol/messages/duty.ts'
import {
  attestationDuty,
  crypto,
  member,
  recordingLog,
  recordingNetwork,
  root,
  settle,
  TestClock,
  testPool,
} from '#test/support/operator/duties.ts'

function setUp(size = 4) {
  const { pool, keys } = testPool(1, size)
  const clock = new TestClock()
  const { sender, sent } = recordingNetwork()
  const { log, lines } = recordingLog()
  let combinations = 0
  const counts = { verifications: 0, suspicions: 0 }
  const scheme: typeof crypto.scheme = {
    ...crypto.scheme,
    verify(...args) {
      counts.verifications += 1
      return crypto.scheme.verify(...args)
    },
    combine(partials, threshold) {
      combinations += 1
      return crypto.scheme.combine(partials, threshold)
    },
  }
  const signers: (readonly number[])[] = []
  const participationObserver = { onSigned: (_: unknown, members: readonly number[]) => void signers.push(members) }
  const partials = new Partials({
    clock,
    sender,
    scheme,
    participationObserver,
    metrics: { doubleVoteSuspected: () => void counts.suspicions++ },
    log,
    resendMs: 100,
    maxResendMs: 400,
    graceMs: 1_000,
  })
  const duty = attestationDuty(pool)
  const controller = new AbortController()
  const from = (index: number, name = 'root', signature = keys.sign(member(index), root(name)), wanted = false): void =>
    partials.receive(duty, member(index), { root: root(name), signature, wanted })

  const share = (): void => {
    partials.share(duty, { root: root('root'), partial: keys.sign(member(1), root('root')) }, controller.signal)
  }

  return {
    counts,
    signers,
    keys,
    pool,
    partials,
    duty,
    controller,
    clock,
    sent,
    lines,
    from,
    share,
    combinations: () => combinations,
  }
}

describe('Partials', () => {
  it('combines the group signature at the threshold, without waiting for the last member', async () => {
    const { partials, duty, pool, controller, from, share, combinations } = setUp()
    const signature = partials.aggregate(duty, controller.signal)
    share()
    from(2)
    from(4)
    assert.ok(crypto.scheme.verify(pool.publicKey, root('root'), await signature))
    assert.equal(combinations(), 1)
  })

  it('keeps partial signatures that arrive before its own', async () => {
    const { partials, duty, controller, from, share, combinations } = setUp()
    for (const index of [2, 3, 4]) from(index)
    assert.equal(combinations(), 0)

    share()
    await partials.aggregate(duty, controller.signal)
    assert.equal(combinations(), 1)
  })

  it('does not count a partial signature of another root', async () => {
    const { partials, duty, controller, from, share } = setUp()
    share()
    from(2, 'other')
    from(3)

    const signature = partials.aggregate(duty, controller.signal)
    controller.abort()
    await assert.rejects(
      signature,
      (failure) =>
        failure instanceof DutyError && failure.code === 'TOO_FEW_PARTIALS' && /2 of 3/.test(failure.message),
    )
  })

  it('drops and logs an invalid partial signature, and ignores its sender from then on', async () => {
    const { partials, duty, controller, clock, from, share, lines, combinations } = setUp()
    share()
    from(2, 'root', `0x${'13'.repeat(192)}` as PartialSignature)
    from(3)
    await clock.advanceTo(5)
    assert.deepEqual(
      lines.map(({ message, data }) => [message, data.member, data.producer]),
      [['a cluster member sent a bad partial signature', 2, 12]],
    )

    const before = combinations()
    for (let i = 0; i < 10; i++) from(2, 'root', `0x${i.toString().repeat(384)}` as PartialSignature)
    assert.equal(combinations(), before)

    from(4)
    await partials.aggregate(duty, controller.signal)
  })

  it('requests missing partial signatures with backoff until it has enough', async () => {
    const { clock, sent, share, from } = setUp()
    share()

    const wanted = (): number =>
      sent.filter(({ bytes }) => decodePartialBody(decodeDutyFrame(bytes).body).wanted).length
    assert.equal(sent.length, 3)
    assert.equal(wanted(), 0)

    await clock.advanceTo(100)
    assert.equal(wanted(), 3)

    await clock.advanceTo(1_500) // 300, 700, 1,100, 1,500: at most 400 apart
    assert.equal(wanted(), 15)

    from(2)
    from(3)
    await clock.advanceTo(10_000)
    assert.equal(wanted(), 15)
  })

  it('resends its own partial signature on request, a bounded number of times', () => {
    const { sent, share, from, pool } = setUp()
    share()
    sent.length = 0
    for (let i = 0; i < 1_000; i++) from(3, 'root', undefined, true)
    assert.ok(sent.length > 0 && sent.length <= 64)
    assert.ok(
      sent.every(({ to, bytes }) => to === pool.members[2] && !decodePartialBody(decodeDutyFrame(bytes).body).wanted),
    )
  })

  it('reports members whose valid partial signatures arrive within the grace period', async () => {
    const { clock, from, share, signers, lines } = setUp(7)
    share()
    for (const index of [2, 3, 4, 5]) from(index)
    await clock.advanceTo(5) // complete with five of seven
    from(6, 'root', `0x${'13'.repeat(192)}` as PartialSignature)
    await clock.advanceTo(999)
    from(7)
    assert.deepEqual(signers, [])

    await clock.advanceTo(1_000)
    assert.deepEqual(signers, [[11, 12, 13, 14, 15, 17]])
    assert.deepEqual(
      lines.map(({ data }) => data.producer),
      [16],
    )

    from(6)
    await clock.advanceTo(10_000)
    assert.equal(signers.length, 1)
  })

  it('does not report a member whose partial signature arrives after the grace period', async () => {
    const { clock, from, share, signers } = setUp()
    share()
    for (const index of [2, 3]) from(index)
    await clock.advanceTo(1_000)
    from(4)
    await clock.advanceTo(10_000)
    assert.deepEqual(signers, [[11, 12, 13]])
  })

  it('resends its partial signature to all members on demand, also once the group signature is complete', () => {
    const { partials, duty, from, share, sent } = setUp()
    share()
    for (const index of [2, 3]) from(index)

    const first = sent.splice(0)
    partials.resend(duty)
    assert.deepEqual(sent, first)
  })

  it('prunes past slots', async () => {
    const { partials, duty, controller, from, share, sent, clock } = setUp()
    share()
    partials.prune(() => 101)
    await clock.advanceTo(1_000)
    sent.length = 0
    from(2, 'root', undefined, true)
    await settle()
    assert.equal(sent.length, 0)

    const signature = partials.aggregate(duty, controller.signal)
    controller.abort()
    await assert.rejects(signature, DutyError)
  })
})

describe('Partials in a cluster of 16 that is split between two attestations', () => {
  const OWN_HALF = [2, 3, 4, 5]
  const OTHER_HALF = [6, 7, 8, 9, 10]
  const COLLUDERS = [11, 12, 13, 14, 15, 16]
  const getWarnings = ({ lines }: ReturnType<typeof setUp>) => lines.filter(({ level }) => level === 'warn')

  for (const arrival of ['before its own', 'after its own', 'after the grace period']) {
    for (const isWithheld of [true, false]) {
      it(`warns once if five other votes arrive ${arrival}, and the colluders ${isWithheld ? 'withhold' : 'send'} theirs`, async () => {
        const node = setUp(16)

        const voteOther = () => {
          for (const index of [...OTHER_HALF, ...OTHER_HALF]) node.from(index, 'other')
        }

        if (arrival === 'before its own') voteOther()
        node.share()
        if (arrival === 'after its own') voteOther()
        for (const index of isWithheld ? OWN_HALF : [...OWN_HALF, ...COLLUDERS]) node.from(index)
        await node.clock.advanceTo(2_000)
        if (arrival === 'after the grace period') voteOther()
        assert.equal(node.counts.suspicions, 1)

        node.from(16, 'other')
        assert.deepEqual(
          getWarnings(node).map(({ message, data }) => [message.split(':')[0], data.otherRoot, data.otherSigners]),
          [['possible double vote', root('other'), '16,17,18,19,20']],
        )
        // The warning does not stop the duty.
        if (!isWithheld) await node.partials.aggregate(node.duty, node.controller.signal)
      })
    }
  }

  it('neither warns nor blames if only four members agree on another root', async () => {
    const node = setUp(16)
    node.share()
    for (const index of OTHER_HALF) node.from(index, index === 6 ? 'third' : 'other')
    for (const index of [...OWN_HALF, ...COLLUDERS]) node.from(index)
    await node.clock.advanceTo(2_000)
    assert.deepEqual(getWarnings(node), [])
    assert.equal(node.counts.suspicions, 0)
  })

  it('does not count an invalid signature as a vote, and blames its sender', () => {
    const node = setUp(16)
    node.share()
    node.from(6, 'other', node.keys.sign(member(7), root('other')))
    for (const index of OTHER_HALF.slice(1)) node.from(index, 'other')
    assert.deepEqual(
      getWarnings(node).map(({ message, data }) => [message, data.member]),
      [['a cluster member sent a bad partial signature', 6]],
    )
  })

  it('verifies and logs one other vote of each member, however many it sends', () => {
    const { share, from, keys, counts, lines } = setUp(16)
    share()

    for (let i = 0; i < 50; i++) {
      from(6, `other ${i}`)
      from(7, `other ${i}`, keys.sign(member(7), root('invalid')))
    }

    assert.deepEqual(counts, { verifications: 2, suspicions: 0 })
    assert.equal(lines.length, 2)
  })

  it('does not warn of different blocks, which honest members may sign', () => {
    const { partials, duty, keys, controller, lines } = setUp(16)
    const proposal = { ...duty, type: 'proposal' } as const
    partials.share(proposal, { root: root('root'), partial: keys.sign(member(1), root('root')) }, controller.signal)

    for (const index of OTHER_HALF) {
      const signature = keys.sign(member(index), root('other'))
      partials.receive(proposal, member(index), { root: root('other'), signature, wanted: false })
    }

    assert.deepEqual(lines, [])
  })
})
