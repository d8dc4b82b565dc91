import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { EcdsaSignature, MemberIndex } from '#common/ids.ts'
import {
  Agreement,
  computeAgreedParticipation,
  isValidParticipation,
  type ParticipationSigner,
} from '#operator/pay/agreement.ts'
import { FULL_PARTICIPATION, type ParticipationReport, type Vote } from '#operator/protocol/messages/pay.ts'

const toIndex = (at: number): MemberIndex => at as MemberIndex
const all = [FULL_PARTICIPATION, FULL_PARTICIPATION, FULL_PARTICIPATION, FULL_PARTICIPATION]

const getSignature = (kind: string, participation: readonly number[], by: number) =>
  `0x${[kind, participation, by].join()}` as EcdsaSignature
const createVote = (by: number, participation: readonly number[] = all): Vote => ({
  memberIndex: toIndex(by),
  signature: getSignature('Participation', participation, by),
})
const reportBy = (by: number, participation: readonly number[] = all): ParticipationReport => ({
  memberIndex: toIndex(by),
  participation,
  signature: getSignature('SeenParticipation', participation, by),
})

/** Returns the first member's side of an agreement. */
function setUp({ size = 4, participation = all as readonly number[], timeoutBlocks = 0 } = {}) {
  const work = { signed: 0 }
  const signer: ParticipationSigner = {
    async sign(kind, of) {
      work.signed++
      return getSignature(kind, of, 1)
    },
    verify: (kind, of, vote) => vote.memberIndex <= size && vote.signature === getSignature(kind, of, vote.memberIndex),
  }
  return { agreement: new Agreement({ size, self: toIndex(1), participation, timeoutBlocks, signer }), signer, work }
}

