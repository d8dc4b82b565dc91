import { anything, integer, list, oneOf, record, type Schema, text as textOf } from '#common/schema.ts'
import { withFailover } from '#ethereum/endpoints/failover.ts'
import { readText } from '#rpc/read-text.ts'
import { redactSecrets, toFetchTarget } from '#rpc/url.ts'

/** Methods that the page calls. None of them sends, signs or changes anything. */
const READ_METHODS = new Set([
  'eth_blockNumber',
  'eth_call',
  'eth_chainId',
  'eth_estimateGas',
  'eth_feeHistory',
  'eth_gasPrice',
  'eth_getBalance',
  'eth_getBlockByNumber',
  'eth_getCode',
  'eth_getLogs',
  'eth_getTransactionByHash',
  'eth_getTransactionCount',
  'eth_getTransactionReceipt',
  'eth_maxPriorityFeePerGas',
])
/** The page's test account needs this method. It is forwarded only on a local chain. */
const SEND_METHOD = 'eth_sendRawTransaction'
const TIMEOUT_MS = 30_000
/** If a client has not responded after this long, the request goes to the next one too. */
const HEDGE_AFTER_MS = 5_000

const requestSchema = record(
  { jsonrpc: oneOf('2.0'), id: integer(Number.MIN_SAFE_INTEGER), method: textOf(100) },
  { params: list(anything, 100) },
)
const bodySchema = (value: unknown, path: string) =>
  Array.isArray(value) ? list(requestSchema, 1_000)(value, path) : requestSchema(value, path)

/** JSON-RPC's codes. */
const INVALID_REQUEST = -32_600
const METHOD_NOT_FOUND = -32_601
const INTERNAL_ERROR = -32_603

const toErrorResponse = (id: number | null, code: number, message: string) => ({
  jsonrpc: '2.0',
  id,
  error: { code, message },
})

type ForwardOptions = { readonly rpcUrls: readonly string[]; readonly allowSend: boolean }

/**
 * Forwards the page's JSON-RPC requests to the first execution client that responds. Returns its response, or a
 * JSON-RPC error.
 */
export async function forwardRpc(body: string, { rpcUrls, allowSend }: ForwardOptions): Promise<string> {
  const payload = parseJson(body, bodySchema)
  if (payload === undefined)
    return JSON.stringify(
      toErrorResponse(null, INVALID_REQUEST, 'the body is neither a JSON-RPC request nor a batch of requests'),
    )

  const requests = [payload].flat()

  const failAll = (code: number, message: string) => {
    const failures = requests.map(({ id }) => toErrorResponse(id, code, message))
    return JSON.stringify(Array.isArray(payload) ? failures : failures[0])
  }

  const forbidden = requests.find(({ method }) => !READ_METHODS.has(method) && !(allowSend && method === SEND_METHOD))
  if (forbidden !== undefined)
    return failAll(METHOD_NOT_FOUND, `this page may not call ${forbidden.method}: use your wallet`)

  try {
    const request = (rpcUrl: string): Promise<HttpResponse> => post(rpcUrl, JSON.stringify(payload))
    const { status, text } = await withFailover({
      servers: rpcUrls,
      request: request,
      hedgeAfterMs: HEDGE_AFTER_MS,
      isEnough: isJson,
    })
    return isJson({ text })
      ? text
      : failAll(INTERNAL_ERROR, `the execution client responded with HTTP status ${status}: try again`)
  } catch {
    // The error's own message is withheld: it may contain the URL, and so an API key.
    return failAll(INTERNAL_ERROR, 'the execution client is unreachable: try again')
  }
}

type HttpResponse = { readonly status: number; readonly text: string }
const isJson = ({ text }: Pick<HttpResponse, 'text'>): boolean => parseJson(text, anything) !== undefined

async function post(rpcUrl: string, body: string): Promise<HttpResponse> {
  const { url, headers } = toFetchTarget(rpcUrl)
  const response = await fetch(url, {
    method: 'POST',
    headers: { ...headers, 'content-type': 'application/json' },
    body,
    signal: AbortSignal.timeout(TIMEOUT_MS),
  })
  return { status: response.status, text: redactErrors(await readText(response), rpcUrl) }
}

/** Removes the URL's secrets from a JSON response. Hex data stays, because a short password can occur in it by chance. */
function redactErrors(text: string, rpcUrl: string): string {
  if (redactSecrets(text, rpcUrl) === text) return text

  const redact = (_: string, value: unknown): unknown =>
    typeof value === 'string' && !/^0x[0-9a-f]*$/i.test(value) ? redactSecrets(value, rpcUrl) : value
  return JSON.stringify(parseJson(text, anything), redact) ?? ''
}

/** Parses and validates JSON. Undefined if it is malformed or does not match the schema. */
export function parseJson<T>(json: string, schema: Schema<T>): T | undefined {
  try {
    return schema(JSON.parse(json), 'the JSON')
  } catch {
    return undefined
  }
}
