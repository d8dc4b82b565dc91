import '#devnet/chain/preset.ts'

import assert from 'node:assert/strict'
import { it } from 'node:test'
import { setImmediate as turn } from 'node:timers/promises'
import { ForkName } from '@lodestar/params'
import PQueue from 'p-queue'
import { runSlots } from '#devnet/chain/beacon/slots.ts'
import { partialMock } from '#test/support/mock.ts'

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
  const pool = { prune() {} }
  const parts = partialMock<Parameters<typeof runSlots>[0]>({
    chain: {
      clock,
      config: { getForkSeq: () => 0, getForkName: () => ForkName.electra },
      serial: new PQueue({ concurrency: 1 }),
      emitter: { on: () => ({}) },
      head: { slot: 0 },
    },
    duties: { propose: async (slot: number) => void steps.push(`block ${slot}`), attest() {}, attestPayload() {} },
    producer: { async prepare() {}, finish: async () => void steps.push(`payload in slot ${clock.slot}`) },
    attestations: pool,
    sync: pool,
    payloadAttestations: pool,
    log: { verbose() {}, error: (what: string) => steps.push(what) },
    signal: end.signal,
  })
  const running = runSlots(parts)

  for (; now < 2.5; now += 1 / 16) {
    clock.slot = Math.floor(now)
    await turn()
  }

  end.abort()
  await running
  assert.deepEqual(steps, ['block 1', 'payload in slot 1', 'block 2'])
})
