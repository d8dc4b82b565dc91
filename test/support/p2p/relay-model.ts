// Counts the circuits of a whole network, which is far too large to run. It uses the operator's limits and its rule for
// admitting a circuit, and imitates how nodes choose witnesses and relays. Everyone is honest and online, and no rate
// limit applies.

import { computeThreshold } from '#client/rules/cluster.ts'
import mainnet from '#deploy/parameters/mainnet.json' with { type: 'json' }
import { CIRCUITS_PER_MEMBER } from '#operator/adapters/p2p/dial-scheduler.ts'
import { MAX_INBOUND_PEERS } from '#operator/adapters/p2p/limits.ts'
import { hasRoomForCircuit } from '#operator/adapters/p2p/patches/relay.ts'
import { MAX_CONNECTIONS, SPARE_RELAYS, WITNESSES } from '#operator/adapters/p2p/peer-set.ts'
import { Random } from '../simulation/random.ts'

const SIZE = mainnet.numbers.clusterSize
/** A full network has one pool of 480 ETH for five bonds of 4 ETH. */
const PRODUCERS_PER_POOL = 5

export type RelayScenario = {
  readonly pools: number
  readonly producersPerOperator: number
  /** The share of operators with an open port. */
  readonly openShare: number
  readonly seed: number
}

export type RelayOutcome = {
  /** The share of clusters that lack a quorum of members who each reach a quorum. */
  readonly withoutQuorum: number
  /** The same, counting only clusters that have no member with an open port. */
  readonly withoutQuorumOrPort: number
  /** The circuits of the busiest relay. */
  readonly maxCircuits: number
}

type Node = {
  readonly id: number
  readonly isOpen: boolean
  readonly members: Set<Node>
  /** The inbound peers that have ever dialed it, each with its rank. */
  readonly ranks: Map<Node, number>
  /** It admits the inbound peers below this rank. */
  rankLimit: number
  circuits: number
  /** How many of its circuits end at each peer. */
  readonly ends: Map<Node, number>
}
type Cluster = { readonly seats: readonly Node[]; readonly closed: readonly Node[]; readonly drawn: readonly Node[] }
/** A node that wants `count` connections, and dials the `drawn` nodes in order until it has them. */
type Search = { readonly node: Node; readonly drawn: readonly Node[]; readonly count: number }

const admits = (relay: Node, peer: Node): boolean =>
  relay.members.has(peer) || (relay.ranks.get(peer) ?? Infinity) < relay.rankLimit

function drawDistinct(random: Random, count: number, outOf: number): readonly number[] {
  const drawn = new Set<number>()
  while (drawn.size < Math.min(count, outOf)) drawn.add(random.int(0, outOf - 1))
  return [...drawn]
}

/** Lets all nodes dial until nobody is displaced any more. A node that is turned away dials its next candidate. */
function connect(random: Random, relays: readonly Node[], searches: readonly Search[]): void {
  for (let hasDialed = true; hasDialed; ) {
    hasDialed = false

    for (const { node, drawn, count } of searches) {
      let connected = 0

      for (const relay of drawn) {
        if (connected === count) break

        if (!relay.members.has(node) && !relay.ranks.has(node)) {
          relay.ranks.set(node, random.next())
          hasDialed = true
        }

        if (admits(relay, node)) connected++
      }
    }

    for (const relay of relays) {
      const room = Math.max(0, Math.min(MAX_INBOUND_PEERS, MAX_CONNECTIONS - relay.members.size - WITNESSES.wanted))
      relay.rankLimit = Float64Array.from(relay.ranks.values()).sort()[room] ?? 1
    }
  }
}

function tryOpenCircuit(relay: Node, from: Node, to: Node): boolean {
  const load = { circuits: relay.circuits, from: relay.ends.get(from) ?? 0, to: relay.ends.get(to) ?? 0 }
  const getRole = (peer: Node) => ({ isMember: relay.members.has(peer) })
  if (!admits(relay, from) || !admits(relay, to) || !hasRoomForCircuit(load, getRole(from), getRole(to))) return false

  relay.circuits++
  relay.ends.set(from, load.from + 1).set(to, load.to + 1)
  return true
}

export function modelRelays({ pools, producersPerOperator, openShare, seed }: RelayScenario): RelayOutcome {
  const random = new Random(seed)
  const producers = pools * PRODUCERS_PER_POOL
  const operators = Math.ceil(producers / producersPerOperator)
  const nodes = Array.from({ length: operators }, (_, id): Node => {
    const isOpen = id < Math.round(operators * openShare)
    return { id, isOpen, members: new Set(), ranks: new Map(), rankLimit: 1, circuits: 0, ends: new Map() }
  })
  const relays = nodes.filter(({ isOpen }) => isOpen)
  const drawRelays = (count: number) => drawDistinct(random, count, relays.length).flatMap((at) => relays[at] ?? [])

  const clusters = Array.from({ length: pools }, (): Cluster => {
    const seats = drawDistinct(random, SIZE, producers).flatMap((producer) => nodes[producer % operators] ?? [])
    const closed = [...new Set(seats)].filter(({ isOpen }) => !isOpen)
    return { seats, closed, drawn: drawRelays(SPARE_RELAYS.drawn) }
  })
  for (const { seats } of clusters) for (const a of seats) for (const b of seats) if (a !== b) a.members.add(b)

  const countSpares = ({ closed }: Cluster): number =>
    Math.max(SPARE_RELAYS.atLeast, Math.ceil((closed.length - 1) / SPARE_RELAYS.membersEach)) +
    (closed.length === SIZE ? SPARE_RELAYS.more : 0)
  connect(random, relays, [
    ...nodes.map((node) => ({
      node,
      drawn: drawRelays(WITNESSES.drawn).filter((relay) => relay !== node),
      count: WITNESSES.wanted,
    })),
    ...clusters.flatMap((cluster) =>
      cluster.closed.map((node) => ({ node, drawn: cluster.drawn, count: countSpares(cluster) })),
    ),
  ])

  // Clusters connect one after the other, as they are drawn.
  const circuits = new Map<number, number>()
  const getKey = (a: Node, b: Node): number => Math.min(a.id, b.id) * operators + Math.max(a.id, b.id)

  for (const cluster of clusters) {
    const { seats, closed, drawn } = cluster
    const pairs = closed.flatMap((a, at) => closed.slice(at + 1).map((b) => [a, b] as const))

    for (const [from, to] of random.shuffle(pairs)) {
      if (circuits.get(getKey(from, to))) continue

      const spares = drawn.filter((relay) => admits(relay, from)).slice(0, countSpares(cluster))
      let opened = 0
      for (const relay of random.shuffle([...new Set([...seats.filter(({ isOpen }) => isOpen), ...spares])]))
        if (opened < CIRCUITS_PER_MEMBER && tryOpenCircuit(relay, from, to)) opened++
      circuits.set(getKey(from, to), opened)
    }
  }

  const quorum = computeThreshold(SIZE)
  const reaches = (a: Node, b: Node): boolean => a === b || a.isOpen || b.isOpen || Boolean(circuits.get(getKey(a, b)))
  const stopped = clusters.filter(
    ({ seats }) => seats.filter((a) => seats.filter((b) => reaches(a, b)).length >= quorum).length < quorum,
  )
  return {
    withoutQuorum: stopped.length / pools,
    withoutQuorumOrPort: stopped.filter(({ seats }) => !seats.some(({ isOpen }) => isOpen)).length / pools,
    maxCircuits: Math.max(0, ...relays.map((relay) => relay.circuits)),
  }
}
