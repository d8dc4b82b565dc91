import { createServer, type RequestListener } from 'node:http'
import fastify from 'fastify'
import { OpenPoolsError } from '../../client/errors.ts'
import type { Relay } from '../../ethereum/beacon/blocks/relay.ts'
import { listenFailure } from '../core/listen-failure.ts'
import type { NodeMetrics } from './metrics.ts'
import type { OperatorStatus } from './status.ts'

export class HttpError extends OpenPoolsError<'CANNOT_LISTEN'> {}

export type HttpServer = { close(): Promise<void> }

const PROMETHEUS = 'text/plain; version=0.0.4; charset=utf-8'

/** Paths that other machines may ask for, if the host allows it. */
const OPEN = ['/health', '/ready', '/status', '/metrics']
const BUILDER_API = /^\/eth\/v\d+\/builder\//

/**
 * Serves what programs ask, without anything secret, and the web page. Throws `HttpError` when the
 * port is taken.
 * - /health: 200 as long as the process answers
 * - /ready: 200 when the operator is ready, otherwise 503 with the reasons
 * - /status: everything, as JSON (`OperatorStatus`)
 * - /metrics: for Prometheus
 * - /eth/v1/builder/…: the way from the beacon node to the relay, if there is one
 * - all others: the web page, for this machine alone
 */
export async function startHttp(options: {
  readonly host: string
  readonly port: number
  readonly status: () => OperatorStatus
  readonly metrics: NodeMetrics
  readonly page: RequestListener
  readonly relay?: Pick<Relay, 'pass'> | undefined
}): Promise<HttpServer> {
  const { host, port, status, metrics, page, relay } = options
  const server = fastify({
    logger: false,
    forceCloseConnections: true,
    serverFactory: (answer) =>
      createServer((request, response) => {
        const url = request.url ?? ''
        if (relay !== undefined && BUILDER_API.test(url)) relay.pass(request, response)
        else (OPEN.includes(url.split('?', 1)[0] ?? '') ? answer : page)(request, response)
      }),
  })
  server.get('/health', () => ({ alive: true, state: status().state }))
  server.get('/ready', (_request, reply) => {
    const { ready, notReady } = status()
    return reply.code(ready ? 200 : 503).send({ ready, notReady })
  })
  server.get('/status', () => status())
  server.get('/metrics', async (_request, reply) => reply.type(PROMETHEUS).send(await metrics.expose(status())))
  try {
    await server.listen({ host, port })
  } catch (cause) {
    const message = `cannot serve HTTP on ${host}:${port}: ${listenFailure(cause)}; give another --http-host or --http-port`
    throw new HttpError('CANNOT_LISTEN', message, { host, port }, { cause })
  }
  return { close: () => server.close() }
}
