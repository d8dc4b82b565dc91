import assert from 'node:assert/strict'
import { it } from 'node:test'
import { readText } from '#client/rpc/read-text.ts'
import { createParser } from '#ethereum/beacon/api/event-stream.ts'

it('readText returns a body unchanged, and rejects an endless one', async () => {
  assert.equal(await readText(new Response('½ an answer')), '½ an answer')
  const endless = new ReadableStream({ pull: (controller) => controller.enqueue(new Uint8Array(1_000).fill(0x20)) })
  await assert.rejects(readText(new Response(endless), 10_000), /expected an answer of at most 10000 characters/)
})

it('createParser rejects an endless event, of empty or full lines', () => {
  for (const line of ['data:\n', `data: ${'x'.repeat(100)}\n`]) {
    const parse = createParser(() => assert.fail('no event ended'))
    assert.throws(() => {
      for (;;) parse(line.repeat(1_000))
    }, /expected events below/)
  }
})
