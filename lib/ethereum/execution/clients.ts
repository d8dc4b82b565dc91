import { setTimeout as sleep } from 'node:timers/promises'
import type { Log } from '#common/log.ts'
import { keepAfterReceipts } from '#rpc/after-receipt.ts'
import { ChainError } from '#rpc/errors.ts'
import { isRevert } from '#rpc/revert.ts'
import { logFailure } from '../background.ts'
import { isUnavailable, sendToAll, withFailover } from '../endpoints/failover.ts'
import { createHealthReport, type Lag, updateLag, withLag } from '../endpoints/health.ts'
import type { EndpointHealth } from '../ports/health.ts'
import type { BlockRef } from './blocks.ts'
import type { GetFinalizedPayload } from './finality.ts'
import { type ChainIdentity, ChainRpc, type Rpc, readBlock } from './rpc.ts'

/**
 * If a client has not responded after this time, the next one gets the request too. It can be long, because no duty
 * waits for these requests.
 */
const HEDGE_DELAY_MS = 4_000
/** How long startup waits for each client's head. A slower client is checked on its first request. */
const FIRST_POLL_TIMEOUT_MS = 3_000
/** Blocks by which a client may be behind. */
const MAX_LAG_BLOCKS = 1

export type ClientsOptions = {
  /** The URLs in the order of preference. */
  readonly urls: readonly string[]
  /** The same URLs, in the order in which they are asked which chain this is. A client of another chain is not used. */
  readonly bestFirst?: readonly string[] | undefined
  /** The chain, if it is known from an earlier run. Then no client needs to answer. */
  readonly known?: ChainIdentity | undefined
  readonly log: Log
}

type ClientStatus = {
  readonly client: ChainRpc
  head: number
  /** The last finalized block that was looked up, and whether the client's chain has it. */
  final: { readonly hash: string; readonly isCanonical: boolean } | undefined
  behind: Lag | undefined
}

/**
 * Combines one or more execution clients into one. Reads go to the first healthy client, with failover. Transactions go
 * to all.
 */
export class ExecutionClients implements Rpc {
  readonly identity: ChainIdentity
  readonly #statuses: readonly ClientStatus[]
  readonly #log: Log

  private constructor(
    clients: readonly ChainRpc[],
    { identity, log }: { readonly identity: ChainIdentity; readonly log: Log },
  ) {
    this.identity = identity
    this.#log = log
    this.#statuses = clients.map((client) => ({ client, head: -1, final: undefined, behind: undefined }))
  }

  /**
   * Connects to all clients.
   * @throws ChainError if none answers and the chain is not known.
   */
  static async connect(
    { urls, bestFirst = urls, known, log }: ClientsOptions,
    signal: AbortSignal,
  ): Promise<ExecutionClients> {
    const first = await connectFirst({ urls: bestFirst, known }, signal)
    const identity = first?.client.identity ?? (known as ChainIdentity)
    if (first === undefined)
      log.warn('no execution client is reachable: continuing with the contracts and pools stored by an earlier run')

    const clients = urls.map((url) => (url === first?.url ? first.client : ChainRpc.create({ url, identity })))
    const connected = new ExecutionClients(clients, { identity, log })
    // The first requests must not go to a preferred client that is still syncing.
    if (first !== undefined && urls.length > 1)
      await Promise.race([
        connected.#compare(undefined, signal),
        sleep(FIRST_POLL_TIMEOUT_MS, undefined, { ref: false }),
      ])
    connected.#updateLags()
    return connected
  }

  readonly request: Rpc['request'] = keepAfterReceipts((...request) => this.#requestFromBest(...request))

  async #requestFromBest(method: string, params: readonly unknown[], signal?: AbortSignal): Promise<unknown> {
    const request = (client: ChainRpc): Promise<unknown> => client.request(method, params, signal)
    const servers = this.#getOrder()
    if (method === 'eth_sendRawTransaction') return this.#send(servers, request)
    // A call that reverts would revert on every client, so there is no failover for it.
    return withFailover({ servers, request, hedgeAfterMs: HEDGE_DELAY_MS, isFinal: isRevert })
  }

