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

// At the end of a term, each member reports every member's participation: the share of the duties that it has signed,
// in basis points. A member votes for the list that follows from a set of reports, and the contract needs t votes.
// Unless a test says otherwise, a cluster has four members and a threshold t of three.

const FULL = FULL_PARTICIPATION
const ALL_FULL = [FULL, FULL, FULL, FULL]
const ALL_ZERO = [0, 0, 0, 0]
const member = (index: number) => index as MemberIndex

const fakeSignature = (kind: string, participation: readonly number[], by: number) =>
  `0x${[kind, participation, by].join()}` as EcdsaSignature
const voteBy = (by: number, participation: readonly number[] = ALL_FULL): Vote => ({
  memberIndex: member(by),
  signature: fakeSignature('Participation', participation, by),
})
const reportBy = (by: number, participation: readonly number[] = ALL_FULL): ParticipationReport => ({
  memberIndex: member(by),
  participation,
  signature: fakeSignature('SeenParticipation', participation, by),
})

/** Returns member 1's side of an agreement. `participation` is what it has observed itself. */
function setUp({ size = 4, participation = ALL_FULL as readonly number[], timeoutBlocks = 0 } = {}) {
  let signatureCount = 0
  const signer: ParticipationSigner = {
    async sign(kind, signed) {
      signatureCount++
      return fakeSignature(kind, signed, 1)
    },
    verify: (kind, signed, { memberIndex, signature }) =>
      memberIndex <= size && signature === fakeSignature(kind, signed, memberIndex),
  }
  const agreement = new Agreement({ size, self: member(1), participation, timeoutBlocks, signer })
  return { agreement, signer, countSignatures: () => signatureCount }
}

const OWN_VOTE = voteBy(1).signature
const THREE_REPORTS = [reportBy(1), reportBy(2), reportBy(3)]

describe('computeAgreedParticipation', () => {
  // Each row is one member's report, and each column has what was reported about one member.
  const reports = [
    { participation: [FULL, 9_000, 50, 0] },
    { participation: [9_500, FULL, 100, 0] },
    { participation: [9_400, 9_100, FULL, 0] },
    { participation: [0, 0, 0, FULL] },
  ]

  it('gives each of four members the third lowest value that was reported about it', () => {
    assert.deepEqual(computeAgreedParticipation(reports, 4), [9_500, 9_100, 100, 0])
  })

  it('counts a missing report as one of full participation', () => {
    assert.deepEqual(computeAgreedParticipation(reports.slice(0, 3), 4), [FULL, FULL, FULL, 0])
  })

  it('gives everyone full participation if there are no reports', () => {
    assert.deepEqual(computeAgreedParticipation([], 4), ALL_FULL)
  })

  /** Returns reports that give the same value to each of 16 members. */
  const createReports = ({ count, value }: { readonly count: number; readonly value: number }) =>
    Array.from({ length: count }, () => ({ participation: Array(16).fill(value) }))

  for (const honestCount of [0, 1, 2, 3, 4, 5, 6]) {
    it(`A78 lets ten Byzantine members of 16 lower no one’s value if they include ${honestCount} honest reports`, () => {
      const HONEST_VALUE = 9_000
      const lies = createReports({ count: 10, value: 0 })
      const honestReports = createReports({ count: honestCount, value: HONEST_VALUE })

      const agreed = computeAgreedParticipation([...lies, ...honestReports], 16)

      assert.ok(Math.min(...agreed) >= HONEST_VALUE)
    })
  }

  it('follows eleven members of 16, which are the threshold', () => {
    const agreed = computeAgreedParticipation(createReports({ count: 11, value: 0 }), 16)

    assert.deepEqual(agreed, Array(16).fill(0))
  })
})

