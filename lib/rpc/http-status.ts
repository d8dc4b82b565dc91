import { redactSecrets, redactUrl } from './url.ts'

const STATUS_NAMES: Readonly<Record<number, string>> = {
  400: 'Bad Request',
  401: 'Unauthorized',
  402: 'Payment Required',
  403: 'Forbidden',
  404: 'Not Found',
  405: 'Method Not Allowed',
  429: 'Too Many Requests',
  500: 'Internal Server Error',
  502: 'Bad Gateway',
  503: 'Service Unavailable',
  504: 'Gateway Timeout',
}
const ADVICE: Readonly<Record<number, string>> = {
  401: 'its key, username or password is missing or wrong: check the URL',
  402: 'its quota is used up: upgrade your plan, or use another endpoint',
  403: 'it does not allow this: check the key in the URL, and which methods and addresses it is for',
  404: 'it serves nothing at this path: check the port and the path of the URL',
  429: 'it is rate-limiting requests: use an endpoint with a higher limit, or run your own client',
}
const ENGINE_API_PORT = '8551'
/** What execution clients answer at their Engine API without its secret. */
const ENGINE_API_REFUSALS = /missing token|\bjwt\b|authorization header is missing/i
const ENGINE_API_ADVICE =
  'it seems to be the Engine API, which only a beacon node uses: use the JSON-RPC URL, usually on port 8545'
const SERVER_ERROR_ADVICE = 'it is down or busy: wait, or use another endpoint'

/** Describes an HTTP error status, and what to do about it. `serverMessage` is the body of the response. */
export function describeHttpStatus(endpoint: string, status: number, serverMessage: string): string {
  const { port } = new URL(endpoint)
  const isEngineApi =
    (status === 401 || status === 403) && (port === ENGINE_API_PORT || ENGINE_API_REFUSALS.test(serverMessage))
  const advice = isEngineApi
    ? ENGINE_API_ADVICE
    : (ADVICE[status] ?? (status >= 500 ? SERVER_ERROR_ADVICE : 'check the URL'))
  const detail = redactSecrets(serverMessage, endpoint).replace(/\s+/g, ' ').trim().slice(0, 120)
  return `${redactUrl(endpoint)} responded with status ${[status, STATUS_NAMES[status] ?? []].flat().join(' ')}: ${advice}${detail && ` (${detail})`}`
}

/** Returns whether a redirect is permanent. */
export const isPermanentRedirect = (status: number): boolean => status === 301 || status === 308

type Redirect = { readonly endpoint: string; readonly status: number; readonly location: string }

/** Describes a redirect, and what to do about it. `what` names the URL. */
export function describeRedirect(what: string, { endpoint, status, location }: Redirect): string {
  const target = redactSecrets(URL.canParse(location) ? redactUrl(location) : location, endpoint)
  return `${what} redirects to ${target} (HTTP ${status}): use the new address instead`
}
