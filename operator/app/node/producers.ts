import type { Address, ProducerId } from '../../../client/ids.ts'
import type { Store } from '../../../ethereum/core/ports/store.ts'
import { isAround, type NetworkState } from '../../../upkeep/core/network.ts'
import type { RegisteredPeer } from '../../adapters/p2p/address-book.ts'
import type { ProducerKeys } from '../../core/ports/keys.ts'
import { addressIn } from '../../protocol/state/protocols.ts'
import { AppError } from '../errors.ts'

/** The keys of a producer that this process is to serve, and what it has noted. */
export type OwnKeys = { readonly operator: Address; readonly signer: ProducerKeys; readonly store: Store }
/** A producer that this process serves. */
export type OwnProducer = OwnKeys & { readonly self: ProducerId }

/** Returns the producers that are registered. */
export function findRegistered<K extends Pick<OwnKeys, 'operator'>>(keys: readonly K[], { producers }: NetworkState) {
  const idOf = new Map([...producers.values()].map(({ id, operator }) => [operator, id]))
  return keys.flatMap((own) => {
    const self = idOf.get(own.operator)
    return self === undefined ? [] : [{ ...own, self }]
  })
}

/** Returns the producers that are registered. Throws `AppError` NOT_REGISTERED if none is. */
export function registeredOf<K extends Pick<OwnKeys, 'operator'>>(keys: readonly K[], state: NetworkState) {
  const registered = findRegistered(keys, state)
  if (registered.length > 0) return registered
  const operator = keys[0]?.operator
  const message = `operator ${operator} is not registered with this deployment: register it with "openpools register" first`
  throw new AppError('NOT_REGISTERED', message, { operator })
}

/** Returns all producers to talk to. */
export function peersOf(state: NetworkState): readonly RegisteredPeer[] {
  return [...state.producers.values()]
    .filter((producer) => isAround(state, producer))
    .map(({ id, operator, peerAddress }) => ({ producer: id, operator, address: addressIn(peerAddress) }))
}
