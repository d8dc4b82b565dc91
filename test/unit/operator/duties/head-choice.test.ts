import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { computeMaxFaulty } from '#client/rules/cluster.ts'
import type { Milliseconds, ProducerId, Root } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { BeaconView } from '#operator/duties/beacon-view.ts'
import { HeadChoice } from '#operator/duties/head-choice.ts'
import { Partials } from '#operator/duties/partials.ts'
import { DutyError } from '#operator/duties/reasons.ts'
import { SlotClock, withDeadline } from '#operator/duties/time.ts'
import { DUTY_CODES, type SyncMessageDuty } from '#operator/duties/types.ts'
import type { ShareSigner } from '#operator/ports/signer.ts'
import { decodeDutyFrame, decodePartialBody, encodePartialFrame } from '#operator/protocol/messages/duty.ts'
import { forkAt, getMessageRoot, getRequestRoot } from '#test/support/duty-messages.ts'
import { partialMock } from '#test/support/mock.ts'
import {
  createDirectSender,
  crypto,
  member,
  recordingLog,
  root,
  slot,
  TestClock,
  testPool,
} from '#test/support/operator/duties.ts'
import { Random } from '#test/support/simulation/random.ts'

// A sync message signs the head, and needs no consensus. If members see different heads, they also sign the head that
// most of them have signed, until one head has a quorum.

const SLOT_MS = 12_000
const SLOT = 100
const START = SLOT * SLOT_MS
/** When members sign at the latest. */
const DUE = START + SLOT_MS / 3
/** A member signs at most this many heads in a slot. */
const MAX_HEADS = 3
const DELAY_MS = 50

/** A late block, its parent, and a sibling: what members can take for the head of a slot. */
const BLOCKS = { parent: 99, late: 100, sibling: 100 } as const
type Block = keyof typeof BLOCKS
const ALL = Object.keys(BLOCKS) as Block[]

const spec = { genesisTimeMs: 0, slotDurationMs: SLOT_MS, slotsPerEpoch: 32, values: {} }
const beacon = partialMock<BeaconNode>({
  spec,
  hasSeparatePayloads: () => false,
  getForkAt: forkAt,
  getHeader: async () => undefined,
})

const signingRootFor = (head: Root): Root => getMessageRoot({ type: 'sync-message', slot: slot(SLOT), head })

/** Members of one cluster that exchange their real messages, each with its own view of the chain. */
function createCluster(size: number, delayMs: (from: number, to: number) => number = () => DELAY_MS) {
  const clock = new TestClock()
  const time = new SlotClock(clock, spec)
  /** How many heads each member has signed. */
  const signatureCounts = new Map<number, number>()
  const nodes = new Map<number, ReturnType<typeof start>>()

  function post(from: number, to: number, bytes: Uint8Array): void {
    clock.at((clock.now() + delayMs(from, to)) as Milliseconds, () => {
      const node = nodes.get(to)
      node?.heads.receive(node.duty, member(from), decodePartialBody(decodeDutyFrame(bytes).body))
    })
  }

  function start(self: number) {
    const { pool, keys } = testPool(self, size)
    const duty: SyncMessageDuty = {
      type: 'sync-message',
      pool,
      slot: slot(SLOT),
      member: { validatorIndex: pool.validatorIndex, positions: [3] },
    }
    const network = {
      self: (10 + self) as ProducerId,
      send: (to: ProducerId, _: string, bytes: Uint8Array) => post(self, to - 10, bytes),
      isDirect: () => true,
      hasOpenPort: () => true,
      onMessage: () => () => {},
    }
    const times = { resendMs: 1_000, maxResendMs: SLOT_MS, graceMs: SLOT_MS }
    const partials = new Partials({
      metrics: { doubleVoteSuspected() {} },
      clock,
      sender: createDirectSender(network),
      scheme: crypto.scheme,
      participationObserver: { onSigned() {} },
      log: recordingLog().log,
      ...times,
    })
    const view = new BeaconView({ beacon, time, log: silentLog })
    const signer = partialMock<ShareSigner>({
      async sign(request) {
        signatureCounts.set(self, (signatureCounts.get(self) ?? 0) + 1)
        return keys.sign(member(self), getRequestRoot(request))
      },
    })
    return { duty, heads: new HeadChoice({ beacon, signer, partials, view, time, log: silentLog }), view }
  }

  /** Lets a member sign a head, and returns the one that wins. Undefined if none does in the slot. */
  async function choose(self: number, head: Block, known: readonly Block[] = ALL): Promise<Root | undefined> {
    const node = start(self)
    nodes.set(self, node)
    for (const block of known) node.view.onHead({ slot: slot(BLOCKS[block]), block: root(block) })

    const { signal } = withDeadline(clock, (START + SLOT_MS) as Milliseconds, new AbortController().signal)
    node.heads.share(node.duty, await node.heads.sign(node.duty, root(head)), signal)

    try {
      const signature = await node.heads.aggregate(node.duty, signal)
      const won = await node.heads.waitForWinner(node.duty)
      assert.ok(crypto.scheme.verify(node.duty.pool.publicKey, signingRootFor(won), signature))
      return won
    } catch (failure) {
      assert.ok(failure instanceof DutyError && failure.code === 'TOO_FEW_PARTIALS', String(failure))
      return undefined
    }
  }

  /** A Byzantine member's signature: valid, but of an arbitrary head. */
  function sendForgedHead(from: number, to: number, head: Block): void {
    const { pool, keys } = testPool(from, size)
    const signingRoot = signingRootFor(root(head))
    const message = { root: signingRoot, signature: keys.sign(member(from), signingRoot), wanted: true }
    post(
      from,
      to,
      encodePartialFrame(
        { poolId: pool.poolId, height: SLOT, duty: DUTY_CODES['sync-message'], protocol: pool.protocol },
        message,
      ),
    )
  }

  return { clock, choose, sendForgedHead, signatureCounts, nodes }
}

