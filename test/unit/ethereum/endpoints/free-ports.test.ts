import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import { createServer } from 'node:net'
import { after, describe, it } from 'node:test'
import { assertPortFree, reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'

const host = '127.0.0.1'

describe('ports of a local chain', () => {
  const server = createServer()
  after(() => server.close())

  const occupyPort = async (): Promise<number> => {
    const [port = 0] = await reserveFreePorts({ host, count: 1 })
    await new Promise<void>((resolve) => server.listen(port, host, resolve))
    return port
  }

  it('reserveFreePorts never returns a port twice, even before anything listens on it', async () => {
    // By chance alone, 500 ports would all differ once in 100,000 times.
    const ports = await Promise.all(Array.from({ length: 10 }, () => reserveFreePorts({ host, count: 50 })))
    assert.equal(new Set(ports.flat()).size, 500)
  })

  it('reserveFreePorts stays above 10080, the highest port that fetch refuses, even with the lowest draws', async (t) => {
    // The draws rise, because the lowest port may be taken.
    let draw = 0
    const { mock } = t.mock.method(crypto, 'randomInt', () => draw++)
    syncBuiltinESMExports()
    t.after(() => {
      mock.restore()
      syncBuiltinESMExports()
    })

    const [port = 0] = await reserveFreePorts({ host, count: 1 })

    assert.ok(port > 10_080, `got port ${port}`)
  })

  it('assertPortFree names a taken port with its option, before the chain starts', async () => {
    const [free = 0] = await reserveFreePorts({ host, count: 1 })
    await assertPortFree({ host, port: free, name: '--engine-port' })
    // It left nothing behind that listens.
    await assertPortFree({ host, port: free, name: '--engine-port' })

    const port = await occupyPort()
    const message = `cannot listen on port ${port} of ${host}: it is already in use; choose a different --execution-port, or 0 for any free port`
    await assert.rejects(assertPortFree({ host, port, name: '--execution-port' }), { message })

    const stderr = await new Promise<string>((resolve) => {
      const args = ['devnet/chain/main.ts', '--execution-port', String(port)]
      execFile(process.execPath, args, (_, __, words) => resolve(words))
    })
    assert.equal(stderr, `chain: could not start: ${message}\n`)
  })
})
