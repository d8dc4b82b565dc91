import { computeThreshold } from '#client/rules/cluster.ts'
import { BoundedMap } from '#common/bounded-map.ts'
import type { Address, BlsSignature, MemberIndex, PartialSignature, ProducerId, ValidatorIndex } from '#common/ids.ts'
import { type Log, silentLog } from '#common/log.ts'
import { loadBeaconSpec } from '#ethereum/beacon/api/spec.ts'
import { createBeaconNode } from '#ethereum/beacon/node.ts'
import type { Aggregation, BeaconNode } from '#ethereum/ports/beacon.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { SELECTION_LOOKAHEAD_SLOTS } from '#operator/duties/deadlines.ts'
import { DutyService, type DutyServicePorts } from '#operator/duties/service.ts'
import type { DutyPool } from '#operator/duties/types.ts'
import type { MessageHandler, Peers } from '#operator/ports/peers.ts'
import type { DutyToSign } from '#operator/ports/signer.ts'
import { combinePartials } from '#operator/protocol/bls/threshold.ts'
import { privateKeyToAddress, signEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { getDomainSeparator } from '#operator/protocol/messages/eip712.ts'
import { computeMessageDigest } from '#operator/protocol/messages/operator-messages.ts'
import { NEWEST_PROTOCOL } from '#operator/protocol/state/protocols.ts'
import { getRequestRoot } from '#test/support/duty-messages.ts'
import { Random } from '#test/support/simulation/random.ts'
import { ProcessClock, Scheduler } from '#test/support/simulation/scheduler.ts'
import { type BenchChain, benchBeaconServer, benchChain, FIRST_MS, SLOT_MS } from './beacon.ts'
import { ADDRESSES, DRAW_ID } from './names.ts'
import { type BenchPool, OWN } from './pools.ts'

/** Milliseconds from genesis to the start of the recording. Aggregators are selected early. */
export const RECORDED_FROM_MS = FIRST_MS - SELECTION_LOOKAHEAD_SLOTS * SLOT_MS
/** Milliseconds that a message is on its way. */
const MESSAGE_MS = { min: 20, max: 80 }

/** A message to a measured producer. It arrives `ms` after genesis. */
export type Recorded = {
  readonly from: ProducerId
  readonly to: ProducerId
  readonly bytes: Uint8Array
  readonly ms: number
}

const noop = (): void => {}
const done = async (): Promise<void> => {}

/** Group signatures by the partial signatures that they were made of. */
const combined = new BoundedMap<string, BlsSignature>(4_096)

/** Combines partial signatures once for all members of a cluster. */
const combine: typeof combinePartials = (partials, threshold) => {
  const known = partials.find(({ signature }) => combined.has(signature))
  const result = (known && combined.get(known.signature)) ?? combinePartials(partials, threshold)
  for (const { signature } of partials) combined.set(signature, result)
  return result
}

type Setting = {
  readonly genesisTimeMs: number
  readonly pools: readonly BenchPool[]
  /** The operator keys of all producers. */
  readonly keys: ReadonlyMap<ProducerId, Uint8Array>
}

/**
 * Lets all producers do their duties under a simulated clock, until `untilMs` after genesis.
 * Returns what the measured producers received, and which duties they did from the first slot on.
 */
export async function record({ genesisTimeMs, pools, keys }: Setting, untilMs: number) {
  // The scheduler counts from genesis.
  const scheduler = new Scheduler(RECORDED_FROM_MS)
  const clock = new ProcessClock(scheduler, -genesisTimeMs)
  const chain = benchChain(genesisTimeMs, clock)
  const random = new Random(1)
  const messages: Recorded[] = []
  const duties: string[] = []
  const capturingLog: Log = {
    ...silentLog,
    info(message, data) {
      if (message === 'duty done' && scheduler.now >= FIRST_MS) duties.push(String(data?.duty))
    },
  }
  const handlers = new Map<ProducerId, MessageHandler>()
  const createNetwork = (self: ProducerId): Peers => ({
    self,
    send(to, _, bytes) {
      const ms = scheduler.now + random.int(MESSAGE_MS.min, MESSAGE_MS.max)
      if (OWN.includes(to)) messages.push({ from: self, to, bytes, ms })
      scheduler.at(ms, () => handlers.get(to)?.(self, bytes))
    },
    isDirect: () => true,
    hasOpenPort: () => true,
    onMessage(channel, handler) {
      if (channel === 'duty') handlers.set(self, handler)
      return noop
    },
  })
  const operatorAddresses = new Map([...keys].map(([producer, key]) => [producer, privateKeyToAddress(key)]))
  const dutyPools = toDutyPools(pools, chain, operatorAddresses)
  const shutdown = new AbortController()
  const publicKeys = pools.map(({ publicKey }) => publicKey)
  const server = benchBeaconServer(chain, publicKeys, noop)
  await server.start()

  try {
    const client = createBeaconNode({ url: server.url, spec: await loadBeaconSpec(server.url), log: silentLog })
    const all = dutyPools.map(({ validatorIndex }) => validatorIndex)
    const beacon = sharedBeacon(client, { chain, scheduler, all })

    for (const [self, key] of keys) {
      const log = OWN.includes(self) ? capturingLog : silentLog
      startProducer({ key, clock, beacon, network: createNetwork(self), log, pools, dutyPools }, shutdown.signal)
    }

    await scheduler.run(untilMs, () => false)
    return { messages, duties }
  } finally {
    shutdown.abort()
    await server.stop()
  }
}

function toDutyPools(
  pools: readonly BenchPool[],
  chain: BenchChain,
  operatorAddresses: ReadonlyMap<ProducerId, Address>,
): readonly Omit<DutyPool, 'self'>[] {
  return pools.map(({ id, members, publicKey, publicShares }, at) => ({
    poolId: id,
    drawId: DRAW_ID,
    members,
    operators: members.flatMap((member) => operatorAddresses.get(member) ?? []),
    protocol: NEWEST_PROTOCOL,
    quorum: computeThreshold(members.length),
    publicKey,
    publicShares,
    feeRecipient: ADDRESSES.feeRecipient,
    validatorIndex: chain.validatorAt(at) as ValidatorIndex,
  }))
}

type Sharing = {
  readonly chain: BenchChain
  readonly scheduler: Pick<Scheduler, 'hold'>
  readonly all: readonly ValidatorIndex[]
}

/** Returns one beacon node for all producers. The simulated time stands still while it answers. */
function sharedBeacon(client: BeaconNode, { chain, scheduler, all }: Sharing): BeaconNode {
  // One request serves all members.
  const answers = new BoundedMap<string, Promise<unknown>>(64)

  const once = <T>(name: string, ask: () => Promise<T>): Promise<T> => {
    const answer = (answers.get(name) as Promise<T> | undefined) ?? scheduler.hold(ask())
    if (!answers.has(name)) answers.set(name, answer)
    return answer
  }

  const unpublished = <Task, Subject>(work: Aggregation<Task, Subject>): Aggregation<Task, Subject> => ({
    ...work,
    collect: (...args) => scheduler.hold(work.collect(...args)),
    publish: done,
  })
  return {
    ...client,
    follow: ({ onHead }) => chain.follow(onHead),
    getGasLimit: (block) => once(`gas limit/${block}`, () => client.getGasLimit(block)),
    aggregates: unpublished(client.aggregates),
    contributions: unpublished(client.contributions),
    async getAttesterDuties(epoch, indices) {
      const { duties, dependentRoot } = await once(`attesters/${epoch}`, () => client.getAttesterDuties(epoch, all))
      return { dependentRoot, duties: duties.filter(({ validatorIndex }) => indices.includes(validatorIndex)) }
    },
    async getSyncPeriod(epoch, indices) {
      const { duties, ...period } = await once(`sync/${epoch}`, () => client.getSyncPeriod(epoch, all))
      return { ...period, duties: duties.filter(({ validatorIndex }) => indices.includes(validatorIndex)) }
    },
    getProposerDuties: (epoch) => once(`proposers/${epoch}`, () => client.getProposerDuties(epoch)),
    getHeader: (id) => once(`header/${id}/${chain.head()}`, () => client.getHeader(id)),
    getAttestationData: async (slot) => chain.attestation(slot),
    getIncludedAttesters: async () => [],
    getIncludedSyncPositions: async () => [],
    publishAttestation: done,
    publishSyncMessage: done,
    prepareProposers: done,
    subscribeToCommittees: done,
    subscribeToSyncCommittee: done,
  }
}

type Seats = Pick<DutyServicePorts, 'clock' | 'beacon' | 'network' | 'log'> & {
  readonly key: Uint8Array
  readonly pools: readonly BenchPool[]
  readonly dutyPools: readonly Omit<DutyPool, 'self'>[]
}

/** Starts the shipped duties of a producer. It signs all, verifies nothing and keeps no records. */
function startProducer({ key, clock, beacon, network, log, pools, dutyPools }: Seats, signal: AbortSignal): void {
  const own = dutyPools.flatMap((pool) => {
    const memberIndex = pool.members.indexOf(network.self) + 1
    return memberIndex === 0 ? [] : [{ ...pool, self: memberIndex as MemberIndex }]
  })
  const secrets = new Map(
    own.map(({ poolId, self: memberIndex }) => [poolId, pools[poolId - 1]?.secretAt(memberIndex)]),
  )
  const sign = async (request: DutyToSign) =>
    bytesToHex(
      secrets
        .get(request.poolId)
        ?.sign(hexToBytes(getRequestRoot(request)))
        .toBytes(false) ?? new Uint8Array(),
    ) as PartialSignature
  new DutyService({
    clock,
    beacon,
    network,
    log,
    stopwatch: () => performance.now(),
    verifyEcdsa: () => true,
    pools: { at: () => own },
    signer: { pools: () => [], sign },
    operatorKey: {
      address: privateKeyToAddress(key),
      reserveSlots: async () => {},
      listSigned: async () => [],
      sign: async (message) => signEcdsa(computeMessageDigest(message), key),
    },
    scheme: { combine, verify: () => true, verifyEach: () => true },
    participationObserver: { onSigned: noop, onIncluded: noop },
    metrics: {
      due: noop,
      stage: noop,
      latency: noop,
      decided: noop,
      missed: noop,
      proposed: noop,
      included: noop,
      notIncluded: noop,
      messageDropped: noop,
      chainSplit: noop,
      doubleVoteSuspected: noop,
      completed: noop,
    },
    settings: {
      domainSeparator: getDomainSeparator({ chainId: 1n, contract: ADDRESSES.ceremonies }),
      firstRoundMs: 2_000,
    },
  }).start(signal)
}
