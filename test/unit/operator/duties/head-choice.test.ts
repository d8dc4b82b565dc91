import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { computeMaxFaulty } from '#client/cluster.ts'
import type { MemberIndex, Milliseconds, ProducerId, Root } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { BeaconView } from '#operator/duties/beacon-view.ts'
import { HeadChoice } from '#operator/duties/head-choice.ts'
import { Partials } from '#operator/duties/partials.ts'
import { DutyError } from '#operator/duties/reasons.ts'
import { SlotClock, withDeadline } from '#operator/duties/time.ts'
import type { SyncMessageDuty } from '#operator/duties/types.ts'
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

const SLOT_MS = 12_000
const SLOT = 100
const START = SLOT * SLOT_MS
/** When members sign at the latest. */
const DUE = START + SLOT_MS / 3
const MAX_HEADS = 3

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
function cluster(size: number, delayMs: (from: number, to: number) => number = () => 50) {
  const clock = new TestClock()
  const time = new SlotClock(clock, spec)
  const signatures = new Map<number, number>()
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
        signatures.set(self, (signatures.get(self) ?? 0) + 1)
        return keys.sign(member(self), getRequestRoot(request))
      },
    })
    return { duty, heads: new HeadChoice({ beacon, signer, partials, view, time }), view }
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
    post(from, to, encodePartialFrame({ poolId: pool.poolId, height: SLOT, duty: 4, protocol: pool.protocol }, message))
  }

  return { clock, choose, sendForgedHead, signatures, nodes }
}

describe('HeadChoice', () => {
  it('signs once and sends nothing else if all members see the same head', async () => {
    const { clock, choose, signatures } = cluster(4)
    await clock.advanceTo(DUE)

    const choices = [1, 2, 3, 4].map((self) => choose(self, 'late'))
    await clock.advanceTo(DUE + 60)
    assert.deepEqual(await Promise.all(choices), Array(4).fill(root('late')))
    assert.deepEqual([...signatures.values()], [1, 1, 1, 1])
  })

  it('picks the head with the most signatures, and the newer one on a tie', async () => {
    for (const [seen, expected] of [
      [['late', 'parent', 'parent'], 'parent'],
      [['late', 'late', 'parent', 'parent'], 'late'],
    ] as const) {
      const { clock, choose } = cluster(4)
      await clock.advanceTo(DUE)

      const choices = seen.map((head, at) => choose(at + 1, head))
      await clock.advanceTo(DUE + 200)
      assert.deepEqual(await Promise.all(choices), Array(seen.length).fill(root(expected)))
    }
  })

  it('signs no block until the local beacon node has it', async () => {
    const { clock, choose, nodes, signatures } = cluster(4)
    await clock.advanceTo(DUE)

    const choices = [choose(1, 'late'), choose(2, 'late'), choose(3, 'parent', ['parent'])]
    await clock.advanceTo(DUE + 1_000)
    assert.equal(signatures.get(3), 1)

    nodes.get(3)?.view.onHead({ slot: slot(SLOT), block: root('late') })
    await clock.advanceTo(DUE + 1_200)
    assert.deepEqual(await Promise.all(choices), Array(3).fill(root('late')))
  })

  it('finds a head in 300 schedules of delays and split views, with up to f silent or Byzantine members', async () => {
    for (let seed = 1; seed <= 300; seed++) {
      const random = new Random(seed)
      const size = random.pick([4, 7])
      const { clock, choose, sendForgedHead, signatures } = cluster(size, () =>
        random.int(1, random.chance(0.1) ? 1_500 : 150),
      )
      const members = random.shuffle(Array.from({ length: size }, (_, at) => at + 1))
      const bad = members.slice(0, computeMaxFaulty(size))
      const honest = members.slice(computeMaxFaulty(size))
      await clock.advanceTo(DUE)

      const choices = honest.map((self) => choose(self, random.pick(ALL)))
      const byzantine = bad.filter(() => random.chance(0.7))

      for (const from of byzantine) {
        for (const to of honest)
          for (let times = random.int(0, 3); times > 0; times--) sendForgedHead(from, to, random.pick(ALL))
      }

      await clock.advanceTo(START + SLOT_MS)

      const won = await Promise.all(choices)
      // A Byzantine member may complete the quorum for one member only. That member publishes for all.
      const finished = won.filter((head) => head !== undefined)
      assert.ok(finished.length >= (byzantine.length > 0 ? 1 : honest.length), `seed ${seed}: ${won}`)
      assert.ok(byzantine.length > 0 || new Set(finished).size === 1, `seed ${seed}: ${won}`)
      assert.ok(Math.max(...signatures.values()) <= MAX_HEADS, `seed ${seed}`)
    }
  })

  it('keeps at most three heads of another member', async () => {
    const { clock, choose, nodes } = cluster(4)
    await clock.advanceTo(DUE)
    void choose(1, 'late')

    const node = nodes.get(1) ?? assert.fail()
    const { keys } = testPool(2)

    for (let i = 0; i < 1_000; i++) {
      const signed = root(`nonsense ${i}`)
      node.heads.receive(node.duty, 2 as MemberIndex, {
        root: signed,
        signature: keys.sign(member(2), signed),
        wanted: false,
      })
    }

    const { signal } = withDeadline(clock, DUE as Milliseconds, new AbortController().signal)
    const missed = assert.rejects(node.heads.aggregate(node.duty, signal), {
      code: 'TOO_FEW_PARTIALS',
      message: /1 of 3 for one head, 4 heads/,
    })
    await clock.advanceTo(DUE + 1)
    await missed
  })
})
