import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { CHANNEL_LIMITS } from '#operator/adapters/p2p/limits.ts'
import type { Channel } from '#operator/ports/peers.ts'
import { countWork, estimateMicroseconds } from './cost-meter.ts'
import type { Flood } from './qbft.ts'

// The cost meter counts ECDSA only in code that is loaded after it.
const { privateKeyToAddress, signEcdsa, verifyEcdsa } = await import('#operator/protocol/messages/ecdsa.ts')
const { root, settle } = await import('#test/support/operator/duties.ts')
const { BIDS_FLOODS, openBidsLeader, openBidsMember } = await import('./bids.ts')
const { ceremonyFloods, openCeremony, openRotation, rotationFloods } = await import('./ceremonies.ts')
const { depositFloods, openDeposit } = await import('./deposit.ts')
const { createForwardedCommits, dutyFloods, openDuties } = await import('./duties.ts')
const { forkFloods, openForks } = await import('./forks.ts')
const { openPay, payFloods } = await import('./pay.ts')

/** An eighth of a processor, in microseconds a second: what one peer may take. */
const MAX_MICROSECONDS = 125_000

type Row = {
  readonly channel: Channel
  readonly flood: Flood<Uint8Array>
  /** How many Byzantine members have signed the flood, if more than one. Each has a bound of its own. */
  readonly authors?: number
  readonly open: (
    test: TestContext,
  ) => Promise<{ readonly receive: (bytes: Uint8Array) => void; readonly after?: () => Promise<void> }>
}

/** All that the channel lets through of a flood in a second. */
function takeOneSecond({ channel, flood }: Row): readonly Uint8Array[] {
  const limits = CHANNEL_LIMITS[channel]
  const frames: Uint8Array[] = []

  for (let bytes = 0; frames.length < limits.messages.perSecond; ) {
    const frame = flood(frames.length)
    bytes += frame.length
    if (bytes > limits.bytes.perSecond) break
    frames.push(frame)
  }

  return frames
}

const openDutyRow: Row['open'] = async () => {
  const { receive, clock } = await openDuties()
  return { receive, after: () => clock.advanceTo(1_000) }
}

const listRows = (
  channel: Channel,
  name: string,
  open: Row['open'],
  floods: Readonly<Record<string, Flood<Uint8Array>>>,
) => Object.entries(floods).map(([kind, flood]) => [`${name}: ${kind}`, { channel, flood, open }] as const)

/** Every kind of message there is: the types of the floods see to it. */
const ROWS: readonly (readonly [string, Row])[] = [
  ...listRows('duty', 'duty', openDutyRow, dutyFloods()),
  [
    'duty: copy: of five authors, with a bound for each',
    { channel: 'duty', flood: createForwardedCommits(5), open: openDutyRow, authors: 5 },
  ],
  ...listRows('ceremony', 'key generation', () => openCeremony(), ceremonyFloods()),
  ...listRows('ceremony', 'rotation', () => openRotation(), rotationFloods()),
  ...listRows('deposit', 'deposit', openDeposit, depositFloods()),
  ...listRows('pay', 'participation', openPay, payFloods()),
  ...listRows('fork', 'fork announcement', openForks, forkFloods()),
  ['direct bids: request', { channel: 'bids', flood: BIDS_FLOODS.request, open: openBidsMember }],
  ['direct bids: answer', { channel: 'bids', flood: BIDS_FLOODS.answer, open: openBidsLeader }],
]

it('countWork counts the signatures that the operator makes or checks', (test) => {
  const [key, digest] = [Buffer.alloc(32, 1), root('digest')]
  const work = countWork(test)

  verifyEcdsa({ digest, signature: signEcdsa(digest, key), address: privateKeyToAddress(key) })

  assert.equal(work().ecdsa, 2)
})

describe('the CPU work that one peer can cause is bounded, whatever it sends', () => {
  for (const [name, row] of ROWS) {
    it(name, async (test) => {
      const { receive, after } = await row.open(test)
      const frames = takeOneSecond(row)
      const work = countWork(test)
      for (const frame of frames) receive(frame)
      await settle()
      await after?.()

      const done = work()
      test.diagnostic(
        `${frames.length} frames: ${Math.round(estimateMicroseconds(done) / 1000)} ms ${JSON.stringify(done)}`,
      )
      assert.ok(estimateMicroseconds(done) > 0, 'nothing came')
      assert.ok(
        estimateMicroseconds(done) <= MAX_MICROSECONDS * (row.authors ?? 1),
        `${estimateMicroseconds(done)} µs: ${JSON.stringify(done)}`,
      )
    })
  }
})