describe('Agreement', () => {
  it('gives each member the t-th lowest reported value, and counts a missing report as full', () => {
    const seen = [
      [FULL_PARTICIPATION, 9_000, 50, 0],
      [9_500, FULL_PARTICIPATION, 100, 0],
      [9_400, 9_100, FULL_PARTICIPATION, 0],
      [0, 0, 0, FULL_PARTICIPATION],
    ].map((participation) => ({ participation }))
    assert.deepEqual(computeAgreedParticipation(seen, 4), [9_500, 9_100, 100, 0])
    assert.deepEqual(computeAgreedParticipation(seen.slice(0, 3), 4), [
      FULL_PARTICIPATION,
      FULL_PARTICIPATION,
      FULL_PARTICIPATION,
      0,
    ])
    assert.deepEqual(computeAgreedParticipation([], 4), all)
  })

  it('A78 lets ten Byzantine members of sixteen lower nobody’s participation, even if they omit honest reports', () => {
    const reports = (count: number, value: number) =>
      Array.from({ length: count }, () => ({ participation: Array(16).fill(value) }))

    for (let honest = 0; honest <= 6; honest++) {
      assert.ok(
        computeAgreedParticipation([...reports(10, 0), ...reports(honest, 9_000)], 16).every((part) => part >= 9_000),
      )
    }

    assert.deepEqual(computeAgreedParticipation(reports(11, 0), 16), Array(16).fill(0))
  })

  it('completes with t votes, and ignores duplicates, votes for another result and votes with a wrong signer', async () => {
    const { agreement } = setUp()
    assert.equal(agreement.addVote(createVote(2)), undefined)
    assert.equal(
      await agreement.receiveReports(toIndex(2), [reportBy(1), reportBy(2), reportBy(3)]),
      createVote(1).signature,
    )

    await agreement.requestVotes()

    for (const vote of [
      createVote(4),
      createVote(4),
      createVote(3, [0, 0, 0, 0]),
      { ...createVote(2), memberIndex: toIndex(3) },
    ]) {
      assert.equal(agreement.addVote(vote), undefined)
    }

    // Votes are kept across requests, so a lossy network only takes longer.
    await agreement.requestVotes()
    assert.deepEqual(agreement.addVote(createVote(3)), {
      participation: all,
      votes: [1, 3, 4].map((by) => createVote(by)),
    })
  })

  it('drops its votes when a new report changes the participation', async () => {
    const low = [FULL_PARTICIPATION, FULL_PARTICIPATION, FULL_PARTICIPATION, 0]
    const { agreement } = setUp({ participation: low })
    await agreement.receiveReports(toIndex(2), [reportBy(2, low), reportBy(4)])
    await agreement.requestVotes()
    agreement.addVote(createVote(2))
    await agreement.receiveReports(toIndex(3), [reportBy(3, low)])
    await agreement.requestVotes()
    assert.equal(agreement.addVote(createVote(3, low)), undefined)
    assert.deepEqual(agreement.addVote(createVote(2, low))?.participation, low)
  })

  it('does not vote if a report that this member knows is omitted', async () => {
    const { agreement } = setUp()
    await agreement.receiveReports(toIndex(4), [reportBy(4)])
    assert.equal(await agreement.receiveReports(toIndex(2), [reportBy(1), reportBy(2), reportBy(3)]), undefined)
    assert.equal(await agreement.receiveReports(toIndex(2), [reportBy(2), reportBy(3), reportBy(4)]), undefined)
    // A member that sends two different reports does not block the agreement.
    assert.notEqual(
      await agreement.receiveReports(toIndex(2), [reportBy(1), reportBy(2), reportBy(3), reportBy(4, [0, 0, 0, 0])]),
      undefined,
    )
  })

  it('waits for all reports at first, and accepts t after the timeout', async () => {
    const { agreement } = setUp({ timeoutBlocks: 2 })
    const answers = []

    for (let block = 0; block < 3; block++) {
      answers.push(await agreement.receiveReports(toIndex(2), [reportBy(1), reportBy(2), reportBy(3)]))
      agreement.nextBlock()
    }

    assert.deepEqual(answers, [undefined, undefined, createVote(1).signature])
  })

  it('does not vote on fewer than t reports, and stores none that is forged or of another cluster size', async () => {
    const { agreement } = setUp()

    for (const third of [
      [],
      [{ ...reportBy(2), memberIndex: toIndex(3) }],
      [reportBy(3, [FULL_PARTICIPATION])],
      [reportBy(5)],
    ]) {
      assert.equal(await agreement.receiveReports(toIndex(2), [reportBy(1), reportBy(2), ...third]), undefined)
    }

    assert.deepEqual(await agreement.requestVotes(), [reportBy(1), reportBy(2)])
  })

  it('limits the votes for a member that keeps changing its report, and still votes for the others', async () => {
    const fill = (value: number): readonly number[] => Array(7).fill(value)
    const { agreement, work } = setUp({ size: 7, participation: fill(0) })
    const withStory = (value: number) => [
      reportBy(1, fill(0)),
      reportBy(2, fill(value)),
      ...[3, 4, 5].map((by) => reportBy(by, fill(0))),
    ]

    for (let block = 0; block < 1_000; block++) {
      await agreement.receiveReports(toIndex(2), withStory(block))
      agreement.nextBlock()
    }

    assert.equal(work.signed, 1 + 8 + 3)
    assert.equal(await agreement.receiveReports(toIndex(3), withStory(5_000)), createVote(1, fill(5_000)).signature)
  })

  it('calls the signer once for its report and once for a vote, however many requests arrive meanwhile', async () => {
    const { agreement, work } = setUp()
    const seen = [reportBy(1), reportBy(2), reportBy(3)]
    const answers = await Promise.all([2, 3, 2, 3].map((from) => agreement.receiveReports(toIndex(from), seen)))
    assert.deepEqual(answers, Array(4).fill(createVote(1).signature))
    assert.equal(work.signed, 2)
  })

  it('isValidParticipation requires t valid votes and a value for every member', () => {
    const { signer } = setUp()
    const judge = (participation: readonly number[], votes: readonly Vote[]) =>
      isValidParticipation({ participation, votes }, 4, signer)
    const createVotes = (participation: readonly number[]) => [1, 2, 4].map((by) => createVote(by, participation))
    assert.equal(judge(all, createVotes(all)), true)
    assert.equal(judge(all, createVotes(all).slice(1)), false)
    assert.equal(judge([0, 0, 0, 0], createVotes(all)), false)
    assert.equal(judge([FULL_PARTICIPATION], createVotes([FULL_PARTICIPATION])), false)
    assert.equal(judge(all, [reportBy(1), reportBy(2), reportBy(3)]), false, 'a report is no vote')
  })
})
