import assert from 'node:assert/strict'
import { getEventListeners } from 'node:events'
import { describe, it } from 'node:test'
import { DutyError } from '#operator/duties/reasons.ts'
import { waitUntilPublished } from '#operator/duties/stages/publishing.ts'
import { SlotClock } from '#operator/duties/time.ts'
import { TestClock } from '#test/support/operator/duties.ts'

const SLOT_MS = 12_000
const POLLS_PER_SLOT = 48

/** Waits for nearly a slot, in which no poll gets an answer. */
async function waitWithoutAnswers() {
  const clock = new TestClock()
  const time = new SlotClock(clock, { genesisTimeMs: 0, slotDurationMs: SLOT_MS, slotsPerEpoch: 32 })
  const deadline = new AbortController()
  const polls: PromiseWithResolvers<boolean>[] = []

  const isPublished = (): Promise<boolean> => {
    const poll = Promise.withResolvers<boolean>()
    polls.push(poll)
    return poll.promise
  }

  const createError = () => new DutyError('NOT_PUBLISHED')
  const outcome = waitUntilPublished(time, { isPublished, createError }, deadline.signal).then(
    () => 'published',
    ({ code }: DutyError) => code,
  )
  await clock.advanceTo(SLOT_MS - 1)
  return { clock, deadline, polls, outcome }
}

type Wait = Awaited<ReturnType<typeof waitWithoutAnswers>>

const ENDINGS: readonly { readonly when: string; readonly expected: string; readonly end: (wait: Wait) => void }[] = [
  { when: 'the oldest poll says yes', expected: 'published', end: ({ polls }) => polls[0]?.resolve(true) },
  { when: 'the newest poll says yes', expected: 'published', end: ({ polls }) => polls.at(-1)?.resolve(true) },
  { when: 'a poll throws', expected: 'LATE', end: ({ polls }) => polls[0]?.reject(new DutyError('LATE')) },
  { when: 'the deadline passes', expected: 'NOT_PUBLISHED', end: ({ deadline }) => deadline.abort() },
]

describe('waitUntilPublished', () => {
  it('keeps polling, however many polls are open', async () => {
    const { polls } = await waitWithoutAnswers()

    assert.equal(polls.length, POLLS_PER_SLOT)
  })

  for (const { when, expected, end } of ENDINGS) {
    it(`ends as ${expected} when ${when}`, async () => {
      const wait = await waitWithoutAnswers()

      end(wait)

      assert.equal(await wait.outcome, expected)
    })

    it(`leaves no timer, listener or unhandled rejection behind when ${when}`, async () => {
      const wait = await waitWithoutAnswers()
      const { clock, deadline, polls } = wait

      end(wait)
      for (const poll of polls) poll.reject(new Error('too late'))
      await clock.advanceTo(2 * SLOT_MS)

      assert.equal(polls.length, POLLS_PER_SLOT)
      assert.deepEqual(getEventListeners(deadline.signal, 'abort'), [])
    })
  }
})
