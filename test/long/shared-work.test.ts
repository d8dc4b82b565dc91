import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { it } from 'node:test'
import { LEASE_MS } from '#operator/adapters/lease/redis-lease.ts'
import { WITHOUT_REDIS } from '../support/processes/redis.ts'
import { assertSound, longestIdle, runSharedWork } from '../support/processes/shared-work.ts'

const SLOT_MS = 1_000

/** Three processes are killed, or paused past their lease and resumed, at random. Each takeover waits for a peer that is silent. */
it('no slot is signed twice, and no seat is idle for longer than its lease', {
  skip: WITHOUT_REDIS,
  timeout: 2_400_000,
}, async (test) => {
  const silent = createServer((socket) => socket.on('error', () => undefined).resume()).listen(0, '127.0.0.1')
  test.after(() => silent.close())
  await once(silent, 'listening')

  const silentPort = (silent.address() as AddressInfo).port
  const outcome = await runSharedWork({ slots: 1_000, slotMs: SLOT_MS, leaseMs: LEASE_MS, silentPort })
  const { signatures, kills, pauses } = outcome
  const idle = longestIdle(outcome)
  test.diagnostic(`${signatures.length} signatures, ${kills} kills, ${pauses} pauses, idle for at most ${idle} ms`)
  assertSound(outcome)
  assert.ok(kills > 0 && pauses > 0)
  assert.ok(idle <= LEASE_MS + SLOT_MS, `idle for ${idle} ms`)
})
