import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { extname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { forwardRpc } from '#dapp/server/forward.ts'

export const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
}

async function listen(server: Server) {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    close: () => {
      server.closeAllConnections()
      server.close()
    },
  }
}

const CORS = { 'access-control-allow-origin': '*', 'access-control-allow-headers': 'content-type' }

/** Serves a node as a public provider does: on an origin of its own, for every website, and only standard methods. */
export async function servePublicNode(rpcUrl: string) {
  const server = createServer((request, response) => {
    if (request.method === 'OPTIONS') return void response.writeHead(204, CORS).end()
    text(request)
      .then((body) => forwardRpc(body, { rpcUrls: [rpcUrl], allowSend: true }))
      .then(
        (answer) => response.writeHead(200, { ...CORS, 'content-type': 'application/json' }).end(answer),
        () => response.destroy(),
      )
  })
  const { url, close } = await listen(server)
  return { url: `${url}/rpc`, close }
}

/** Serves static files like any web host, and records the requested paths. */
export function serveDirectory(dir: string, requestedPaths: string[] = []) {
  const server = createServer((request, response) => {
    const path = new URL(request.url ?? '/', 'http://localhost').pathname
    requestedPaths.push(path)

    const file = path.endsWith('/') ? `${path}index.html` : path
    readFile(join(dir, file)).then(
      (content) =>
        response.writeHead(200, { 'content-type': TYPES[extname(file)] ?? 'application/octet-stream' }).end(content),
      () => response.writeHead(404).end(),
    )
  })
  return listen(server)
}
