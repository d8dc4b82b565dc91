import type { ServerResponse } from 'node:http'
import { sendJson, TestServer } from './http.ts'

/** What happens to a request: it is lost, its response is lost, or the client answers with this error. */
export type RpcFault = 'unheard' | 'unanswered' | { readonly code: number; readonly message: string }

/**
 * Returns a proxy to an execution client that injects faults by JSON-RPC method.
 * @param changeResult replaces the result of each successful request
 */
export function createFaultyProxy(
  executionUrl: string,
  getFault: (method: string, params: readonly unknown[]) => RpcFault | undefined,
  changeResult = (_method: string, result: unknown): unknown => result,
): TestServer {
  const pass = async (response: ServerResponse, body: string): Promise<void> => {
    const {
      id,
      method,
      params = [],
    } = JSON.parse(body) as { readonly id: number; readonly method: string; readonly params?: readonly unknown[] }
    const fault = getFault(method, params)
    if (typeof fault === 'object') return sendJson(response, { jsonrpc: '2.0', id, error: fault })
    if (fault === 'unheard') return void response.destroy()

    const answer = await fetch(executionUrl, { method: 'POST', headers: { 'content-type': 'application/json' }, body })
    if (fault === 'unanswered') return void response.destroy()

    const json = (await answer.json()) as object
    sendJson(response, 'result' in json ? { ...json, result: changeResult(method, json.result) } : json)
  }

  return new TestServer((_, response, body) => void pass(response, body).catch(() => response.destroy()))
}
