import { getErrorMessage } from '#common/errors.ts'
import type { Log } from '#common/log.ts'
import { OUTAGE_SLOTS, RETRY_DELAYS_MS } from '#common/order-of-trust.ts'
import { ChainError } from '#rpc/errors.ts'

/** How long readings wait for the new check of a faulty client. A client that hangs must not hold up each of them. */
const CHECK_WAIT_MS = 1_000
const MAINNET_SECONDS_PER_SLOT = 12

/** Returns how long a signer that holds a secret waits before it trusts a fallback. */
export const computeFallbackWaitMs = (secondsPerSlot = MAINNET_SECONDS_PER_SLOT): number =>
  OUTAGE_SLOTS * secondsPerSlot * 1_000

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms))

type Options<Client> = {
  /** The most trusted first. */
  readonly clients: readonly Client[]
  /** Resolves with whether a client that was faulty works again. */
  readonly check: (client: Client) => Promise<boolean>
  /** Returns how long a client must have been faulty before a later one is asked. */
  readonly getWaitMs: () => number
  readonly log: Log
}

/** Says how to judge what a client has answered. */
export type Judge<T> = {
  /** Whether an error is the client's answer, such as a revert. A less trusted client must not overrule an answer. */
  readonly isAnswer: (error: unknown) => boolean
  readonly isStale?: (result: T) => boolean
  /** Whether a false answer can neither reveal nor erase a secret, so that a later client is asked without the wait. */
  readonly isHarmless?: boolean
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
 * its shares by faking a draw, or erase them by faking the end of a term. So a later client is not even asked until all
 * earlier ones have been faulty for longer than a restart takes. A faulty client is checked again before each reading.
 * If all clients that may be asked are faulty, the first that answers is used, even if it is stale. The function throws
 * the error of the first client if none answers.
 */
export function createTrustOrder<Client>({ clients, check, getWaitMs, log }: Options<Client>) {
  /** When each faulty client was first seen to fail (`performance.now()`). */
  const faultySince = new Map<Client, number>()
  const checks = new Map<Client, Promise<void>>()
  const describe = (client: Client) => ({ position: clients.indexOf(client) + 1 })

  function markFaulty(client: Client, reason: string): void {
    if (faultySince.has(client)) return
    faultySince.set(client, performance.now())
    log.warn(
      'one of the signer’s execution clients is faulty: if this persists, the signer trusts the next working one',
      {
        ...describe(client),
        reason,
      },
    )
  }

  function markWorking(client: Client): void {
    log.info('one of the signer’s execution clients has recovered', describe(client))
    // Later clients are no longer checked, so their old faults must not count toward the wait in the next outage.
    for (const other of clients.slice(clients.indexOf(client))) faultySince.delete(other)
  }

  function isInOutage(client: Client): boolean {
    const since = faultySince.get(client)
    return since !== undefined && performance.now() - since >= getWaitMs()
  }

  async function isWorking(client: Client): Promise<boolean> {
    if (!faultySince.has(client)) return true

    if (!checks.has(client)) {
      const checking = check(client)
        .catch(() => false)
        .then((works) => {
          checks.delete(client)
          if (works) markWorking(client)
        })
      checks.set(client, Promise.race([checking, pause(CHECK_WAIT_MS)]))
    }

    await checks.get(client)
    return !faultySince.has(client)
  }

  return async <T>(read: (client: Client) => Promise<T>, judge: Judge<T>): Promise<T> => {
    const [first] = clients
    if (first === undefined) throw new ChainError('UNREACHABLE', 'the signer has no execution client: pass --rpc-url')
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
    const mayAsk = (client: Client) => judge.isHarmless || clients.slice(0, clients.indexOf(client)).every(isInOutage)

    for (const client of clients) {
      const answer = mayAsk(client) && (await isWorking(client)) && (await ask(client))
      if (!answer) continue
      if (!judge.isStale?.(answer.result)) return answer.result
      markFaulty(client, 'its head is stale')
    }

    // The chain itself may have stalled.
    for (const client of clients) {
      const answer = mayAsk(client) && !errors.has(client) && (await ask(client))
      if (answer) return answer.result
    }

    throw errors.get(first)
  }
}
