import assert from 'node:assert/strict'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { describe, it, type TestContext } from 'node:test'
import { createServer } from 'node:tls'
import { GREETING_ID } from '#operator/adapters/remote-signer/calls.ts'
import { ENCRYPTION } from '#operator/adapters/remote-signer/channel.ts'
import { connectSigner } from '#operator/adapters/remote-signer/connect.ts'

const accessKey = Buffer.alloc(32, 1)

/** Connects to a server that has the access key, and that greets with this failure. */
async function connectToFailing(test: TestContext, failure: unknown) {
  const server = createServer({ ...ENCRYPTION, pskCallback: () => accessKey }, (socket) => {
    socket.on('error', () => {}).end(`${JSON.stringify({ id: GREETING_ID, failure })}\n`)
  })
  test.after(() => server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')

  const { port } = server.address() as AddressInfo
  return connectSigner({ host: '127.0.0.1', port, accessKey }, { onLost() {} })
}

describe('connectSigner', () => {
  it('passes on the code and the message of a well-formed failure', async (test) => {
    const failure = { code: 'OTHER_CHAIN', message: 'the keys belong to another network' }

    await assert.rejects(connectToFailing(test, failure), failure)
  })

  for (const failure of [null, 'text', {}, { code: 7, message: 'text' }, { code: 'FENCED' }]) {
    it(`reports the failure ${JSON.stringify(failure)} as a bad answer`, async (test) => {
      await assert.rejects(connectToFailing(test, failure), { code: 'BAD_ANSWER' })
    })
  }
})
