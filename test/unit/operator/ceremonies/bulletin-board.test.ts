import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { MemberIndex, ProducerId, Root } from '#common/ids.ts'
import { BulletinBoard, type Posting, type ReceiveOutcome } from '#operator/ceremonies/bulletin-board.ts'
import { EarlyMessages } from '#operator/ceremonies/early-messages.ts'
import { privateKeyToAddress, signEcdsa, verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { sha } from '#test/support/simulation/crypto.ts'
import { deriveFaultyKey } from '#test/support/simulation/keygen/simulation.ts'
import { ProcessClock, Scheduler } from '#test/support/simulation/scheduler.ts'

const REPEAT_MS = 1_000
type Kinds = { readonly vote: string; readonly note: string }

const member = (index: number): MemberIndex => index as MemberIndex
/** Producer 12 is member 2. Producer 11 is member 1 and 3, as if it were in both clusters of a rotation. */
const PRODUCERS = [11, 12, 11, 13].map((id) => id as ProducerId)

const vote = (author: number, body: string, signer = PRODUCERS[author - 1]): Posting<'vote', string> => {
  const digest = sha('vote', author, body) as Root
  const signature = signEcdsa(digest, deriveFaultyKey(Number(signer)))
  return {
    kind: 'vote',
    author: member(author),
    body,
    bytes: Buffer.from(`${author} ${body} ${signature}`),
    signed: { digest: () => digest, signature },
  }
}

const note = (author: number, body: string): Posting<'note', string> => ({
  kind: 'note',
  author: member(author),
  body,
  bytes: Buffer.from(body),
  signed: null,
})

function open({ self = 12 }: { readonly self?: number } = {}) {
  const scheduler = new Scheduler(0)
  const sent: { readonly to: number; readonly text: string }[] = []
  const conflicts: string[] = []
  let checks = 0
  const board: BulletinBoard<Kinds> = new BulletinBoard({
    participants: PRODUCERS.map((id) => ({ id, operator: privateKeyToAddress(deriveFaultyKey(Number(id))) })),
    network: {
      self: self as ProducerId,
      send: (to, _, bytes) => sent.push({ to, text: Buffer.from(bytes).toString() }),
      isDirect: () => true,
      hasOpenPort: () => true,
      onMessage: () => () => {},
    },
    clock: new ProcessClock(scheduler),
    verifyEcdsa: (request) => {
      checks += 1
      return verifyEcdsa(request)
    },
    repeatMs: REPEAT_MS,
    onRepeat: () => board.forward(member(4), 'vote'),
  })
  board.onConflict((author, kind) => conflicts.push(`${kind} ${author}`))
  return {
    board,
    sent,
    conflicts,
    scheduler,
    checks: () => checks,
    from: (id: number, posting: Posting<'vote' | 'note', string>) => board.receive(id as ProducerId, posting),
  }
}

describe('BulletinBoard', () => {
  it('backs off its rebroadcasts while nothing happens, and resets the interval after a new statement', async () => {
    const { board, from, sent, scheduler } = open()

    const repeatsUntil = async (time: number): Promise<number> => {
      sent.length = 0
      scheduler.at(time, () => {})
      await scheduler.run(time, () => false)
      return sent.filter(({ to, text }) => to === 11 && text === 'here').length
    }

    board.post(note(2, 'here'))
    assert.equal(await repeatsUntil(8 * REPEAT_MS), 8)

    await repeatsUntil(100 * REPEAT_MS)
    assert.equal(await repeatsUntil(420 * REPEAT_MS), 40)

    from(11, vote(1, 'yes'))
    assert.equal(await repeatsUntil(424 * REPEAT_MS), 4)
  })

  it('stores one statement of each author and kind, whoever forwards it', () => {
    const { board, from } = open()
    assert.equal(from(13, vote(1, 'yes')), 'new')
    assert.equal(from(11, vote(3, 'no')), 'new')
    assert.deepEqual(
      [...board.getFirstStatements('vote')],
      [
        [1, 'yes'],
        [3, 'no'],
      ],
    )
    assert.deepEqual(board.listMissing('vote'), [2, 4])
  })

  it('verifies no signature of a statement that it has stored already', () => {
    const { from, checks } = open()
    for (const answer of ['new', 'known', 'known'] satisfies ReceiveOutcome[])
      assert.equal(from(11, vote(1, 'yes')), answer)
    assert.equal(checks(), 1)
  })

  it('rejects a statement with an invalid signature, and an unsigned one that is not sent by its author', () => {
    const { board, from } = open()
    assert.equal(from(13, vote(1, 'yes', 13 as ProducerId)), 'forged')
    assert.equal(from(13, note(1, 'hello')), 'forged')
    assert.equal(from(11, note(3, 'hello')), 'new')
    assert.equal(from(11, note(3, 'again')), 'known')
    assert.deepEqual(board.getStatements('note', member(3)), ['hello'])
    assert.equal(from(13, { ...vote(1, 'yes'), author: member(9) }), 'forged')
  })

  it('stores and broadcasts two conflicting statements, and ignores a third', () => {
    const { board, from, sent, conflicts, checks } = open()
    for (const [body, answer] of [
      ['yes', 'new'],
      ['no', 'conflict'],
      ['maybe', 'known'],
    ] as const)
      assert.equal(from(13, vote(1, body)), answer)
    assert.deepEqual(conflicts, ['vote 1'])
    assert.deepEqual(board.getStatements('vote', member(1)), ['yes', 'no'])
    assert.equal(board.getFirstStatements('vote').get(member(1)), 'yes')
    assert.equal(checks(), 2)
    // Each producer gets it once, although one of them has two member indices.
    assert.deepEqual(
      sent.map(({ to, text }) => `${to} ${text.split(' ')[1]}`),
      ['11 yes', '13 yes', '11 no', '13 no'],
    )
  })

  it('rebroadcasts own statements and forwards those of others, until it is closed', async () => {
    const { board, from, sent, scheduler } = open()
    from(11, vote(1, 'yes'))
    board.post(vote(2, 'mine'))
    assert.deepEqual(
      sent.map(({ to }) => to),
      [11, 13],
    )

    sent.length = 0
    await scheduler.run(REPEAT_MS, () => false)
    assert.deepEqual(
      sent.map(({ to, text }) => `${to} ${text.split(' ')[1]}`),
      ['11 mine', '13 mine', '13 yes', '13 mine'],
    )

    board.close()
    sent.length = 0
    await scheduler.run(5 * REPEAT_MS, () => false)
    assert.deepEqual(sent, [])
  })

  it('resolves `until` after a new statement, and rejects it on abort or if its probe throws', async () => {
    const { board, from } = open()
    const controller = new AbortController()
    const waiting = board.until(() => (board.has('vote', member(1)) ? 'came' : undefined), controller.signal)
    const failing = board.until(() => {
      if (board.has('vote', member(1))) throw new Error('bad')
      return undefined
    }, controller.signal)
    const never = board.until(() => undefined, controller.signal)
    from(11, vote(1, 'yes'))
    assert.equal(await waiting, 'came')
    await assert.rejects(failing, /bad/)
    controller.abort(new Error('over'))
    await assert.rejects(never, /over/)
    await assert.rejects(
      board.until(() => 1, controller.signal),
      /over/,
    )
  })
})

describe('EarlyMessages', () => {
  it('buffers a limited number of messages of each sender until `listen` is called', () => {
    const early = new EarlyMessages<number, string>(2)
    for (const message of ['a', 'b', 'c']) early.receive(1, message)
    early.receive(2, 'd')

    const received: string[] = []
    early.listen((from, message) => received.push(`${from}${message}`))
    early.receive(1, 'e')
    assert.deepEqual(received, ['1a', '1b', '2d', '1e'])
  })
})
