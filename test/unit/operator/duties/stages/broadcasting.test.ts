import assert from 'node:assert/strict'
import { it } from 'node:test'
import { BeaconError } from '#ethereum/ports/beacon.ts'
import { DutyError, isOwnFailure } from '#operator/duties/reasons.ts'
import { createAggregateStages, createSyncContributionStages } from '#operator/duties/stages/aggregation.ts'
import { publishWithRetry } from '#operator/duties/stages/ports.ts'
import type { SlotClock } from '#operator/duties/time.ts'
import { partialMock } from '#test/support/mock.ts'
import { settle, TestClock } from '#test/support/operator/duties.ts'

it('publishWithRetry treats "already known" as success', async () => {
  const time = partialMock<SlotClock>({ clock: new TestClock(), slotMs: 800 })
  const createRejection = (reason: string) =>
    publishWithRetry(
      () => Promise.reject(new BeaconError('REFUSED', reason, { status: 400 })),
      time,
      new AbortController().signal,
    )
  const known = [
    'ATTESTATION_ERROR_AGGREGATOR_ALREADY_KNOWN',
    'PublishError.Duplicate',
    'PriorAttestationKnown',
    'AggregatorAlreadyKnown',
  ]
  for (const reason of known) await createRejection(`publish aggregate: the beacon node answered 400: ${reason}`)
  await assert.rejects(createRejection('ATTESTATION_ERROR_UNKNOWN_OR_PREFINALIZED_BEACON_BLOCK_ROOT'), DutyError)
})

it('publishWithRetry retries if the beacon node is unreachable or syncing, but not after a rejection', async () => {
  const clock = new TestClock()
  const time = partialMock<SlotClock>({ clock, slotMs: 800 })
  const failures = [
    new BeaconError('UNREACHABLE', 'nobody answers'),
    new BeaconError('REFUSED', 'syncing', { status: 503 }),
  ]
  let published = 0

  const publish = async (): Promise<void> => {
    const failure = failures.shift()
    if (failure !== undefined) throw failure
    published++
  }

  const done = publishWithRetry(publish, time, new AbortController().signal)

  for (let times = 0; times < 3; times++) {
    await settle()
    await clock.advanceTo(clock.now() + 100)
  }

  await done
  assert.equal(published, 1)

  const refused = publishWithRetry(
    () => Promise.reject(new BeaconError('REFUSED', 'no', { status: 400 })),
    time,
    new AbortController().signal,
  )
  await assert.rejects(refused, (error: unknown) => error instanceof DutyError && error.code === 'BROADCAST_REFUSED')
})

for (const [leftMs, code] of [
  [50, 'SIGNED_LATE'],
  [4_000, 'BROADCAST_REFUSED'],
] as const) {
  it(`publishWithRetry fails with ${code} if the deadline ends its request after ${leftMs} ms`, async () => {
    const clock = new TestClock()
    const deadline = new AbortController()

    const publish = async (): Promise<void> => {
      await clock.advanceTo(clock.now() + leftMs)
      deadline.abort()
      deadline.signal.throwIfAborted()
    }

    await assert.rejects(publishWithRetry(publish, partialMock({ clock, slotMs: 12_000 }), deadline.signal), { code })
  })
}

for (const createStages of [createAggregateStages, createSyncContributionStages]) {
  for (const [status, isOwn] of [
    [400, false],
    [404, true],
  ] as const) {
    it(`${createStages.name} ${isOwn ? 'blames' : 'does not blame'} this machine for HTTP status ${status}`, async () => {
      const work = { publish: () => Promise.reject(new BeaconError('REFUSED', 'no', { status })) }
      const time = { clock: new TestClock(), slotMs: 12_000 }
      const stages = createStages(partialMock({ beacon: { aggregates: work, contributions: work }, time }))

      const published = stages.broadcast({} as never, new Uint8Array(), '0x' as never, new AbortController().signal)

      await assert.rejects(published, (error) => error instanceof DutyError && isOwnFailure(error) === isOwn)
    })
  }
}
