// The findings about this machine, its nodes and its signer.

import { KEEP_RUNNING_ADVICE } from '#client/operator/answers.ts'
import { needsOperator, type Producer } from '#client/rules/network-state.ts'
import { getErrorMessage } from '#common/errors.ts'
import { formatTime } from '#common/text.ts'
import { getEpochAt, getEpochStartTime, getSlotDurationMs } from '#ethereum/spec/slots.ts'
import { hasPeerId } from '#operator/adapters/p2p/identity.ts'
import { describeOutdatedNode } from '../../forks/outdated-nodes.ts'
import { MAX_SILENT_EPOCHS } from '../../status/attesting.ts'
import { describeLateFinality } from '../../status/stalls.ts'
import { compareHeadWithClock, type Fault, getMaxHeadAgeSlots } from '../checks.ts'
import { type Facts, isUsable, listOthers, type NodeFacts, type Producers } from '../facts.ts'
import { type Case, CHECK_INS, LEASE, NOTHING, READINESS, type Row } from './row.ts'

const DISK_FULL_CODES: ReadonlySet<unknown> = new Set(['ENOSPC', 'EDQUOT'])
const NODE_LABELS = { beacon: 'the beacon node', execution: 'the execution client' } as const
const KINDS = ['beacon', 'execution'] as const