describe('HeadChoice', () => {
  it('finishes after one exchange, with one signature per member, if all members see the same head', async () => {
    const { clock, choose, signatureCounts } = createCluster(4)
    await clock.advanceTo(DUE)

    const choices = [1, 2, 3, 4].map((self) => choose(self, 'late'))
    await clock.advanceTo(DUE + DELAY_MS)

    assert.deepEqual(await Promise.all(choices), Array(4).fill(root('late')))
    assert.deepEqual([...signatureCounts.values()], [1, 1, 1, 1])
  })

  for (const { title, headsSeen, winner } of [
    { title: 'picks the head that most members see', headsSeen: ['late', 'parent', 'parent'], winner: 'parent' },
    { title: 'picks the newer head on a tie', headsSeen: ['late', 'late', 'parent', 'parent'], winner: 'late' },
  ] as const) {
    it(title, async () => {
      const { clock, choose } = createCluster(4)
      await clock.advanceTo(DUE)

      const choices = headsSeen.map((head, index) => choose(index + 1, head))
      await clock.advanceTo(DUE + 4 * DELAY_MS)

      assert.deepEqual(await Promise.all(choices), Array(headsSeen.length).fill(root(winner)))
    })
  }

  it('signs the others’ head only once its own beacon node has that block', async () => {
    const { clock, choose, nodes, signatureCounts } = createCluster(4)
    const blocksKnownToMember3 = ['parent'] as const
    await clock.advanceTo(DUE)
    const choices = [choose(1, 'late'), choose(2, 'late'), choose(3, 'parent', blocksKnownToMember3)]
    await clock.advanceTo(DUE + 1_000)
    assert.equal(signatureCounts.get(3), 1)

    nodes.get(3)?.view.onHead({ slot: slot(SLOT), block: root('late') })
    await clock.advanceTo(DUE + 1_000 + 4 * DELAY_MS)

    assert.deepEqual(await Promise.all(choices), Array(3).fill(root('late')))
  })

  /** Runs a slot with random delays and views. Each faulty member is either silent, or signs arbitrary heads. */
  async function runRandomSlot(random: Random) {
    const size = random.pick([4, 7])
    const getDelayMs = () => random.int(1, random.chance(0.1) ? 1_500 : 150)
    const { clock, choose, sendForgedHead, signatureCounts } = createCluster(size, getDelayMs)
    const members = random.shuffle(Array.from({ length: size }, (_, index) => index + 1))
    const faulty = members.slice(0, computeMaxFaulty(size))
    const honest = members.slice(computeMaxFaulty(size))
    await clock.advanceTo(DUE)

    const choices = honest.map((self) => choose(self, random.pick(ALL)))
    const byzantine = faulty.filter(() => random.chance(0.7))

    for (const from of byzantine) {
      for (const to of honest)
        for (let times = random.int(0, 3); times > 0; times--) sendForgedHead(from, to, random.pick(ALL))
    }

    await clock.advanceTo(START + SLOT_MS)

    const winners = (await Promise.all(choices)).filter((head) => head !== undefined)
    return { honest, byzantine, winners, mostSignatures: Math.max(...signatureCounts.values()) }
  }

  it('completes a signature with at most three heads per member, in 300 random slots with f faulty members', async () => {
    for (let seed = 1; seed <= 300; seed++) {
      const { honest, byzantine, winners, mostSignatures } = await runRandomSlot(new Random(seed))

      assert.ok(mostSignatures <= MAX_HEADS, `seed ${seed}: a member has signed ${mostSignatures} heads`)

      if (byzantine.length > 0) {
        // A Byzantine member may complete the quorum for only one member, which then publishes for all.
        assert.ok(winners.length >= 1, `seed ${seed}: no member has finished`)
      } else {
        assert.equal(winners.length, honest.length, `seed ${seed}: members that have finished`)
        assert.equal(new Set(winners).size, 1, `seed ${seed}: different winners`)
      }
    }
  })

  it('keeps only three heads of a member that signs 1,000', async () => {
    const { clock, choose, nodes } = createCluster(4)
    const { keys } = testPool(2)
    await clock.advanceTo(DUE)
    void choose(1, 'late')
    const { heads, duty } = nodes.get(1) ?? assert.fail()

    for (let count = 0; count < 1_000; count++) {
      const nonsense = root(`nonsense ${count}`)
      heads.receive(duty, member(2), { root: nonsense, signature: keys.sign(member(2), nonsense), wanted: false })
    }

    // The error at the deadline says how many heads it holds: its own, and three of member 2.
    const { signal } = withDeadline(clock, DUE as Milliseconds, new AbortController().signal)
    const failure = { code: 'TOO_FEW_PARTIALS', message: /1 of 3 for one head, 4 heads/ }
    await Promise.all([assert.rejects(heads.aggregate(duty, signal), failure), clock.advanceTo(DUE + 1)])
  })
})
