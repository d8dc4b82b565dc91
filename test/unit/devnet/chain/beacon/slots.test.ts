import '#devnet/chain/preset.ts'

import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import { it } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { Serial } from '#devnet/chain/beacon/serial.ts'
import { runSlots } from '#devnet/chain/beacon/slots.ts'

it('runSlots finishes a payload in the slot before its block, so that the block is not late', async () => {
  const end = new AbortController()
  const steps: string[] = []
  let now = 0
  const clock = {
    slot: 0,
    async until(slot: number, fraction: number) {
      while (now < slot + fraction) await turn(undefined, { signal: end.signal })
    },
  }
  const config = { getForkSeq: () => 0, getForkName: () => 'electra' }
  const chain = { clock, config, serial: new Serial(), emitter: new EventEmitter(), head: { slot: 0 } }
  const duties = { propose: async (slot: number) => void steps.push(`block ${slot}`), attest() {}, attestPayload() {} }
  const producer = { async prepare() {}, finish: async () => void steps.push(`payload in slot ${clock.slot}`) }
  const pool = { prune() {} }
  const log = { verbose() {}, error: (what: string) => steps.push(what) }
  const parts = {
    chain,
    duties,
    producer,
    attestations: pool,
    sync: pool,
    payloadAttestations: pool,
    log,
    signal: end.signal,
  }
  const running = runSlots(parts as unknown as Parameters<typeof runSlots>[0])
  for (; now < 2.5; now += 1 / 16) {
    clock.slot = Math.floor(now)
    await turn()
  }
  end.abort()
  await running
  assert.deepEqual(steps, ['block 1', 'payload in slot 1', 'block 2'])
})
