import { OpenPoolsError } from '#common/errors.ts'
import type { ChainError } from '#rpc/errors.ts'
import type { BeaconError } from '../ports/beacon.ts'

export type FailoverOptions<Server, Answer> = {
  /** The servers in the order in which they are tried. */
  readonly servers: readonly Server[]
  readonly request: (server: Server) => Promise<Answer>
  /** If a server has not responded after this many milliseconds, the next one gets the request too. */
  readonly hedgeAfterMs: number
  /** Returns whether a response is acceptable. If it is not, the next server is tried. */
  readonly isEnough?: (answer: Answer) => boolean
  /** Returns whether every other server would fail in the same way. */
  readonly isFinal?: (error: unknown) => boolean
  /** Is called with a server that did not answer in time. */
  readonly onLate?: (server: Server) => void
}

/** The error codes which mean that the server did not respond. */
const UNAVAILABLE_CODES: ReadonlySet<string> = new Set<(BeaconError | ChainError)['code']>(['UNREACHABLE', 'TIMEOUT'])
/** The HTTP status of a server that starts or syncs. */
export const NOT_READY = 503

/**
 * Returns whether an error means that the server is unreachable, too slow or still syncing. Such an error says nothing
 * about the request.
 */
export const isUnavailable = (error: unknown): boolean =>
  error instanceof OpenPoolsError && (UNAVAILABLE_CODES.has(error.code) || error.data.status === NOT_READY)

/** Returns the most informative error: a server's response rather than a connection failure. */
export const pickMostInformative = (errors: readonly unknown[]): unknown =>
  errors.find((error) => !isUnavailable(error)) ?? errors[0]

/**
 * Sends a request to the first server, and also to the next one whenever a server fails or is slow. Returns the first
 * response that `isEnough` accepts, or else the first response.
 * @throws The most informative error if all servers fail.
 */
export function withFailover<Server, Answer>(options: FailoverOptions<Server, Answer>): Promise<Answer> {
  const { servers, request, hedgeAfterMs, isEnough = () => true, isFinal = () => false, onLate } = options
  const { promise, resolve, reject } = Promise.withResolvers<Answer>()
  const answers: Answer[] = []
  const errors: unknown[] = []
  let started = 0
  let isOver = false
  let timer: NodeJS.Timeout | undefined

  const end = (settle: () => void): void => {
    isOver = true
    clearTimeout(timer)
    settle()
  }

  const advance = (): void => {
    if (isOver) return
    if (started < servers.length) startNext()
    else if (answers.length > 0 && answers.length + errors.length === servers.length)
      end(() => resolve(answers[0] as Answer))
    else if (errors.length === servers.length) end(() => reject(pickMostInformative(errors)))
  }

  function startNext(): void {
    clearTimeout(timer)

    const server = servers[started++] as Server

    if (started < servers.length) {
      timer = setTimeout(() => {
        onLate?.(server)
        startNext()
      }, hedgeAfterMs)
    }

    request(server).then(
      (answer) => {
        if (!isOver && isEnough(answer)) return end(() => resolve(answer))
        answers.push(answer)
        advance()
      },
      (error: unknown) => {
        if (!isOver && isFinal(error)) return end(() => reject(error))
        errors.push(error)
        advance()
      },
    )
  }

  startNext()
  return promise
}

/**
 * Sends to all servers at once, and resolves as soon as one accepts.
 * @throws The error that `choose` returns if all fail: by default the first server's.
 */
export async function sendToAll<Server, Answer>(
  servers: readonly Server[],
  send: (server: Server) => Promise<Answer>,
  choose: (errors: readonly unknown[]) => unknown = ([first]) => first,
): Promise<Answer> {
  try {
    return await Promise.any(servers.map(send))
  } catch (thrown) {
    throw choose((thrown as AggregateError).errors)
  }
}