export const MACHINE_ROWS = {
  STARTING: {
    title: 'the operator is starting',
    blame: 'machine',
    subject: 'operator',
    stops: CHECK_INS,
    meaning: 'The operator is still starting.',
    advice: 'wait, or fix what it is waiting for',
    find: ({ starting }) => starting !== undefined && `the operator is ${starting}`,
  },
  DISK_FULL: {
    title: 'the disk is full',
    blame: 'machine',
    subject: 'disk',
    stops: LEASE,
    meaning: 'The data directory’s disk is full.',
    advice: 'free up disk space. The operator signs nothing that it cannot record, and resumes automatically',
    find: ({ diskFailure }) => isDiskFull(diskFailure) && 'the data directory has no space left',
  },
  DISK: {
    title: 'the data directory is not writable',
    blame: 'machine',
    subject: 'disk',
    stops: LEASE,
    meaning: 'The data directory is not writable.',
    advice: 'repair the disk, or remount it read-write',
    find: ({ diskFailure: error }) => error !== undefined && !isDiskFull(error) && getErrorMessage(error),
  },
  RECORDS_LOST: {
    title: 'slashing protection records are lost',
    blame: 'machine',
    subject: 'operator',
    stops: READINESS,
    meaning: 'One of several producers is disabled because its slashing protection records are lost.',
    advice:
      'stop the operator and run "openpools restore". If the keys come from "init --recover", pass your backup as --from. Until then, your other producers keep running',
    find: ({ lost }) => lost,
  },
  NOT_SERVED: {
    title: 'a producer is not running',
    blame: 'machine',
    subject: 'operator',
    stops: READINESS,
    meaning: 'A producer was registered for this operator after the operator started.',
    advice: 'restart the operator',
    find: (facts) =>
      facts.lost.length === 0 &&
      listUnserved(facts).map(({ id }) => `producer ${id} is registered for this node, but is not running on it`),
  },
  NOT_REGISTERED: {
    title: 'a different peer id is registered',
    blame: 'machine',
    subject: 'operator',
    stops: CHECK_INS,
    meaning: 'A producer is registered with a different peer id. The operator registers its own when it starts.',
    advice: 'if this persists, check the operator’s gas balance and restart it',
    find: (facts) =>
      listServed(facts)
        .filter(({ peerAddress }) => facts.peerId !== undefined && !peerAddress.includes(facts.peerId))
        .map(({ id }) => `producer ${id} is registered with a different peer id, so no member accepts this operator`),
  },
  PRODUCER_LEFT: {
    title: 'the producer has left',
    blame: 'machine',
    subject: 'operator',
    stops: CHECK_INS,
    meaning: 'Its own producers no longer need this operator, but others may still use it as a relay.',
    advice: `others may need this operator as a relay. ${KEEP_RUNNING_ADVICE}. Then stop it, and run "openpools collect --to ADDRESS --include-eth" to claim the last pay and empty its key. See "Leave" in docs/producers.md`,
    find: (facts) =>
      facts.ownProducerIds?.every((id) => facts.view?.head.producers.has(id)) &&
      listServed(facts).length === 0 &&
      listUnserved(facts).length === 0 &&
      facts.lost.length === 0 &&
      'the producer has withdrawn its bond and has no seat',
  },
  BEACON_NODE: {
    title: 'the beacon node is down',
    blame: 'machine',
    subject: 'beacon node',
    stops: LEASE,
    meaning: 'No beacon node is reachable on this chain.',
    advice: 'start the beacon node, or check --beacon-url',
    find: (facts) => findNodeFaults(facts, 'beacon').down,
  },
  EXECUTION_CLIENT: {
    title: 'the execution client is down',
    blame: 'machine',
    subject: 'execution client',
    stops: LEASE,
    meaning: 'No execution client is reachable on this chain.',
    advice: 'start the execution client, or check --rpc-url',
    find: (facts) => findNodeFaults(facts, 'execution').down,
  },
  NOT_SYNCED: {
    title: 'a node is not synced',
    blame: 'machine',
    subject: 'nodes',
    stops: LEASE,
    meaning:
      'All beacon nodes or all execution clients are behind the head of the chain, or this machine’s clock is wrong.',
    advice: 'wait for the node to sync',
    find: (facts) => KINDS.flatMap((kind) => findNodeFaults(facts, kind).unsynced).concat(findLateHead(facts)),
  },
  NO_NEW_BLOCK: {
    title: 'no new blocks are arriving',
    blame: 'machine',
    subject: 'execution client',
    stops: LEASE,
    meaning: 'The operator has not seen a new block for an epoch.',
    advice: 'check that the execution client is synced, and read the operator’s log',
    find: ({ spec, view, now, lastBlockAgoMs }) =>
      spec !== undefined &&
      view !== undefined &&
      lastBlockAgoMs > getMaxHeadAgeSlots(spec) * getSlotDurationMs(spec, now) &&
      'the execution client reports no new blocks',
  },
  NODE_CHECK: {
    title: 'a node lacks a required API',
    blame: 'machine',
    subject: 'nodes',
    stops: CHECK_INS,
    meaning: 'No synced node serves everything that the operator needs: events, states and logs.',
    advice: 'change that node’s settings, or use a different node',
    find: (facts) => KINDS.flatMap((kind) => findNodeFaults(facts, kind).lacking),
  },
  // It must stop nothing, and no other finding may follow from it: a fallback or other members can bring it about.
  NODE_OUTDATED: {
    title: 'a node is not ready for a fork',
    blame: 'machine',
    subject: 'nodes',
    stops: NOTHING,
    isLogged: true,
    meaning:
      'A beacon node or execution client lacks a fork that one of your beacon nodes has scheduled, or that more than a third of a cluster has announced.',
    advice: 'update that node to its latest release. The warning clears without a restart of the operator',
    find: ({ outdatedNodes }) => outdatedNodes?.map(describeOutdatedNode),
  },
  NODE_FAULT: {
    title: 'a node is unhealthy',
    blame: 'machine',
    subject: 'nodes',
    stops: NOTHING,
    meaning: 'A node is down, disagrees with the others or fails a check, but another node is working.',
    advice: 'fix that node. If it is your first one, rotations can stall until the signer switches to a fallback',
    find: (facts) => KINDS.flatMap((kind) => findNodeFaults(facts, kind).minor),
  },
  SIGNED_AHEAD: {
    title: 'the signer is waiting for a later epoch',
    blame: 'machine',
    subject: 'signer',
    stops: CHECK_INS,
    meaning: 'The signer treats a future epoch as signed.',
    advice: 'correct the clock if it is behind. If it was ahead during a start or restore, wait',
    // A watermark in the next epoch is normal after a reboot.
    find: ({ spec, now, assumedSignedEpoch: epoch = -1 }) =>
      spec !== undefined &&
      epoch > Math.max(0, getEpochAt(spec, now)) + 1 &&
      `the signer cannot attest before epoch ${epoch + 1}, at ${formatTime(getEpochStartTime(spec, epoch + 1))}`,
  },
  SIGNER_REFUSES: {
    title: 'the signer refuses to attest',
    blame: 'machine',
    subject: 'signer',
    stops: CHECK_INS,
    meaning: 'The signer has refused a producer’s attestations for three epochs, although the chain is finalizing.',
    advice: 'check the signer’s disk, its execution client and its log',
    find: (facts) => findStalled(facts).filter(({ isLocal }) => isLocal),
  },
  NOT_ATTESTING: {
    title: 'this operator is not attesting',
    blame: 'unknown',
    subject: 'duties',
    stops: READINESS,
    meaning: 'This operator holds shares of active pools, but has not contributed to an attestation for three epochs.',
    advice: 'see the missed duties in "openpools status --verbose"',
    // While one producer attests, the operator works, and the fault is in the other one's cluster.
    find: (facts) =>
      facts.producers.every(({ state }) => state !== 'attesting') &&
      findStalled(facts).filter(({ isLocal }) => !isLocal),
  },
} as const satisfies Readonly<Record<string, Row>>