  /**
   * Broadcasts a transaction.
   * @throws The error of a client if all fail. A connection error is preferred to a rejection, because that client may
   *   have accepted the transaction.
   */
  #send(servers: readonly ChainRpc[], request: (client: ChainRpc) => Promise<unknown>): Promise<unknown> {
    const up = servers.filter(({ health }) => health.current.state === 'up')
    return sendToAll(up.length > 0 ? up : servers, request, (errors) => errors.find(isUnavailable) ?? errors[0])
  }

  getBlock(id: number | string, signal?: AbortSignal): Promise<BlockRef | undefined> {
    return readBlock(this, id, signal)
  }

  /** Returns the state of each client, in the order of preference. */
  health(): readonly EndpointHealth[] {
    return this.#statuses.map(({ client, behind }) => withLag(client.health.current, behind))
  }

  /**
   * Compares several clients at regular times, until the signal aborts: their heads, and whether they have the block that
   * the beacon chain has finalized.
   */
  watch(intervalMs: number, signal: AbortSignal, finalPayload?: GetFinalizedPayload): void {
    if (this.#statuses.length === 1) return

    const report = createHealthReport('an execution client', this.#log)

    const poll = async (): Promise<void> => {
      while (!signal.aborted) {
        await this.#compare(await finalPayload?.(signal).catch(() => undefined), signal)
        if (!signal.aborted) report(this.health())
        await sleep(intervalMs, undefined, { signal, ref: false }).catch(() => undefined)
      }
    }

    poll().catch(logFailure(this.#log, 'comparing the execution clients', signal))
  }

  #getOrder(): readonly ChainRpc[] {
    const rank = ({ client, behind }: ClientStatus): number =>
      client.health.current.state !== 'up' ? 2 : behind === undefined ? 0 : 1
    return this.#statuses.toSorted((a, b) => rank(a) - rank(b)).map(({ client }) => client)
  }

  async #compare(finalHash: string | undefined, signal: AbortSignal): Promise<void> {
    const poll = async (status: ClientStatus): Promise<void> => {
      const { client, final } = status
      status.head = (await client.getBlock('latest', signal))?.number ?? status.head
      if (finalHash === undefined || (final?.hash === finalHash && final.isCanonical)) return

      // A client also finds blocks of other branches by their hash.
      const block = await client.getBlock(finalHash, signal)
      const canonical = block && (await client.getBlock(block.number, signal))
      status.final = { hash: finalHash, isCanonical: canonical?.hash === finalHash }
    }

    // The health of a client that fails says why.
    await Promise.allSettled(this.#statuses.map(poll))
    this.#updateLags()
  }

  #updateLags(): void {
    const up = this.#statuses.filter(({ client }) => client.health.current.state === 'up')
    // If no client has the finalized block, the beacon node may be the one that is wrong.
    const isAstray = ({ final }: ClientStatus): boolean =>
      final?.isCanonical === false && up.some((other) => other.final?.isCanonical)
    const newest = Math.max(...up.map((status) => (isAstray(status) ? -1 : status.head)))

    for (const status of this.#statuses) {
      const blocks = newest - status.head
      const lag = blocks > MAX_LAG_BLOCKS ? `its head is ${blocks} blocks behind another client’s` : undefined
      const fork = isAstray(status) ? 'its chain lacks the finalized block, which another client has' : undefined
      status.behind = updateLag(lag ?? fork, status.behind)
    }
  }
}

type First = { readonly url: string; readonly client: ChainRpc }

/**
 * Returns the first client that answers. Undefined if none does, and the chain is known.
 * @throws ChainError
 */
async function connectFirst(
  { urls, known }: Omit<ClientsOptions, 'log'>,
  signal: AbortSignal,
): Promise<First | undefined> {
  const connectSignal = known === undefined ? signal : AbortSignal.any([signal, AbortSignal.timeout(HEDGE_DELAY_MS)])
  const request = async (url: string): Promise<First> => ({
    url,
    client: await ChainRpc.connect({ url }, connectSignal),
  })

  try {
    return await withFailover({ servers: urls, request, hedgeAfterMs: HEDGE_DELAY_MS / 2 })
  } catch (error) {
    signal.throwIfAborted()
    if (known === undefined || (error instanceof ChainError && error.code === 'WRONG_ENDPOINT')) throw error
    return undefined
  }
}
