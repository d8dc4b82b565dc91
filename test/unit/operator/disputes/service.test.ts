import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { getInterface } from '#client/abi/contracts.ts'
import type { EcdsaSignature, Hex, MemberIndex, Milliseconds, PoolId, ProducerId, Root } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import type { Call, ChainFollower, Contracts, RevertName, TransactionOutcome } from '#contracts/ports.ts'
import { DEADLINE_URGENCY } from '#contracts/ports.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { buildDisputeCall, startDisputes } from '#operator/disputes/service.ts'
import type { DealingDispute } from '#operator/ports/disputes.ts'
import { partialMock } from '#test/support/mock.ts'
import { createJobQueue, type JobDisk } from '#test/support/simulation/keygen/queue.ts'
import { ProcessClock, Scheduler } from '#test/support/simulation/scheduler.ts'

const SLOT_MS = 1_000
const MEMBERS = [7, 3, 9, 5].map((id) => id as ProducerId)
const [, GUILTY = 3 as ProducerId] = MEMBERS
const OTHERS = MEMBERS.filter((id) => id !== GUILTY)
const signature = `0x${'11'.repeat(65)}` as EcdsaSignature
const point = (digit: string): Hex => `0x${digit.repeat(256)}`

const dispute: DealingDispute = {
  poolId: 4 as PoolId,
  drawId: 2,
  attempt: 1,
  members: MEMBERS,
  currentMembers: [],
  guilty: GUILTY,
  dealing: {
    dealer: 2 as MemberIndex,
    joinKeys: [point('1'), null, point('3'), point('4')],
    commitments: [point('5'), point('6'), point('7')],
    proof: { challenge: `0x${'01'.repeat(32)}`, response: `0x${'02'.repeat(32)}` },
    ciphertexts: [`0x${'aa'.repeat(32)}`, null, `0x${'cc'.repeat(32)}`, `0x${'dd'.repeat(32)}`],
  },
  dealingSignature: signature,
  dealerJoin: signature,
  against: {
    complaint: {
      dealer: 2 as MemberIndex,
      member: 1 as MemberIndex,
      sharedPoint: point('8'),
      proof: { challenge: `0x${'01'.repeat(32)}`, response: `0x${'02'.repeat(32)}` },
    },
    signature,
    memberJoin: signature,
  },
}

const log: Log = { debug() {}, info() {}, warn() {}, error() {}, child: () => log }
const included: TransactionOutcome = {
  status: 'included',
  hash: `0x${'1'.repeat(64)}` as Root,
  blockNumber: 1,
  gasUsed: 1n,
}
const refused = (error: RevertName): TransactionOutcome => ({ status: 'refused', error, args: {} })

type Send = (by: ProducerId, call: Call) => TransactionOutcome

/** Runs the dispute services of several members on one clock. `send` decides what the chain answers. */
function createServices(send: Send) {
  const scheduler = new Scheduler(0)
  const disks = new Map<ProducerId, JobDisk>()

  const start = (self: ProducerId, signal = new AbortController().signal) => {
    const disk: JobDisk = disks.get(self) ?? new Map()
    disks.set(self, disk)
    return startDisputes({
      self,
      clock: new ProcessClock(scheduler),
      chain: partialMock<ChainFollower>({
        view: () => ({ headBlock: Math.floor(scheduler.now / SLOT_MS) }),
      }),
      beacon: partialMock<BeaconNode>({ spec: { slotDurationMs: SLOT_MS } }),
      contracts: partialMock<Contracts>({ send: async (call: Call) => send(self, call) }),
      queue: createJobQueue({ scheduler, disk, signal }),
      log,
    })
  }

  const pass = (slots: number): Promise<void> =>
    scheduler.run((scheduler.now + slots * SLOT_MS) as Milliseconds, () => false)
  const areDone = (): boolean =>
    [...disks.values()].every((disk) => disk.size === 1 && [...disk.values()].every(({ done }) => done))
  return { start, pass, areDone, disks }
}

