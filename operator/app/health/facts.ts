import type { ClusterSummary } from '#client/operator/status.ts'
import type { Producer } from '#client/rules/network-state.ts'
import type { ProducerId } from '#common/ids.ts'
import type { TaskState } from '#common/tasks.ts'
import type { ChainView, GasStatus } from '#contracts/ports.ts'
import type { EndpointHealth } from '#ethereum/ports/health.ts'
import type { UnknownFork } from '#ethereum/spec/forks.ts'
import { getSlotDurationMs, type SlotSchedule } from '#ethereum/spec/slots.ts'
import type { BackupStatus } from '#operator/adapters/remote-signer/calls.ts'
import type { DutyRecord } from '#operator/duties/tracker.ts'
import type { DialBackCount } from '#operator/ports/peers.ts'
import type { BondLosses } from '../account/bond-losses.ts'
import type { OutdatedNode } from '../forks/outdated-nodes.ts'
import type { Attesting } from '../status/attesting.ts'
import type { Incidents } from '../status/incidents.ts'
import type { NetworkCondition } from '../status/network-condition.ts'
import type { PoolStatus } from '../status.ts'
import type { Fault } from './checks.ts'

/** A beacon node or an execution client, with the checks that it fails. */
export type NodeFacts = EndpointHealth & { readonly faults: readonly Fault[] }

export type PoolFacts = {
  readonly seats: readonly PoolStatus[]
  readonly clusters: readonly ClusterSummary[]
  /** The latest proposals and payloads of all seats. */
  readonly blocks: readonly DutyRecord[]
}

/** What an operator knows about itself at one moment. A part is undefined until the start has got that far. */
export type Facts = {
  /** Unix milliseconds. */
  readonly now: number
  /** How long the operator's services have been running. 0 while it starts or stands by. */
  readonly runningMs: number
  readonly ownProducerIds: readonly ProducerId[] | undefined
  readonly spec: SlotSchedule | undefined
  readonly view: ChainView | undefined
  readonly condition: NetworkCondition | undefined
  readonly bondLosses: ReadonlyMap<ProducerId, BondLosses | undefined> | undefined
  readonly incidents: Incidents | undefined
  readonly gasLimits: GasStatus | undefined
  /** The parameter `checkInValidity`. */
  readonly checkInValidityMs: number | undefined
  /** What the process waits for. Undefined once it runs or stands by. */
  readonly starting: string | undefined
  readonly diskFailure: unknown
  /** Why producers of the data directory are left out. */
  readonly lost: readonly string[]
  readonly nodes: Readonly<Record<'beacon' | 'execution', readonly NodeFacts[]>>
  /** The newest head, and the least delay with which the last heads have arrived. */
  readonly head: { readonly slot: number; readonly delayMs: number } | undefined
  readonly lastBlockAgoMs: number
  /** The signer's low watermark: the last target epoch that it treats as signed. */
  readonly assumedSignedEpoch: number | undefined
  readonly peerId: string | undefined
  /** Set while no other operator can reach this one. */
  readonly isolation: { readonly ms: number; readonly needsRelay: boolean; readonly hasIpv4: boolean } | undefined
  /** The members that are not connected, and to which a relay has recently refused a circuit. */
  readonly refusedMembers: readonly ProducerId[] | undefined
  /** How many peers could dial the registered port. Null before the first try, and undefined without a port. */
  readonly reached: DialBackCount | null | undefined
  readonly producers: readonly (Attesting & { readonly self: ProducerId; readonly hasHighPenalties: boolean })[]
  /** The tasks of the operator and of its signer. */
  readonly tasks: readonly TaskState[]
  readonly backups: BackupStatus | undefined
  readonly gas: { readonly account: string; readonly balance: bigint } | undefined
  readonly unknownFork: UnknownFork | undefined
  /** According to the first beacon node. */
  readonly hasIzarBegun: boolean | undefined
  readonly outdatedNodes: readonly OutdatedNode[] | undefined
  readonly pools: PoolFacts
}

export const getEpochMs = (spec: SlotSchedule, now: number): number => spec.slotsPerEpoch * getSlotDurationMs(spec, now)

export const isUsable = ({ state }: EndpointHealth): boolean => state === 'up' || state === 'behind'

export type Producers = Pick<Facts, 'view' | 'ownProducerIds'>

/** Returns the producers with a bond that the operator follows, but does not serve. */
export const listOthers = ({ view, ownProducerIds = [] }: Producers): readonly Producer[] =>
  [...(view?.head.producers.values() ?? [])].filter(
    ({ id, isBondWithdrawn }) => !isBondWithdrawn && !ownProducerIds.includes(id),
  )
