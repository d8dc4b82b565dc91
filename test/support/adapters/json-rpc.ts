import { sendJson, TestServer } from './http.ts'

/** A JSON-RPC error, as an execution client answers with it. */
export class RpcRefusal {
  readonly error: { readonly code: number; readonly message: string; readonly data?: string }

  constructor(code: number, message: string, data?: string) {
    this.error = { code, message, ...(data !== undefined && { data }) }
  }
}

/** An execution client that answers each method by a function, which may return an `RpcRefusal`. */
export function rpcServer(answers: Readonly<Record<string, (...params: readonly never[]) => unknown>>): TestServer {
  return new TestServer((request, response, body) => {
    if (request.method !== 'POST') return void response.writeHead(405).end()

    const {
      id,
      method,
      params = [],
    } = JSON.parse(body) as { readonly id: number; readonly method: string; readonly params?: never[] }
    const answer = answers[method]?.(...params) ?? null
    sendJson(response, { jsonrpc: '2.0', id, ...(answer instanceof RpcRefusal ? answer : { result: answer }) })
  })
}