describe('startDisputes', () => {
  it('sends a dispute from the member whose turn it is, and the others stop at AlreadyJudged', async () => {
    const sent: ProducerId[] = []
    const { start, pass, areDone } = createServices((by) => {
      sent.push(by)
      return sent.length === 1 ? included : refused('AlreadyJudged')
    })

    for (const id of MEMBERS) {
      const disputes = start(id)
      await disputes.raise(dispute)
      await disputes.raise(dispute)
    }

    await pass(1)
    assert.equal(sent.length, 1)

    await pass(20)
    assert.deepEqual(new Set(sent), new Set(OTHERS))
    assert.ok(areDone())
  })

  it('A33 never sends from the guilty member, which would get back a part of its own penalty', async () => {
    const sent: ProducerId[] = []
    const { start, pass } = createServices((by) => {
      sent.push(by)
      return included
    })
    const disputes = start(GUILTY)
    for (const drawId of [0, 1, 2, 3]) await disputes.raise({ ...dispute, drawId })
    await pass(40)
    assert.deepEqual(sent, [])
  })

  it('sends from the next member if a transaction fails', async () => {
    const sent: ProducerId[] = []
    const { start, pass, areDone } = createServices((by) => {
      sent.push(by)
      return sent.length < 3 ? refused('Reverted') : sent.length === 3 ? included : refused('AlreadyJudged')
    })
    for (const id of MEMBERS) await start(id).raise(dispute)
    await pass(40)
    assert.ok(areDone())
    assert.ok(new Set(sent.slice(0, 3)).size >= 2)
  })

  for (const [what, error] of [
    ['a member accuses itself: the contract judges no such complaint', 'OwnDealing'],
    ['the pool has had no ceremony of this kind', 'NoCeremony'],
    ['the contract judges the next ceremony by now', 'WrongSigner'],
  ] as const) {
    it(`finishes the job if ${what}`, async () => {
      const sent: ProducerId[] = []
      const { start, pass, areDone } = createServices((by) => {
        sent.push(by)
        return refused(error)
      })
      for (const id of MEMBERS) await start(id).raise(dispute)
      await pass(20)
      assert.ok(areDone())
      assert.equal(sent.length, OTHERS.length)
    })
  }

  it('queues both disputes if one member has made a false and a true complaint about one dealer', async () => {
    const { start, disks } = createServices(() => included)
    const [complainer = assert.fail(), , self = assert.fail()] = MEMBERS
    const disputes = start(self)
    await disputes.raise({ ...dispute, guilty: complainer })
    await disputes.raise(dispute)
    assert.equal(disks.get(self)?.size, 2)
  })

  it('sends a queued dispute after a restart', async () => {
    const sent: Call[] = []
    const { start, pass, areDone } = createServices((_, call) => {
      sent.push(call)
      return included
    })
    const [first = 7 as ProducerId] = MEMBERS
    const crash = new AbortController()
    const disputes = start(first, crash.signal)
    await disputes.raise(dispute)
    crash.abort()
    await pass(10)
    assert.equal(sent.length, 0)

    start(first)
    await pass(10)
    assert.equal(sent.length, 1)
    assert.ok(areDone())
    assert.deepEqual(sent[0], { ...buildDisputeCall(dispute), urgency: DEADLINE_URGENCY })
  })

  it('encodes the signed dealing and each kind of evidence as the contract takes them', () => {
    const { contract, method, args } = buildDisputeCall(dispute)
    assert.equal(contract, 'dkgDisputes')
    assert.equal(method, 'disputeDealing')
    assert.ok(getInterface('dkgDisputes').encodeFunctionData(method, args))

    const [poolId, dealing, complaint] = args as readonly [number, Record<string, unknown>, Record<string, unknown>]
    assert.equal(poolId, 4)
    assert.equal(dealing.joinKeys, `0x${'1'.repeat(256)}${'0'.repeat(256)}${'3'.repeat(256)}${'4'.repeat(256)}`)
    assert.equal(String(dealing.ciphertexts).length, 2 + 4 * 64)
    assert.deepEqual(
      Object.values(complaint.sharedPoint as object),
      Array.from({ length: 4 }, () => `0x${'8'.repeat(64)}`),
    )

    for (const [against, expected, last] of [
      [{ commitmentIndex: 1 }, 'disputeCommitment', 1],
      [{ publicShares: '0xab' }, 'disputeConstantTerm', '0xab'],
    ] as const) {
      const other = buildDisputeCall({ ...dispute, against })
      assert.deepEqual(other.method, expected)
      assert.deepEqual(other.args, [4, dealing, last])
      assert.ok(getInterface('dkgDisputes').encodeFunctionData(other.method, other.args))
    }
  })
})
