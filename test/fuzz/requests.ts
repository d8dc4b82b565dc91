import assert from 'node:assert/strict'
import { connect } from 'node:net'
import { createPageHandler } from '#dapp/server/handler.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import { startHttp } from '#operator/app/http.ts'
import type { NodeMetrics } from '#operator/app/metrics.ts'
import type { OperatorStatus } from '#operator/app/status.ts'
import { DEPLOYMENT } from '#test/support/signer-chain.ts'
import { rpcServer } from '../support/adapters/json-rpc.ts'
import { waitForClose } from './resources.ts'
import type { Target } from './target.ts'

/** Stands for a key in the URL of the execution client. */
const SECRET = 'a-secret-of-the-owner'
const CHAIN_ID = { jsonrpc: '2.0', id: 1, method: 'eth_chainId', params: [] }
const HONEST = [
  { line: 'GET /status' },
  { line: 'GET /ready' },
  { line: 'GET /network.json' },
  { line: 'POST /rpc', body: CHAIN_ID },
  { line: 'POST /proof', body: { request: '1' } },
] as const satisfies readonly { readonly line: string; readonly body?: object }[]
/** Milliseconds without a byte after which a request counts as unfinished. */
const SILENT_MS = 200

export const REQUESTS: Target = {
  name: 'requests to the HTTP port',
  async open(after) {
    const client = rpcServer({ eth_chainId: () => '0x1' })
    await client.start()
    after(() => client.stop())

    const source = {
      files: async () => [],
      chainId: 1n,
      addresses: DEPLOYMENT.addresses,
      buildProofCall: async () => undefined,
    }
    const page = createPageHandler({ ...source, rpcUrls: [`${client.url}/${SECRET}`] })
    const [port = 0] = await reserveFreePorts({ host: '127.0.0.1', count: 1 })
    const ready: Partial<OperatorStatus> = { state: 'running', ready: true, notReady: [] }
    const status = () => ready as OperatorStatus
    const http = await startHttp({ host: '127.0.0.1', port, status, metrics: {} as NodeMetrics, page })
    after(() => http.close())

    return async ({ random, bytes, json }) => {
      const template: { readonly line: string; readonly body?: object } = random?.pick(HONEST) ?? HONEST[3]
      const isBodySpoiled = template.body !== undefined && random?.chance(0.6) === true
      const body = isBodySpoiled ? json(template.body) : Buffer.from(JSON.stringify(template.body) ?? '')
      const headers = [
        'host: 127.0.0.1',
        'content-type: application/json',
        `content-length: ${body.length}`,
        'connection: close',
      ]
      const head = Buffer.from(`${template.line} HTTP/1.1\r\n${headers.join('\r\n')}\r\n\r\n`)
      let answer = ''
      const socket = connect({ host: '127.0.0.1', port }).on('data', (part) => {
        answer += part.toString()
      })
      socket.setTimeout(SILENT_MS, () => socket.end()).write(Buffer.concat([isBodySpoiled ? head : bytes(head), body]))
      await waitForClose(socket)
      assert.ok(!answer.includes(SECRET), answer)
      assert.doesNotMatch(answer, /^HTTP\/1\.1 500/)
      if (answer === '') return 'lost'
      return answer.startsWith('HTTP/1.1 200') && !answer.includes('"error"') ? 'read' : 'refused'
    }
  },
}
