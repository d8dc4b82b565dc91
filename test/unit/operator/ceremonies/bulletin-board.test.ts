import assert from 'node:assert/strict'
import { describe, it, mock } from 'node:test'
import type { MemberIndex, ProducerId, Root } from '#common/ids.ts'
import { BulletinBoard, type Posting } from '#operator/ceremonies/bulletin-board.ts'
import { EarlyMessages } from '#operator/ceremonies/early-messages.ts'
import { privateKeyToAddress, signEcdsa, verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { sha } from '#test/support/simulation/crypto.ts'
import { deriveFaultyKey } from '#test/support/simulation/keygen/simulation.ts'
import { ProcessClock, Scheduler } from '#test/support/simulation/scheduler.ts'

const REPEAT_MS = 1_000
type Kinds = { readonly vote: string; readonly note: string }

const member = (index: number): MemberIndex => index as MemberIndex
const producer = (id: number): ProducerId => id as ProducerId
/** The producers of members 1 to 4. Producer 11 has two seats, as if it were in both clusters of a rotation. */
const PRODUCERS = [11, 12, 11, 13].map(producer)

/** Returns a signed statement. By default its author has signed it. */
function signedVote(author: number, body: string, { signedBy = PRODUCERS[author - 1] } = {}): Posting<'vote', string> {
  const digest = sha('vote', author, body) as Root
  const signature = signEcdsa(digest, deriveFaultyKey(Number(signedBy)))
  return {
    kind: 'vote',
    author: member(author),
    body,
    bytes: Buffer.from(`${body} ${author} ${signature}`),
    signed: { digest: () => digest, signature },
  }
}

const unsignedNote = (author: number, body: string): Posting<'note', string> => ({
  kind: 'note',
  author: member(author),
  body,
  bytes: Buffer.from(body),
  signed: null,
})

/** Opens the board of member 2 (producer 12). With each rebroadcast, it also forwards all votes to member 4. */
function openBoard() {
  const scheduler = new Scheduler(0)
  const sent: { readonly to: number; readonly body: string | undefined }[] = []
  const verifySignature = mock.fn(verifyEcdsa)
  const board: BulletinBoard<Kinds> = new BulletinBoard({
    participants: PRODUCERS.map((id) => ({ id, operator: privateKeyToAddress(deriveFaultyKey(Number(id))) })),
    network: {
      self: producer(12),
      send: (to, _, bytes) => sent.push({ to, body: Buffer.from(bytes).toString().split(' ')[0] }),
      isDirect: () => true,
      hasOpenPort: () => true,
      onMessage: () => () => {},
    },
    clock: new ProcessClock(scheduler),
    verifyEcdsa: verifySignature,
    repeatMs: REPEAT_MS,
    onRepeat: () => board.forward(member(4), 'vote'),
  })

  /** Lets some rebroadcast intervals pass, and returns what the board sent during them. */
  async function passIntervals(count: number) {
    const sentBefore = sent.length
    const end = scheduler.now + count * REPEAT_MS
    scheduler.at(end, () => {})
    await scheduler.run(end, () => false)
    return sent.slice(sentBefore)
  }

  return { board, sent, verifySignature, passIntervals }
}

describe('BulletinBoard', () => {
  describe('receive', () => {
    it('stores a signed statement under its author, whoever forwards it', () => {
      const { board } = openBoard()

      const forwarded = board.receive(producer(13), signedVote(1, 'yes'))
      const direct = board.receive(producer(11), signedVote(3, 'no'))

      assert.equal(forwarded, 'new')
      assert.equal(direct, 'new')
      assert.deepEqual(Object.fromEntries(board.getFirstStatements('vote')), { 1: 'yes', 3: 'no' })
      assert.deepEqual(board.listMissing('vote'), [2, 4])
    })

    it('verifies the signature of a repeated statement only once', () => {
      const { board, verifySignature } = openBoard()

      const outcomes = [1, 2, 3].map(() => board.receive(producer(11), signedVote(1, 'yes')))

      assert.deepEqual(outcomes, ['new', 'known', 'known'])
      assert.equal(verifySignature.mock.callCount(), 1)
    })

    for (const [name, forgery] of Object.entries({
      'a statement that someone other than its author has signed': signedVote(1, 'yes', { signedBy: producer(13) }),
      'an unsigned statement that someone other than its author sends': unsignedNote(1, 'hello'),
      'a statement whose author is not a member': { ...signedVote(1, 'yes'), author: member(9) },
    })) {
      it(`rejects ${name}`, () => {
        const { board } = openBoard()

        assert.equal(board.receive(producer(13), forgery), 'forged')
      })
    }

    it('keeps only the first unsigned statement of an author', () => {
      const { board } = openBoard()

      const first = board.receive(producer(11), unsignedNote(3, 'hello'))
      const second = board.receive(producer(11), unsignedNote(3, 'again'))

      assert.equal(first, 'new')
      assert.equal(second, 'known')
      assert.deepEqual(board.getStatements('note', member(3)), ['hello'])
    })
  })

  describe('when member 1 signs three conflicting votes', () => {
    const receiveThreeVotes = (board: BulletinBoard<Kinds>) =>
      ['yes', 'no', 'maybe'].map((body) => board.receive(producer(13), signedVote(1, body)))

    it('stores the first two, in order', () => {
      const { board } = openBoard()

      const outcomes = receiveThreeVotes(board)

      assert.deepEqual(outcomes, ['new', 'conflict', 'known'])
      assert.deepEqual(board.getStatements('vote', member(1)), ['yes', 'no'])
      assert.equal(board.getFirstStatements('vote').get(member(1)), 'yes')
    })

    it('does not verify the third', () => {
      const { board, verifySignature } = openBoard()

      receiveThreeVotes(board)

      assert.equal(verifySignature.mock.callCount(), 2)
    })

    it('reports the conflict once', () => {
      const { board } = openBoard()
      const conflicts: object[] = []
      board.onConflict((author, kind) => conflicts.push({ author, kind }))

      receiveThreeVotes(board)

      assert.deepEqual(conflicts, [{ author: 1, kind: 'vote' }])
    })

    it('sends the first two to each other producer once, even to one with two seats', () => {
      const { board, sent } = openBoard()

      receiveThreeVotes(board)

      assert.deepEqual(sent, [
        { to: 11, body: 'yes' },
        { to: 13, body: 'yes' },
        { to: 11, body: 'no' },
        { to: 13, body: 'no' },
      ])
    })
  })

  describe('broadcasts', () => {
    it('sends its own statement to the other producers immediately, but not one that it has received', () => {
      const { board, sent } = openBoard()

      board.receive(producer(11), signedVote(1, 'theirs'))
      board.post(signedVote(2, 'mine'))

      assert.deepEqual(sent, [
        { to: 11, body: 'mine' },
        { to: 13, body: 'mine' },
      ])
    })

    it('rebroadcasts its own statement after an interval, followed by what `onRepeat` forwards', async () => {
      const { board, passIntervals } = openBoard()
      board.receive(producer(11), signedVote(1, 'theirs'))
      board.post(signedVote(2, 'mine'))

      const sent = await passIntervals(1)

      const rebroadcast = [11, 13].map((to) => ({ to, body: 'mine' }))
      const forwardedToMember4 = ['theirs', 'mine'].map((body) => ({ to: 13, body }))
      assert.deepEqual(sent, [...rebroadcast, ...forwardedToMember4])
    })

    it('stops rebroadcasting once it is closed', async () => {
      const { board, passIntervals } = openBoard()
      board.post(signedVote(2, 'mine'))
      await passIntervals(1)

      board.close()

      assert.deepEqual(await passIntervals(4), [])
    })

    it('rebroadcasts in each of the first eight intervals', async () => {
      const { board, passIntervals } = openBoard()
      board.post(unsignedNote(2, 'mine'))

      const sent = await passIntervals(8)

      assert.equal(sent.filter(({ to }) => to === 11).length, 8)
    })

    it('backs off to every eighth interval while nothing happens', async () => {
      const { board, passIntervals } = openBoard()
      board.post(unsignedNote(2, 'mine'))
      await passIntervals(100)

      const sent = await passIntervals(320)

      assert.equal(sent.filter(({ to }) => to === 11).length, 320 / 8)
    })

    it('rebroadcasts in every interval again after a new statement arrives', async () => {
      const { board, passIntervals } = openBoard()
      board.post(unsignedNote(2, 'mine'))
      await passIntervals(420)

      board.receive(producer(11), signedVote(1, 'yes'))
      const sent = await passIntervals(4)

      assert.equal(sent.filter(({ to }) => to === 11).length, 4)
    })
  })

  describe('until', () => {
    const neverAborted = new AbortController().signal

    it('resolves once a new statement makes its probe return a value', async () => {
      const { board } = openBoard()
      const waiting = board.until(() => (board.has('vote', member(1)) ? 'arrived' : undefined), neverAborted)

      board.receive(producer(11), signedVote(1, 'yes'))

      assert.equal(await waiting, 'arrived')
    })

    it('rejects if its probe throws', async () => {
      const { board } = openBoard()
      const waiting = board.until(() => {
        if (board.has('vote', member(1))) throw new Error('the probe failed')
        return undefined
      }, neverAborted)

      board.receive(producer(11), signedVote(1, 'yes'))

      await assert.rejects(waiting, /the probe failed/)
    })

    it('rejects when its signal is aborted', async () => {
      const { board } = openBoard()
      const controller = new AbortController()
      const waiting = board.until(() => undefined, controller.signal)

      controller.abort(new Error('cancelled'))

      await assert.rejects(waiting, /cancelled/)
    })

    it('rejects if its signal is already aborted, even if the probe has a value', async () => {
      const { board } = openBoard()

      const waiting = board.until(() => 'ready', AbortSignal.abort(new Error('cancelled')))

      await assert.rejects(waiting, /cancelled/)
    })
  })
})

describe('EarlyMessages', () => {
  it('buffers a limited number of messages for each sender until `listen` is called', () => {
    const limitPerSender = 2
    const early = new EarlyMessages<string, string>(limitPerSender)
    for (const message of ['first', 'second', 'over the limit']) early.receive('alice', message)
    early.receive('bob', 'first')

    const received: string[] = []
    early.listen((sender, message) => received.push(`${sender}: ${message}`))
    early.receive('alice', 'live')

    assert.deepEqual(received, ['alice: first', 'alice: second', 'bob: first', 'alice: live'])
  })
})
