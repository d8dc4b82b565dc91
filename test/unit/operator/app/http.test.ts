import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer, get } from 'node:http'
import type { AddressInfo } from 'node:net'
import { it } from 'node:test'
import { createPageLoader } from '#cli/page/loader.ts'
import { createPageHandler, createStatusPageHandler } from '#dapp/server/handler.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import { startHttp } from '#operator/app/http.ts'
import type { NodeMetrics } from '#operator/app/metrics.ts'
import type { OperatorStatus } from '#operator/app/status.ts'
import { partialMock } from '#test/support/mock.ts'
import { DEPLOYMENT } from '#test/support/signer-chain.ts'

it('startHttp names the flags to change if it cannot listen', async () => {
  const other = createServer().listen(0, '127.0.0.1')
  await once(other, 'listening')

  const { port } = other.address() as AddressInfo
  const status = () => assert.fail('nobody asks')
  const start = (host: string) => startHttp({ host, port, status, metrics: {} as NodeMetrics, page: status })
  const advice = '; choose a different --http-host or --http-port'
  await assert.rejects(start('127.0.0.1'), {
    code: 'CANNOT_LISTEN',
    message: `cannot serve HTTP on 127.0.0.1:${port}: the port is already in use${advice}`,
  })
  await assert.rejects(start('203.0.113.7'), {
    code: 'CANNOT_LISTEN',
    message: `cannot serve HTTP on 203.0.113.7:${port}: this machine has no such address${advice}`,
  })
  other.close()
})

it('startHttp serves the status page, which is built on its first request', async () => {
  let built = 0
  const files = createPageLoader(async () => {
    built += 1
    return [{ name: 'index.html', content: '<!doctype html>' }]
  })
  const page = createStatusPageHandler(files)
  const [port = 0] = await reserveFreePorts({ host: '127.0.0.1', count: 1 })
  const status = () => partialMock<OperatorStatus>({ state: 'running' })
  const http = await startHttp({ host: '127.0.0.1', port, status, metrics: {} as NodeMetrics, page })
  const read = async (path: string) => (await fetch(`http://127.0.0.1:${port}${path}`)).text()
  assert.equal(await read('/status?now'), '{"state":"running"}')
  assert.equal(built, 0)
  assert.equal(await read('/'), '<!doctype html>')

  await read('/')
  assert.equal(built, 1)
  assert.equal(await read('/secrets'), 'There is no such page.')

  await http.close()
})

it('startHttp escapes control characters in the status, which curl prints to a terminal', async (test) => {
  const [port = 0] = await reserveFreePorts({ host: '127.0.0.1', count: 1 })
  const status = () => partialMock<OperatorStatus>({ notReady: [{ reason: '\u009bH' }] })
  const http = await startHttp({ host: '127.0.0.1', port, status, metrics: {} as NodeMetrics, page: () => {} })
  test.after(http.close)

  const response = await fetch(`http://127.0.0.1:${port}/status`)

  assert.equal(await response.text(), '{"notReady":[{"reason":"\\u009bH"}]}')
})

it('a port that Docker publishes serves the status page, but not the page with a wallet', async (test) => {
  const files = async () => [{ name: 'index.html', content: '<!doctype html>' }]
  const pages = [
    createStatusPageHandler(files),
    createPageHandler({ files, chainId: 1n, addresses: DEPLOYMENT.addresses, rpcUrls: [] }),
  ]
  const statuses = []

  for (const page of pages) {
    const server = createServer(page).listen(0, '127.0.0.1')
    test.after(() => server.close())
    server.on('connection', (socket) => Object.defineProperty(socket, 'remoteAddress', { value: '172.18.0.1' }))
    await once(server, 'listening')

    const { port } = server.address() as AddressInfo

    for (const host of ['127.0.0.1:8645', 'rebound.example:8645']) {
      const [response] = await once(get({ host: '127.0.0.1', port, headers: { host }, agent: false }), 'response')
      statuses.push(response.resume().statusCode)
    }
  }

  assert.deepEqual(statuses, [200, 403, 403, 403])
})

it('startHttp reports readiness in the status code, and survives a status that throws', async (test) => {
  const [port = 0] = await reserveFreePorts({ host: '127.0.0.1', count: 1 })
  let notReady: OperatorStatus['notReady'] | undefined
  const status = () =>
    partialMock<OperatorStatus>({ ready: notReady?.length === 0, notReady: notReady ?? assert.fail('no status') })
  const metrics = partialMock<NodeMetrics>({ expose: async () => 'up 1' })
  const http = await startHttp({ host: '127.0.0.1', port, status, metrics, page: () => assert.fail('nobody looks') })
  test.after(() => http.close())

  const request = async (path: string, method = 'GET') => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`, { method })
    return [response.status, response.headers.get('content-type')?.split(';')[0], await response.text()]
  }

  for (const path of ['/health', '/ready', '/status', '/metrics'])
    assert.deepEqual(await request(path), [500, 'application/json', '{"error":"no status"}'])
  notReady = [{ code: 'NO_PEERS', reason: 'no peers' }]
  assert.deepEqual(await request('/ready'), [
    503,
    'application/json',
    '{"ready":false,"notReady":[{"code":"NO_PEERS","reason":"no peers"}]}',
  ])

  notReady = []
  assert.deepEqual(await request('/ready', 'HEAD'), [200, 'application/json', ''])
  assert.deepEqual(await request('/metrics'), [200, 'text/plain', 'up 1'])
  assert.deepEqual(await request('/status', 'POST'), [405, undefined, ''])
})
