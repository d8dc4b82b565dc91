import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { createMemberLogger } from '#operator/app/status/clusters.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { mockSeat, SEATS, toClusters } from '#test/support/operator/status.ts'

describe('summarizeClusters', () => {
  for (const [state, seat] of Object.entries(SEATS))
    it(`finds the state "${state}"`, () => assert.equal(toClusters([seat])[0]?.state, state))

  it('blames a wholly silent cluster if the members of another pool are heard', () => {
    const clusters = toClusters([mockSeat([], { poolId: 2 }), SEATS['cut off']])
    assert.deepEqual(
      clusters.map(({ state }) => state),
      ['no quorum', 'signing'],
    )
  })

  it('does not blame the members that it has not heard if the chain has their attestation', () => {
    assert.equal(toClusters([mockSeat([2, 3, 4, 5, 6, 7], { isOnChain: true })])[0]?.state, 'cut off')
  })

  it('is cut off if it hears only its own seats', () => {
    const seat = mockSeat(SEATS.signing.pool.members.slice(2))
    assert.equal(toClusters([seat, seat], [1, 2])[0]?.state, 'cut off')
  })

  it('lists a pool once, with the members that any of its own seats has heard', () => {
    const clusters = toClusters([mockSeat([5, 6]), mockSeat([6, 7])], [1, 2])
    assert.deepEqual(
      clusters.map(({ silent }) => silent),
      [[6]],
    )
  })
})

describe('createMemberLogger', () => {
  function play(seats: Parameters<typeof toClusters>[0]): readonly string[] {
    const log = recordingLog()
    const logMembers = createMemberLogger(log)
    for (const seat of seats) logMembers(toClusters([seat]))
    return log.lines
  }

  it('logs each change of a member once', () => {
    const lines = play([[], [6], [6], [], []].map((silent) => mockSeat(silent)))
    assert.match(lines.join('\n'), /^.*went missing.*\[6\]\}\n.*are back.*\[6\]\}$/)
  })

  it('accuses nobody while the operator may be cut off', () => assert.deepEqual(play([SEATS['cut off']]), []))
})
