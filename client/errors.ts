type ErrorData = Readonly<Record<string, unknown>>

/**
 * Base class of all errors that this program throws on purpose. `code` is for programs, `data` for
 * logs. The message says what was expected, and what came instead.
 */
export abstract class OpenPoolsError<Code extends string = string> extends Error {
  readonly code: Code
  readonly data: ErrorData

  constructor(code: Code, message: string, data: ErrorData = {}, options?: ErrorOptions) {
    super(message, options)
    this.name = new.target.name
    this.code = code
    this.data = data
  }
}

/**
 * Returns why a `fetch` failed. Its own message is only "fetch failed": the reason is in its cause, which has one error
 * for each IP address that was tried.
 */
export function getFetchErrorMessage(thrown: unknown): string {
  const cause = thrown instanceof Error && thrown.cause !== undefined ? thrown.cause : thrown
  const reason = getErrorMessage(cause instanceof AggregateError ? (cause.errors[0] ?? cause) : cause)
  // The Fetch standard blocks some ports, whatever listens there. "bad port" would not explain
  // that.
  return reason === 'bad port'
    ? 'HTTP is not spoken at this port (it is blocked by the Fetch standard): use another'
    : reason + getProxyHint()
}

/** Node ignores the proxy variables by default. So do we, or requests to a node in the LAN would go to the proxy. */
function getProxyHint(): string {
  // A browser has no `process`.
  const env = (globalThis as { process?: { env?: Record<string, string | undefined> } }).process?.env ?? {}
  const name = ['HTTPS_PROXY', 'https_proxy', 'HTTP_PROXY', 'http_proxy'].find((variable) => env[variable])
  return name === undefined || env.NODE_USE_ENV_PROXY === '1'
    ? ''
    : ` (to connect through ${name}, set NODE_USE_ENV_PROXY=1)`
}

/** Returns the message of anything thrown, for a log line. */
export function getErrorMessage(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown)
}

const CLIENT_ERROR_MESSAGES = {
  NO_NETWORK: ({ registry, chainId }: ErrorData) =>
    `There is no Open Pools network at ${String(registry)} on chain ${String(chainId)}.`,
  NOT_PUBLISHED: ({ chainId }: ErrorData) =>
    `No Open Pools network is published for chain ${String(chainId)}. To use another, give the address of its registry.`,
  NO_ANSWER: () => 'The node gave no answer, or one that no deployment can give. Try again, or use another node.',
  FRESH_FORK: () =>
    'Hardhat runs no call on this fork until it has a block of its own. Send evm_mine once, or use openTestNetwork.',
}

export type ClientErrorCode = keyof typeof CLIENT_ERROR_MESSAGES

/**
 * A network could not be opened or read. `code` is `NO_NETWORK`, `NOT_PUBLISHED`, `NO_ANSWER` or `FRESH_FORK`, and
 * `data` has the details.
 * @example
 * await openNetwork(provider, registry).catch((error: unknown) => {
 *   if (error instanceof ClientError && error.code === 'NO_NETWORK') console.log('Is the wallet on the right chain?')
 *   throw error
 * })
 */
export class ClientError extends Error {
  readonly code: ClientErrorCode
  readonly data: ErrorData

  constructor(code: ClientErrorCode, data: ErrorData) {
    super(CLIENT_ERROR_MESSAGES[code](data))
    this.name = 'ClientError'
    this.code = code
    this.data = data
  }
}
