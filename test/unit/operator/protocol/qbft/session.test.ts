import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import type { EcdsaSignature, Milliseconds } from '#common/ids.ts'
import { QbftSession } from '#operator/protocol/qbft/session.ts'
import { ZERO_ROOT } from '#operator/protocol/qbft/types.ts'
import { member, signed, toMessage } from '#test/support/operator/qbft.ts'

const VALUE = new Uint8Array([1])
const ROUND_CHANGE = { type: 'round-change', round: 2, value: ZERO_ROOT } as const

/** The leader of round 1 in a cluster of four. Its signer answers when the test lets it. */
function startLeader() {
  const signature = Promise.withResolvers<EcdsaSignature | undefined>()
  const sent: string[] = []
  const rounds: number[] = []
  let timers = 0
  const session = new QbftSession({
    size: 4,
    quorum: 3,
    self: member(1),
    getLeader: () => member(1),
    firstRoundMs: 1_000,
    isValid: () => true,
    identity: {
      sign: () => signature.promise,
      verify: () => true,
      resume: assert.fail,
    },
    clock: {
      now: () => 0 as Milliseconds,
      at: () => {
        timers++
        return () => timers--
      },
    },
    broadcast: (message) => sent.push(message.kind === 'statement' ? message.signed.type : message.kind),
    send: () => sent.push('answer'),
    onDecided: () => sent.push('decided'),
    onError: assert.ifError,
    onFault: () => {},
    onRound: (round) => rounds.push(round),
  })
  session.start({ round: 1, prepared: undefined })

  const answerAsSigner = async (given: string | undefined): Promise<void> => {
    signature.resolve(given as EcdsaSignature | undefined)
    await turn()
  }

  return { session, sent, rounds, answerAsSigner, countTimers: () => timers }
}

describe('QbftSession', () => {
  it('sends a statement only when the signer has signed it', async () => {
    const { session, sent, answerAsSigner } = startLeader()
    session.propose(VALUE)
    await turn()
    assert.equal(sent.length, 0)

    await answerAsSigner('0x01')

    assert.deepEqual(sent, ['prepare'])
  })

  it('does not send a statement that the signer refuses', async () => {
    const { session, sent, answerAsSigner } = startLeader()
    session.propose(VALUE)

    await answerAsSigner(undefined)

    assert.deepEqual(sent, [])
  })

  it('stays idle if a signature arrives after it was closed', async () => {
    const { session, sent, answerAsSigner, countTimers } = startLeader()
    session.propose(VALUE)
    session.close()

    await answerAsSigner('0x01')

    assert.deepEqual(sent, [])
    assert.equal(countTimers(), 0)
  })

  it('requests its input once per round, even if the round’s timer restarts on a quorum', () => {
    const { session, rounds } = startLeader()
    for (const from of [2, 3]) session.receive(member(from), toMessage(signed(from, ROUND_CHANGE)))
    assert.deepEqual(rounds, [1, 2])

    session.receive(member(4), toMessage(signed(4, ROUND_CHANGE)))

    assert.deepEqual(rounds, [1, 2])
  })

  it('keeps only one timer when a quorum moves to the next round', () => {
    const { session, countTimers } = startLeader()

    for (const from of [2, 3, 4]) session.receive(member(from), toMessage(signed(from, ROUND_CHANGE)))

    assert.equal(countTimers(), 1)
  })
})
