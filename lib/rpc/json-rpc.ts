import { getFetchErrorMessage } from '#common/errors.ts'
import { ChainError } from './errors.ts'
import { describeHttpStatus, describeRedirect, isPermanentRedirect } from './http-status.ts'
import { RateLimiter } from './rate-limiter.ts'
import { readText } from './read-text.ts'
import { type RpcError, toRefusedError } from './revert.ts'
import { redactSecrets, redactUrl, toFetchTarget } from './url.ts'

/** The timeout of one request. */
export const TIMEOUT_MS = 15_000
const TOO_MANY_REQUESTS = 429
/** How often a request is tried while the server answers that it is rate-limited. */
const MAX_ATTEMPTS = 8
const MAX_WAIT_MS = 30_000

type RpcResponse = { readonly result?: unknown; readonly error?: RpcError | null }
type HttpResponse = Pick<Response, 'status' | 'headers'> & { readonly text: string }

/** Sends JSON-RPC requests over HTTP. Slows down if the server limits requests. */
export class JsonRpc {
  readonly #url: string
  readonly #maxCharacters: number | undefined
  readonly #limiter = new RateLimiter()
  #lastId = 0

  /** @param maxCharacters A lower limit on the size of a response than the default of `readText`. */
  constructor(url: string, maxCharacters?: number) {
    this.#url = url
    this.#maxCharacters = maxCharacters
  }

  /**
   * Sends one request.
   * @throws ChainError, or the signal's reason.
   */
  async request(method: string, params: readonly unknown[], signal?: AbortSignal): Promise<unknown> {
    for (let attempt = 1; ; attempt++) {
      const sentAt = await this.#limiter.waitForTurn(signal)
      const received = await this.#post(method, params, signal)
      const answer = parseResponse(received.text)

      if (received.status !== TOO_MANY_REQUESTS && answer?.error?.code !== TOO_MANY_REQUESTS) {
        this.#limiter.speedUp()
        return this.#extractResult(method, received, answer)
      }

      if (attempt === MAX_ATTEMPTS)
        throw this.#createStatusError(TOO_MANY_REQUESTS, method, extractMessage(received, answer))
      this.#limiter.slowDown(sentAt, Math.min(MAX_WAIT_MS, 1_000 * (Number(received.headers.get('retry-after')) || 0)))
    }
  }

  async #post(method: string, params: readonly unknown[], signal?: AbortSignal): Promise<HttpResponse> {
    const { url, headers } = toFetchTarget(this.#url)
    const timeout = AbortSignal.timeout(TIMEOUT_MS)

    try {
      const response = await fetch(url, {
        method: 'POST',
        headers: { ...headers, 'content-type': 'application/json' },
        body: JSON.stringify({ jsonrpc: '2.0', id: ++this.#lastId, method, params }),
        // `fetch` would turn a redirected POST into a GET.
        redirect: 'manual',
        signal: signal === undefined ? timeout : AbortSignal.any([signal, timeout]),
      })
      return {
        status: response.status,
        headers: response.headers,
        text: await readText(response, this.#maxCharacters),
      }
    } catch (error) {
      signal?.throwIfAborted()
      if (timeout.aborted)
        throw new ChainError('TIMEOUT', `${method}: timed out after ${TIMEOUT_MS} ms`, { method }, { cause: error })

      const message = `no execution client is reachable at ${redactUrl(this.#url)}: ${getFetchErrorMessage(error)}`
      throw new ChainError('UNREACHABLE', message, { method }, { cause: error })
    }
  }

  #extractResult(method: string, received: HttpResponse, answer: RpcResponse | undefined): unknown {
    const { status, headers, text } = received
    const location = headers.get('location')

    if (location !== null && status >= 300 && status < 400) {
      const message = describeRedirect("the execution client's URL", { endpoint: this.#url, status, location })
      throw new ChainError(isPermanentRedirect(status) ? 'WRONG_ENDPOINT' : 'UNREACHABLE', message, { method, status })
    }

    // A hosted endpoint refuses a bad API key with 401 and a JSON-RPC error, or with an error status and any other
    // body.
    if (status === 401 || (status >= 400 && answer?.error === undefined))
      throw this.#createStatusError(status, method, extractMessage(received, answer))

    if (answer?.error != null) {
      const message = redactSecrets(String(answer.error.message), this.#url)
      throw toRefusedError(method, { ...answer.error, message })
    }

    if (answer !== undefined && 'result' in answer) return answer.result

    const problem = `${redactUrl(this.#url)} responds, but is not an execution client’s JSON-RPC endpoint`
    const body = redactSecrets(text, this.#url).slice(0, 120)
    throw new ChainError('MALFORMED', `${problem}: ${method} got ${body}`, { method, status })
  }

  #createStatusError(status: number, method: string, serverMessage: string): ChainError {
    return new ChainError('UNREACHABLE', describeHttpStatus(this.#url, status, serverMessage), { method, status })
  }
}

/** Parses a response body. Returns undefined if it is not JSON-RPC, such as the error page of a proxy. */
function parseResponse(text: string): RpcResponse | undefined {
  try {
    const answer: unknown = JSON.parse(text)
    if (typeof answer !== 'object' || answer === null) return undefined
    return 'error' in answer && typeof answer.error !== 'object' ? undefined : answer
  } catch {
    return undefined
  }
}

/** Returns the server's error message, without HTML tags. */
function extractMessage({ text }: HttpResponse, answer: RpcResponse | undefined): string {
  return answer?.error?.message === undefined ? text.replace(/<[^>]*>?/g, ' ') : String(answer.error.message)
}