const isDiskFull = (failure: unknown): boolean => DISK_FULL_CODES.has(Object(failure).code)

/** Returns the operator's own producers that still need it. */
const listServed = ({ view, ownProducerIds = [] }: Producers): readonly Producer[] =>
  ownProducerIds.flatMap((id) => {
    const producer = view?.head.producers.get(id)
    return view && producer && needsOperator(view.head, producer) ? producer : []
  })

/** Returns the producers that have registered this node's peer id, but that the operator has not started. */
const listUnserved = ({ view, ownProducerIds, peerId }: Facts): readonly Producer[] =>
  peerId === undefined ? [] : listOthers({ view, ownProducerIds }).filter((producer) => hasPeerId(producer, peerId))

/**
 * Sorts the faults of the nodes of one kind by their weight. A fault is `minor` if another node can do the work, which
 * has to be one and the same node for all checks.
 */
function findNodeFaults(facts: Facts, kind: keyof Facts['nodes']) {
  const nodes = facts.nodes[kind]
  const usable = nodes.filter(isUsable)
  const hasNo = (weight: Fault['weight']) => (node: NodeFacts) => node.faults.every((fault) => fault.weight !== weight)
  const synced = usable.filter(hasNo('unsynced'))
  const isLacking = !(synced.length > 0 ? synced : usable).some(hasNo('lacking'))
  const isSevere = { down: usable.length === 0, unsynced: synced.length === 0, lacking: isLacking, minor: false }
  const sorted: Record<keyof typeof isSevere, Case[]> = { down: [], unsynced: [], lacking: [], minor: [] }

  for (const node of nodes) {
    const label = nodes.length === 1 ? NODE_LABELS[kind] : `${NODE_LABELS[kind]} ${node.name}`
    const state = node.state === 'otherChain' ? 'on a different chain' : node.state === 'behind' ? 'behind' : 'down'

    const add = (weight: keyof typeof isSevere, found: Exclude<Case, string>): void => {
      if (isSevere[weight]) sorted[weight].push(found)
      else sorted.minor.push({ ...found, isAboutFallback: node !== nodes[0] })
    }

    if (node.state !== 'up') add('down', { title: `${label} is ${state}`, cause: node.reason })
    for (const { weight, found, advice } of isUsable(node) ? node.faults : [])
      add(weight, { cause: `${label} ${found}`, advice })
  }

  return sorted
}

/** Judges the heads that have arrived as events, unless what the beacon nodes say of themselves is bad already. */
function findLateHead(facts: Facts): readonly Case[] {
  const { spec, head, now } = facts
  if (spec === undefined || findNodeFaults(facts, 'beacon').unsynced.length > 0) return []
  if (head === undefined) return ['the beacon node has not reported its head yet']

  const fault = compareHeadWithClock({ spec, head: head.slot, now, delayMs: head.delayMs })
  return fault === undefined ? [] : [{ cause: `the beacon node ${fault.found}`, advice: fault.advice }]
}

/** Without finality a signer refuses by design, once its share is pledged to a rotation. */
export function findStalled({ producers, view, spec, now }: Facts) {
  const isFinalizing = !(view && spec && describeLateFinality({ view, spec, now }))
  return producers
    .filter((producer) => producer.state === 'stalled')
    .map(({ self, reason, isSignerRefusing }) => ({
      title: `producer ${self} has not attested for ${MAX_SILENT_EPOCHS} epochs`,
      cause: reason,
      producerId: self,
      isLocal: isSignerRefusing && isFinalizing,
    }))
}
