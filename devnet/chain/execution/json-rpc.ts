/** A JSON-RPC error answer, or an answer that is not JSON-RPC. */
class JsonRpcError extends Error {
  readonly method: string
  readonly code: number
  constructor(args: { readonly method: string; readonly code: number; readonly reason: string }) {
    super(`${args.method} failed with code ${args.code}: ${args.reason}`)
    this.name = 'JsonRpcError'
    this.method = args.method
    this.code = args.code
  }
}

export type JsonRpc = (method: string, params: readonly unknown[]) => Promise<unknown>

/**
 * JSON-RPC 2.0 over HTTP.
 * @param timeoutMs of each call; without it, as long as it takes
 * @throws JsonRpcError, or fetch's own error when nobody listens.
 */
export function jsonRpc(url: string, timeoutMs?: number): JsonRpc {
  let id = 0

  return async (method, params) => {
    const response = await fetch(url, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ jsonrpc: '2.0', id: ++id, method, params }),
      signal: timeoutMs === undefined ? null : AbortSignal.timeout(timeoutMs),
    })
    const body = (await response.json()) as {
      result?: unknown
      error?: { code: number; message: string; data?: unknown }
    }

    if (body.error !== undefined) {
      const detail = body.error.data === undefined ? '' : ` (${JSON.stringify(body.error.data)})`
      throw new JsonRpcError({ method, code: body.error.code, reason: `${body.error.message}${detail}` })
    }

    return body.result
  }
}
