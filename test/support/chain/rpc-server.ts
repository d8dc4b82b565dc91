import { once } from 'node:events'
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { NetworkConnection } from 'hardhat/types/network'

type RpcRequest = { readonly id: number; readonly method: string; readonly params?: unknown[] }

/** A refusal with the code "limit exceeded" (EIP-1474). Most other errors of the provider are sent as reverts. */
export class LimitError extends Error {
  readonly code = -32_005
}

/** Serves a simulated chain over JSON-RPC, for programs that connect by a URL. */
export async function serveRpc({
  provider,
}: {
  readonly provider: Pick<NetworkConnection['provider'], 'request'>
}): Promise<{ readonly url: string; close(): void }> {
  const answer = async ({ id, method, params = [] }: RpcRequest): Promise<object> => {
    try {
      return { jsonrpc: '2.0', id, result: await provider.request({ method, params }) }
    } catch (error) {
      if (error instanceof LimitError)
        return { jsonrpc: '2.0', id, error: { code: error.code, message: error.message } }

      const { message, data } = error as { readonly message: string; readonly data?: unknown }
      if (method === 'eth_sendRawTransaction' && /enough funds/.test(message))
        return { jsonrpc: '2.0', id, error: { code: -32_000, message } }

      // As execution clients tell a revert: code 3, and its data as they are.
      const revert = typeof data === 'object' && data !== null && 'data' in data ? data.data : data
      return { jsonrpc: '2.0', id, error: { code: 3, message, data: revert } }
    }
  }

  const serve = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const chunks: Buffer[] = []
    for await (const chunk of request) chunks.push(chunk as Buffer)

    const payload = JSON.parse(Buffer.concat(chunks).toString()) as RpcRequest | RpcRequest[]
    const body = Array.isArray(payload) ? await Promise.all(payload.map(answer)) : await answer(payload)
    response.setHeader('content-type', 'application/json').end(JSON.stringify(body))
  }

  const server = createServer((request, response) => {
    serve(request, response).catch((error: unknown) => response.destroy(error as Error))
  }).listen(0, '127.0.0.1')
  // After a stall, the server would close an idle connection just as its client uses it again.
  server.keepAliveTimeout = 0
  await once(server, 'listening')

  const { port } = server.address() as AddressInfo
  return {
    url: `http://127.0.0.1:${port}`,
    close: () => {
      server.closeAllConnections()
      server.close()
    },
  }
}
