import type { Multiaddr } from '@multiformats/multiaddr'
import { reasonOf } from '../../../client/errors.ts'
import type { Address, ProducerId } from '../../../client/ids.ts'
import type { Log } from '../../../ethereum/core/ports/log.ts'
import { type PeerAddress, parsePeerAddress, placeOf } from './identity.ts'

/** A registered producer, its operator, and the address that it registered. */
export type RegisteredPeer = { readonly producer: ProducerId; readonly operator: Address; readonly address: string }

/** Another node, and the producers that it serves. */
export type PeerNode = {
  readonly peerId: string
  /** The producers that have registered this peer id, in the order of their numbers. */
  readonly producers: readonly ProducerId[]
  /** Where they say that the node is. It is one place, except while the node moves. */
  readonly places: readonly Multiaddr[]
}

/** Places of one node that are dialed. */
const MOST_PLACES = 4

type Owner = {
  /** The producers that this node serves. */
  readonly selves: readonly ProducerId[]
  /** The peer id of this node. */
  readonly peerId: string
  readonly log: Log
}

/**
 * Reads the addresses that producers have registered. Remembers them, because only few change at a
 * time.
 */
export class AddressBook {
  readonly #owner: Owner
  /** The addresses, by operator and registered text. */
  #read: ReadonlyMap<string, PeerAddress> = new Map()
  #refused: ReadonlyMap<ProducerId, string> = new Map()

  constructor(owner: Owner) {
    this.#owner = owner
  }

  /**
   * Returns the other nodes by peer id. Unusable addresses are left out. Each address proves that
   * the node's key has agreed to serve this producer.
   */
  update(registered: readonly RegisteredPeer[]): ReadonlyMap<string, PeerNode> {
    const { selves, peerId: own, log } = this.#owner
    const read = new Map<string, PeerAddress>()
    const refused = new Map<ProducerId, string>()
    const nodes = new Map<string, PeerNode>()
    for (const { producer, operator, address: text } of registered.toSorted((a, b) => a.producer - b.producer)) {
      if (selves.includes(producer)) continue
      try {
        const found = this.#read.get(operator + text) ?? parsePeerAddress(text, operator)
        read.set(operator + text, found)
        if (found.peerId === own) throw new Error('its peer id is that of this node, which does not serve it')
        nodes.set(found.peerId, withProducer(nodes.get(found.peerId), producer, found))
      } catch (error) {
        const reason = reasonOf(error)
        refused.set(producer, reason)
        if (this.#refused.get(producer) !== reason) log.warn('peer address not usable', { producer, reason })
      }
    }
    this.#read = read
    this.#refused = refused
    return nodes
  }
}

/** Returns the usable addresses that the producers of this node have registered, each once. */
export function ownPlacesOf(selves: readonly ProducerId[], registered: readonly RegisteredPeer[]): readonly PeerAddress[] {
  const mine = registered.filter(({ producer }) => selves.includes(producer))
  const places = mine.flatMap(({ operator, address }) => placeOf({ operator, peerAddress: address }))
  return [...new Map(places.map((place) => [place.address.toString(), place])).values()]
}

function withProducer(node: PeerNode | undefined, producer: ProducerId, { peerId, address }: PeerAddress): PeerNode {
  const { producers, places } = node ?? { producers: [], places: [] }
  const isKnown = places.length >= MOST_PLACES || places.some((place) => place.equals(address))
  return { peerId, producers: [...producers, producer], places: isKnown ? places : [...places, address] }
}
