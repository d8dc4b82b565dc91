// Tells the other members this operator's newest fork, and collects theirs (docs/decisions/0107-fork-announcements.md).

import { listProducerPools, type NetworkState } from '#client/rules/network-state.ts'
import type { Clock } from '#common/clock.ts'
import type { Milliseconds, ProducerId } from '#common/ids.ts'
import { listVersionedForks } from '#ethereum/spec/forks.ts'
import { getSlotDurationMs, type SlotSchedule } from '#ethereum/spec/slots.ts'
import type { PeerStatus } from '#operator/adapters/p2p/peer.ts'
import type { Peers } from '#operator/ports/peers.ts'
import {
  decodeForkAnnouncement,
  encodeForkAnnouncement,
  type ForkAnnouncement,
} from '#operator/protocol/messages/fork.ts'
import { type Cluster, findAnnouncedFork } from './announced-forks.ts'
import type { OutdatedNode } from './outdated-nodes.ts'
import type { NamedSchedule } from './schedules.ts'

/** An unchanged announcement is repeated after this many epochs, in case it was lost. That is 6.8 hours on mainnet. */
export const REPEAT_EPOCHS = 64
/** An announcement no longer counts after this many epochs. It outlasts one lost repetition. */
export const EXPIRY_EPOCHS = 3 * REPEAT_EPOCHS
/** New connections and changes of the schedule are looked for this often. */
const CHECK_SLOTS = 8

type Sources = {
  readonly clock: Clock
  readonly spec: SlotSchedule
  readonly ownProducerIds: readonly ProducerId[]
  readonly network: {
    status(): readonly Pick<PeerStatus, 'peerId' | 'producers' | 'connected' | 'connectedMs'>[]
    forProducer(self: ProducerId): Pick<Peers, 'send' | 'onMessage'>
  }
  readonly getState: () => NetworkState
  readonly forks: { getFirstSchedule(): NamedSchedule | undefined; listSchedules(): readonly NamedSchedule[] }
}

/** Exchanges announcements until the signal aborts. Returns a getter for the warning that follows from them. */
export function exchangeForks(sources: Sources, signal: AbortSignal): () => OutdatedNode | undefined {
  const { clock, spec, ownProducerIds, network, forks } = sources
  const received = new Map<ProducerId, ForkAnnouncement & { readonly at: number }>()
  /** What each own producer has last sent to each node. */
  let sent = new Map<string, ForkAnnouncement & { readonly at: number }>()
  let clusters: readonly Cluster[] = []
  let cancel = (): void => {}

  const receive = (from: ProducerId, bytes: Uint8Array): void => {
    const fork = decodeForkAnnouncement(bytes)
    if (fork !== undefined) received.set(from, { ...fork, at: clock.now() })
  }

  const announce = (fork: ForkAnnouncement, repeatMs: number): void => {
    const now = clock.now()
    const connected = network.status().filter((peer) => peer.connected)
    const peers = new Map(connected.flatMap((peer) => peer.producers.map((id) => [id, peer] as const)))
    const before = sent
    sent = new Map()

    for (const { members } of clusters) {
      for (const self of members.filter((id) => ownProducerIds.includes(id))) {
        for (const member of members) {
          const peer = peers.get(member)
          const key = `${self}/${peer?.peerId}`
          if (peer === undefined || sent.has(key)) continue

          const last = before.get(key)
          const isSame = last?.version === fork.version && last.epoch === fork.epoch
          // A peer that has connected since may have restarted, and forgotten it.
          const isKnown = isSame && now >= last.at && now - last.at < Math.min(repeatMs, peer.connectedMs)
          if (!isKnown) network.forProducer(self).send(member, 'fork', encodeForkAnnouncement(fork))
          sent.set(key, isKnown ? last : { ...fork, at: now })
        }
      }
    }
  }

  const check = (): void => {
    const slotMs = getSlotDurationMs(spec, clock.now())
    const epochMs = spec.slotsPerEpoch * slotMs
    cancel = clock.at((clock.now() + CHECK_SLOTS * slotMs) as Milliseconds, check)
    clusters = listClusters(sources.getState(), ownProducerIds)
    for (const [from, { at }] of received) if (clock.now() - at > EXPIRY_EPOCHS * epochMs) received.delete(from)

    // A fallback may be shared by many members, and must not be able to alarm them all.
    const { version, epoch } = listVersionedForks(forks.getFirstSchedule()?.forks ?? {}).at(-1) ?? {}
    if (version !== undefined && epoch !== undefined) announce({ version, epoch }, REPEAT_EPOCHS * epochMs)
  }

  const stops = ownProducerIds.map((self) => network.forProducer(self).onMessage('fork', receive))
  check()
  signal.addEventListener('abort', () => [cancel, ...stops].forEach((stop) => void stop()), { once: true })

  return () => findAnnouncedFork({ clusters, announcements: received, schedules: forks.listSchedules(), spec })
}

/** Returns the current and the next clusters in which these producers have a seat. */
function listClusters(state: NetworkState, ownProducerIds: readonly ProducerId[]): readonly Cluster[] {
  const pools = new Set(ownProducerIds.flatMap((self) => listProducerPools(state, self)))
  return [...pools]
    .flatMap(({ id, members, ceremony }) =>
      [members, ceremony?.members ?? []].map((all) => ({ poolId: id, members: all })),
    )
    .filter(({ members }) => members.some((id) => ownProducerIds.includes(id)))
}
