import { getErrorMessage } from '#common/errors.ts'
import type { Log } from '#common/log.ts'
import { RETRY_DELAYS_MS } from '#common/order-of-trust.ts'
import { ChainError } from '#rpc/errors.ts'

/** How long readings wait for the new check of a faulty client. A client that hangs must not hold up each of them. */
const CHECK_WAIT_MS = 1_000

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

type Options<Client> = {
  /** The most trusted first. */
  readonly clients: readonly Client[]
  /** Resolves with whether a client that was faulty works again. */
  readonly check: (client: Client) => Promise<boolean>
  readonly log: Log
}

/** Says how to judge what a client has answered. */
export type Judge<T> = {
  /** Whether an error is the client's answer, such as a revert. A less trusted client must not overrule an answer. */
  readonly isAnswer: (error: unknown) => boolean
  readonly isStale?: (result: T) => boolean
}

/** Repeats a reading that fails, so that a single failure lets no other client in. */
async function readWithRetries<T>(read: () => Promise<T>, { isAnswer }: Judge<T>): Promise<T> {
  for (const delayMs of RETRY_DELAYS_MS) {
    try {
      return await read()
    } catch (error) {
      if (isAnswer(error) || (error instanceof ChainError && error.code === 'TIMEOUT')) throw error
    }

    await pause(delayMs)
  }

  return read()
}

/**
 * Returns a function that reads from the most trusted client that works. Whichever client serves the signer can steal
 * its shares by faking a draw, so a later client is not even asked until all earlier ones are faulty. A faulty client
 * is checked again before each reading. If all clients are faulty, the first that answers is used, even if it is stale.
 * The function throws the error of the first client if none answers.
 */
export function createTrustOrder<Client>({ clients, check, log }: Options<Client>) {
  const faulty = new Set<Client>()
  const checks = new Map<Client, Promise<void>>()
  const describe = (client: Client) => ({ position: clients.indexOf(client) + 1 })

  function markFaulty(client: Client, reason: string): void {
    if (!faulty.has(client))
      log.warn('an execution client of the signer is faulty: the next one that works is trusted meanwhile', {
        ...describe(client),
        reason,
      })
    faulty.add(client)
  }

  async function isWorking(client: Client): Promise<boolean> {
    if (!faulty.has(client)) return true

    if (!checks.has(client)) {
      const checking = check(client)
        .catch(() => false)
        .then((works) => {
          checks.delete(client)
          if (works && faulty.delete(client))
            log.info('an execution client of the signer works again', describe(client))
        })
      checks.set(client, Promise.race([checking, pause(CHECK_WAIT_MS)]))
    }

    await checks.get(client)
    return !faulty.has(client)
  }

  return async <T>(read: (client: Client) => Promise<T>, judge: Judge<T>): Promise<T> => {
    const [first] = clients
    if (first === undefined)
      throw new ChainError('UNREACHABLE', 'the signer has no execution client: give it --rpc-url')
    if (clients.length === 1) return read(first)

    const errors = new Map<Client, unknown>()
    const ask = (client: Client) =>
      readWithRetries(() => read(client), judge).then(
        (result) => ({ result }),
        (error: unknown) => {
          if (judge.isAnswer(error)) throw error
          errors.set(client, error)
          markFaulty(client, getErrorMessage(error))
        },
      )

    for (const client of clients) {
      const answer = (await isWorking(client)) && (await ask(client))
      if (!answer) continue
      if (!judge.isStale?.(answer.result)) return answer.result
      markFaulty(client, 'its head is stale')
    }

    // The chain itself may have stalled.
    for (const client of clients) {
      const answer = !errors.has(client) && (await ask(client))
      if (answer) return answer.result
    }

    throw errors.get(first)
  }
}