describe('Agreement.addVote', () => {
  /** Returns an agreement that has requested votes for full participation, and has those of members 1 and 4. */
  async function collectTwoVotes() {
    const { agreement } = setUp()
    await agreement.receiveReports(member(2), THREE_REPORTS)
    await agreement.requestVotes()
    assert.equal(agreement.addVote(voteBy(4)), undefined)
    return agreement
  }

  const SIGNED = { participation: ALL_FULL, votes: [voteBy(1), voteBy(3), voteBy(4)] }

  it('returns the signed participation with the third vote', async () => {
    const agreement = await collectTwoVotes()

    assert.deepEqual(agreement.addVote(voteBy(3)), SIGNED)
  })

  for (const [name, vote] of Object.entries({
    'a member’s second vote': voteBy(4),
    'a vote for another participation': voteBy(3, ALL_ZERO),
    'a vote with another member’s signature': { ...voteBy(2), memberIndex: member(3) },
  })) {
    it(`does not count ${name}, and still completes with a valid vote`, async () => {
      const agreement = await collectTwoVotes()

      assert.equal(agreement.addVote(vote), undefined)
      assert.deepEqual(agreement.addVote(voteBy(3)), SIGNED)
    })
  }

  it('does not count a vote that arrived before it had requested any', async () => {
    const { agreement } = setUp()
    assert.equal(agreement.addVote(voteBy(2)), undefined)
    await agreement.receiveReports(member(2), THREE_REPORTS)
    await agreement.requestVotes()

    assert.equal(agreement.addVote(voteBy(4)), undefined)
  })

  it('keeps its votes when it repeats the request, so a lossy network only takes longer', async () => {
    const agreement = await collectTwoVotes()

    await agreement.requestVotes()

    assert.deepEqual(agreement.addVote(voteBy(3)), SIGNED)
  })

  it('drops its votes when a new report changes the participation', async () => {
    const member4Absent = [FULL, FULL, FULL, 0]
    const { agreement } = setUp({ participation: member4Absent })
    // Two such reports are below the threshold, so member 2 votes for full participation.
    await agreement.receiveReports(member(2), [reportBy(2, member4Absent), reportBy(4, ALL_FULL)])
    await agreement.requestVotes()
    agreement.addVote(voteBy(2, ALL_FULL))

    await agreement.receiveReports(member(3), [reportBy(3, member4Absent)])
    await agreement.requestVotes()

    assert.equal(agreement.addVote(voteBy(3, member4Absent)), undefined, 'the old vote of member 2 does not count')
    assert.deepEqual(agreement.addVote(voteBy(2, member4Absent))?.participation, member4Absent)
  })
})

