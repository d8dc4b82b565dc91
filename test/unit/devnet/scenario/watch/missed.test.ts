import assert from 'node:assert/strict'
import { it } from 'node:test'
import type { OperatorStatus } from '#devnet/scenario/operators.ts'
import { explainMissed, formatMissed } from '#devnet/scenario/watch/missed.ts'
import { partialMock } from '#test/support/mock.ts'

const POOLS = [{ poolId: 3, validatorIndex: 18 }]
const createStatus = (slot: number, detail: string): OperatorStatus =>
  partialMock<OperatorStatus>({ duties: { lastMissed: [{ type: 'proposal', poolId: 3, slot, detail }] } })

it('explainMissed adds the members’ distinct reasons to a missed duty', () => {
  const statuses = [
    createStatus(7, 'known too late'),
    undefined,
    createStatus(7, 'known too late'),
    createStatus(7, 'no decision in time'),
    createStatus(8, 'other'),
  ]
  const missed = explainMissed([{ type: 'proposal', slot: 7, validator: 18 }], POOLS, statuses)
  assert.deepEqual(missed, [
    { type: 'proposal', slot: 7, poolId: 3, reasons: ['known too late', 'no decision in time'] },
  ])
  assert.equal(formatMissed(missed), 'proposal of pool 3 in slot 7 (known too late; no decision in time)')
})

it('explainMissed gives the reason code of a sync message that was sent but not included', () => {
  const lastMissed = [{ type: 'sync-message', poolId: 3, slot: 7, reason: 'NOT_INCLUDED' }]
  const status = partialMock<OperatorStatus>({ duties: { lastMissed } })

  const missed = explainMissed([{ type: 'sync-message', slot: 7, validator: 18 }], POOLS, [status])

  assert.equal(formatMissed(missed), 'sync-message of pool 3 in slot 7 (NOT_INCLUDED)')
})

it('formatMissed lists four duties, and counts the rest', () => {
  const missed = explainMissed(
    Array.from({ length: 6 }, (_, slot) => ({ type: 'attestation' as const, slot, validator: 18 })),
    POOLS,
    [],
  )
  assert.match(formatMissed(missed), /^attestation of pool 3 in slot 0, .* slot 3, 2 more$/)
})
