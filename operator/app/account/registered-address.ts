import { needsOperator } from '#client/rules/network-state.ts'
import type { Clock } from '#common/clock.ts'
import type { Epoch, ProducerId } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import { hasElapsed } from '#common/time.ts'
import type { Call, ChainFollower, TransactionOutcome } from '#contracts/ports.ts'
import { DEADLINE_URGENCY } from '#contracts/ports.ts'
import { createPeerAddress } from '#operator/adapters/p2p/identity.ts'
import { RemoteSignerError } from '#operator/adapters/remote-signer/calls.ts'
import { replaceAddress, withProtocolVersion } from '#operator/protocol/state/protocols.ts'
import { ChainError } from '#rpc/errors.ts'
import { AppError } from '../errors.ts'
import { assertReachable } from './reachability.ts'

/** Milliseconds until a registration is tried again. */
const RETRY_MS = 60_000

type Registration<P> = {
  readonly chainId: bigint
  readonly chain: ChainFollower
  /** The producers of this node. They all register the same endpoint and the same peer id. */
  readonly producers: readonly P[]
  /** The seed of the peer id. */
  readonly seed: Uint8Array
  /** A multiaddress without the peer id. If undefined, the first producer's registered endpoint is kept. */
  readonly address: string | undefined
  readonly epoch: Epoch
  /** Sends a call from a producer's own operator key. */
  readonly sendAs: (producer: P, call: Call, signal: AbortSignal) => Promise<TransactionOutcome>
  readonly log: Log
}

/**
 * Brings each producer's on-chain peer address up to date: its endpoint, its peer id, and the protocol version of this
 * release.
 * @throws ChainError, or AppError OUT_OF_REACH or REFUSED
 */
export async function updatePeerAddresses<P extends { readonly self: ProducerId }>(
  { chainId, chain, producers, seed, address, epoch, sendAs, log }: Registration<P>,
  signal: AbortSignal,
): Promise<void> {
  if (address !== undefined) assertReachable(address, chainId)

  const { head } = chain.view()
  const known = head.producers
  const endpoint = address ?? parseEndpoint(producers.flatMap(({ self }) => known.get(self)?.peerAddress ?? [])[0])

  for (const producer of producers) {
    const { self } = producer
    const registered = known.get(self)
    if (registered === undefined || !needsOperator(head, registered) || endpoint === undefined) continue

    const { operator, peerAddress } = registered
    const wanted = withProtocolVersion(
      replaceAddress(await createPeerAddress({ address: endpoint, seed, operator }), peerAddress),
      epoch,
    )
    if (peerAddress === wanted) continue

    // The call gets the gas limits of one with a deadline, because a member that nobody can reach misses its duties.
    const outcome = await sendAs(
      producer,
      { contract: 'producers', method: 'setPeerAddress', args: [self, wanted], urgency: DEADLINE_URGENCY },
      signal,
    )
    if (outcome.status === 'refused')
      throw new AppError('REFUSED', `the contract rejected the new address: ${outcome.error}`)
    log.info('address registered', { producer: self, address: wanted })
  }
}

/**
 * Calls `register` once, at the next change of the chain. It is not called at once, because the operator may have
 * started from an outdated stored state. It is retried while the execution client or the signer fails, because other
 * cluster members reject a new peer id until it is on chain.
 */
export function retryUntilRegistered(
  { chain, clock }: { readonly chain: Pick<ChainFollower, 'onChange'>; readonly clock: Pick<Clock, 'now'> },
  register: () => Promise<void>,
  onFailure: (error: unknown) => void,
): void {
  let failedAt = Number.NEGATIVE_INFINITY
  let isDue = true
  chain.onChange(() => {
    if (!isDue || !hasElapsed(failedAt, clock.now(), RETRY_MS)) return
    isDue = false
    register().catch((error: unknown) => {
      isDue = error instanceof ChainError || error instanceof RemoteSignerError
      failedAt = clock.now()
      onFailure(error)
    })
  })
}

/** Returns the endpoint part of a registered peer address. Undefined if the address has no peer id. */
function parseEndpoint(registered = ''): string | undefined {
  const [endpoint = '', ...rest] = registered.split('/p2p/')
  return rest.length === 0 ? undefined : endpoint
}
