import { once } from 'node:events'
import { createServer, type RequestListener } from 'node:http'
import { getErrorMessage, OpenPoolsError } from '#common/errors.ts'
import { escapeInJson } from '#common/text.ts'
import { describeListenFailure } from '../adapters/listen-failure.ts'
import { rewriteHints } from './layout.ts'
import type { NodeMetrics } from './metrics.ts'
import type { OperatorStatus } from './status.ts'

class HttpError extends OpenPoolsError<'CANNOT_LISTEN'> {}

export type HttpServer = { close(): Promise<void> }

type HttpResponse = { readonly code: number; readonly type: string; readonly text: string }

const PROMETHEUS = 'text/plain; version=0.0.4; charset=utf-8'

const json = (value: object, code = 200): HttpResponse => ({
  code,
  type: 'application/json; charset=utf-8',
  text: escapeInJson(rewriteHints(JSON.stringify(value))),
})

/**
 * Serves the monitoring endpoints, which expose no secrets, and the status page.
 * - /health: 200 as long as the process answers
 * - /ready: 200 when the operator is ready, otherwise 503 with the reasons
 * - /status: everything, as JSON (`OperatorStatus`)
 * - /metrics: for Prometheus
 * - all others: the status page, under the name 127.0.0.1 or localhost
 * @throws HttpError when the port is taken.
 */
export async function startHttp(options: {
  readonly host: string
  readonly port: number
  readonly status: () => OperatorStatus
  readonly metrics: NodeMetrics
  readonly page: RequestListener
}): Promise<HttpServer> {
  const { host, port, status, metrics, page } = options
  const toReadyResponse = ({ ready, notReady }: OperatorStatus): HttpResponse =>
    json({ ready, notReady }, ready ? 200 : 503)
  /** The routes that other machines may request too, if `host` lets them connect. */
  const routes = new Map<string, () => Promise<HttpResponse>>([
    ['/health', async () => json({ alive: true, state: status().state })],
    ['/ready', async () => toReadyResponse(status())],
    ['/status', async () => json(status())],
    ['/metrics', async () => ({ code: 200, type: PROMETHEUS, text: await metrics.expose(status()) })],
  ])
  const server = createServer((request, response) => {
    const { url = '', method } = request
    const route = routes.get(url.split('?', 1)[0] ?? '')
    if (route === undefined) return page(request, response)
    if (method !== 'GET' && method !== 'HEAD') return void response.writeHead(405, { allow: 'GET, HEAD' }).end()

    const send = ({ code, type, text }: HttpResponse): void =>
      void response.writeHead(code, { 'content-type': type }).end(text)
    route().then(send, (error: unknown) => send(json({ error: getErrorMessage(error) }, 500)))
  })

  try {
    await once(server.listen({ host, port }), 'listening')
  } catch (cause) {
    const message = `cannot serve HTTP on ${host}:${port}: ${describeListenFailure(cause)}; choose a different --http-host or --http-port`
    throw new HttpError('CANNOT_LISTEN', message, { host, port }, { cause })
  }

  // The system may fail to accept a connection. That must not end the process.
  server.on('error', () => undefined)
  return { close: () => new Promise((resolve) => server.close(() => resolve()).closeAllConnections()) }
}