describe('Agreement.receiveReports', () => {
  it('returns its vote for three valid reports', async () => {
    const { agreement } = setUp()

    assert.equal(await agreement.receiveReports(member(2), THREE_REPORTS), OWN_VOTE)
  })

  for (const [omitted, reports] of Object.entries({
    'the report of member 4, which it knows': THREE_REPORTS,
    'its own report': [reportBy(2), reportBy(3), reportBy(4)],
  })) {
    it(`does not vote if the sender omits ${omitted}`, async () => {
      const { agreement } = setUp()
      await agreement.receiveReports(member(4), [reportBy(4)])

      assert.equal(await agreement.receiveReports(member(2), reports), undefined)
    })
  }

  it('still votes if member 4 has sent different reports to different members', async () => {
    const { agreement } = setUp()
    await agreement.receiveReports(member(4), [reportBy(4, ALL_FULL)])

    const vote = await agreement.receiveReports(member(2), [...THREE_REPORTS, reportBy(4, ALL_ZERO)])

    assert.equal(vote, OWN_VOTE)
  })

  it('waits for all four reports at first, and votes on three after a timeout of two blocks', async () => {
    const { agreement } = setUp({ timeoutBlocks: 2 })
    const askForVote = () => agreement.receiveReports(member(2), THREE_REPORTS)
    assert.equal(await askForVote(), undefined)

    agreement.nextBlock()
    assert.equal(await askForVote(), undefined)

    agreement.nextBlock()
    assert.equal(await askForVote(), OWN_VOTE)
  })

  it('stores two reports, but does not vote on so few', async () => {
    const { agreement } = setUp()

    const vote = await agreement.receiveReports(member(2), [reportBy(1), reportBy(2)])

    assert.equal(vote, undefined)
    assert.deepEqual(await agreement.requestVotes(), [reportBy(1), reportBy(2)])
  })

  for (const [flaw, invalidReport] of Object.entries({
    'has another member’s signature': { ...reportBy(2), memberIndex: member(3) },
    'covers only one member': reportBy(3, [FULL]),
    'comes from outside the cluster': reportBy(5),
  })) {
    it(`neither votes on nor stores a third report that ${flaw}`, async () => {
      const { agreement } = setUp()
      await agreement.receiveReports(member(2), [reportBy(1), reportBy(2)])

      const vote = await agreement.receiveReports(member(2), [reportBy(1), reportBy(2), invalidReport])

      assert.equal(vote, undefined)
      assert.deepEqual(await agreement.requestVotes(), [reportBy(1), reportBy(2)])
    })
  }

  it('calls the signer once for its report and once for its vote, however many requests arrive meanwhile', async () => {
    const { agreement, countSignatures } = setUp()

    const votes = await Promise.all([2, 3, 2, 3].map((from) => agreement.receiveReports(member(from), THREE_REPORTS)))

    assert.deepEqual(votes, Array(4).fill(OWN_VOTE))
    assert.equal(countSignatures(), 2)
  })
})

// Each signature costs a record on the signer's disk.
describe('Agreement in a cluster of 7, after member 2 has asked for a vote on a new list in each of 1,000 blocks', () => {
  const forEveryone = (value: number): readonly number[] => Array(7).fill(value)

  /** Returns five reports in which that of member 2 is the fifth lowest, so it decides the result. */
  const createReportsFor = (value: number) =>
    [1, 2, 3, 4, 5].map((by) => reportBy(by, forEveryone(by === 2 ? value : 0)))

  async function setUpFlooded() {
    const context = setUp({ size: 7, participation: forEveryone(0) })

    for (let block = 0; block < 1_000; block++) {
      await context.agreement.receiveReports(member(2), createReportsFor(block))
      context.agreement.nextBlock()
    }

    return context
  }

  it('has signed only its own report, an initial budget of 8 votes, and one more vote for every 256 blocks', async () => {
    const { countSignatures } = await setUpFlooded()

    assert.equal(countSignatures(), 1 + 8 + Math.floor(1_000 / 256))
  })

  it('still votes on a new list for another member', async () => {
    const { agreement } = await setUpFlooded()

    const vote = await agreement.receiveReports(member(3), createReportsFor(5_000))

    assert.equal(vote, voteBy(1, forEveryone(5_000)).signature)
  })
})

describe('isValidParticipation', () => {
  const { signer } = setUp()
  const threeVotesFor = (participation: readonly number[]) => [1, 2, 4].map((by) => voteBy(by, participation))

  it('accepts a value for each of four members with three valid votes', () => {
    assert.equal(isValidParticipation({ participation: ALL_FULL, votes: threeVotesFor(ALL_FULL) }, 4, signer), true)
  })

  for (const [flaw, signed] of Object.entries({
    'only two votes': { participation: ALL_FULL, votes: threeVotesFor(ALL_FULL).slice(1) },
    'votes for other values': { participation: ALL_ZERO, votes: threeVotesFor(ALL_FULL) },
    'a value for only one member': { participation: [FULL], votes: threeVotesFor([FULL]) },
    'the signatures of reports in place of votes': { participation: ALL_FULL, votes: THREE_REPORTS },
  })) {
    it(`rejects a participation with ${flaw}`, () => {
      assert.equal(isValidParticipation(signed, 4, signer), false)
    })
  }
})
