import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:net'
import { describe, it } from 'node:test'
import { choosePort, LOCALHOST } from '#devnet/ports.ts'

describe('choosePort', () => {
  it('returns the preferred port if it is free', async () => {
    const port = await choosePort(0)
    assert.equal(await choosePort(port), port)
  })

  it('returns another port if the preferred one is busy', async (t) => {
    const port = await choosePort(0)
    const server = createServer().listen(port, LOCALHOST)
    t.after(() => server.close())
    await once(server, 'listening')
    assert.notEqual(await choosePort(port), port)
  })
})
