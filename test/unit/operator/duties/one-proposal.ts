import { computeThreshold } from '#client/rules/cluster.ts'
import type { PartialSignature, PoolId, ProducerId, Slot, ValidatorIndex } from '#common/ids.ts'
import { BeaconError, type BeaconNode, type ProducedBlock } from '#ethereum/ports/beacon.ts'
import type { DutyMessage } from '#ethereum/spec/validator-messages.ts'
import { listTurns } from '#operator/duties/block-offers.ts'
import type { DutyServicePorts } from '#operator/duties/service.ts'
import type { DutyType } from '#operator/duties/types.ts'
import type { MessageHandler, Peers } from '#operator/ports/peers.ts'
import { forkAt } from '#test/support/duty-messages.ts'
import { partialMock } from '#test/support/mock.ts'
import { recordingLog } from '#test/support/operator/duties.ts'
import { FEE_RECIPIENT, startKeyless } from '#test/support/simulation/keyless.ts'
import { createHeader, DEPENDENT_ROOT, encodeRoot, SLOT_MS } from '#test/support/simulation/lines/cluster.ts'
import { ProcessClock, Scheduler } from '#test/support/simulation/scheduler.ts'
import { createChainSpec, POOLS } from '#test/support/simulation/spec.ts'

const SLOT = 2 as Slot
const VALIDATOR = 0 as ValidatorIndex
const LATENCY_MS = 20
export const EPOCH_MS = POOLS * SLOT_MS

/** How a signer answers a request. `sign` gives a healthy signer's answer, and `sleep` waits in virtual time. */
export type Signer = (request: {
  readonly type: DutyMessage['type']
  readonly sign: () => Promise<PartialSignature>
  readonly sleep: (ms: number) => Promise<void>
}) => Promise<PartialSignature>

type Scenario = {
  readonly size?: number
  readonly fork?: 'fulu' | 'gloas'
  /** The members' signers in the order of their turns, so the leader's is first. All further ones are healthy. */
  readonly signers: readonly Signer[]
  /** The requests that go to `signers`. All others are signed. */
  readonly affects?: readonly DutyMessage['type'][]
  /** What the beacon nodes reject. */
  readonly rejects?: 'block' | 'payload'
  /** How long the cluster keeps running after the slot has begun. By default, until it has counted the signers. */
  readonly runMs?: number
}

/** Runs the duty services of a cluster through one proposal in virtual time, and returns what the first leader did. */
export async function propose(scenario: Scenario) {
  const { size = 4, fork = 'gloas', signers, affects = ['block', 'payload'], rejects, runMs = 2 * SLOT_MS } = scenario
  const scheduler = new Scheduler((SLOT - 1) * SLOT_MS)
  const sleep = (ms: number) => new Promise<void>((resolve) => scheduler.at(scheduler.now + ms, resolve))
  const members = Array.from({ length: size }, (_, index) => (index + 1) as ProducerId)
  const turns: readonly number[] = listTurns({ pool: { poolId: 1 as PoolId, members }, slot: SLOT })
  const handlers = new Map<number, MessageHandler>()
  const chain: { block?: ProducedBlock; payload?: ProducedBlock } = {}
  const { log, lines } = recordingLog()
  const seen = {
    /** The leader's signatures and publications, in order. */
    events: [] as string[],
    published: [] as string[],
    payloadStarts: 0,
    requestsAfterSlot: 0,
    /** "done", or the reason for which the duty was missed. */
    outcomes: {} as Partial<Record<DutyType, string>>,
    /** The members that the leader counts for pay, by their turn. The leader is 1. */
    paidTurns: [] as number[],
  }

  function readBlock(ssz: Uint8Array): ProducedBlock {
    const root = encodeRoot(4, ssz[0] ?? 0)
    const header = { ...createHeader(SLOT), proposerIndex: VALIDATOR, bodyRoot: root }
    const block = { ...header, fork, ssz, blockRoot: root, feeRecipient: FEE_RECIPIENT, blinded: false }
    return fork === 'gloas' ? { ...block, envelope: { payloadRoot: root, requestsRoot: root } } : block
  }

  function createBeacon(self: number): BeaconNode {
    const noDuties = async () => ({ dependentRoot: DEPENDENT_ROOT, duties: [] })
    const noop = async (): Promise<void> => {}

    const publish = (what: 'block' | 'payload') => async (block: ProducedBlock) => {
      if (what === rejects) throw new BeaconError('REFUSED', `invalid ${what}`)
      chain[what] = block
      if (self !== turns[0]) return
      seen.published.push(what)
      seen.events.push(`published ${what}`)
    }

    const beacon: Partial<BeaconNode> = {
      spec: createChainSpec({ genesisTimeMs: 0, slotMs: SLOT_MS }),
      hasSeparatePayloads: () => fork === 'gloas',
      getForkAt: forkAt,
      getAttesterDuties: noDuties,
      getPayloadCommitteeDuties: noDuties,
      getProposerDuties: async (epoch) => ({
        dependentRoot: DEPENDENT_ROOT,
        duties: epoch === 0 ? [{ validatorIndex: VALIDATOR, slot: SLOT }] : [],
      }),
      getSyncPeriod: async (epoch) => ({ from: epoch, until: epoch, duties: [] }),
      getGasLimit: async () => 60_000_000n,
      prepareProposers: noop,
      subscribeToCommittees: noop,
      publishPreferences: noop,
      expectBlock() {},
      follow() {},
      produceBlock: async () => ({ ...readBlock(Uint8Array.of(self)), fullSsz: Uint8Array.of(self) }),
      readBlock: async ({ ssz }) => readBlock(ssz),
      publishBlock: publish('block'),
      publishPayload: publish('payload'),
      async getHeader(id) {
        if (id === 'head') return createHeader(SLOT - 1)
        return id === chain.block?.blockRoot ? createHeader(SLOT) : undefined
      },
      getPayloadStatus: async (slot) =>
        chain.payload && {
          beaconBlockRoot: chain.payload.blockRoot,
          slot,
          payloadPresent: true,
          blobDataAvailable: true,
        },
    }
    return partialMock<BeaconNode>(beacon)
  }

  const connect = (self: ProducerId): Peers => ({
    self,
    send: (to, _, bytes) => void scheduler.at(scheduler.now + LATENCY_MS, () => handlers.get(to)?.(self, bytes)),
    isDirect: () => true,
    hasOpenPort: () => true,
    onMessage(channel, handler) {
      if (channel !== 'duty') return () => {}
      handlers.set(self, handler)
      return () => handlers.delete(self)
    },
  })

  const replaceSigner = (ports: DutyServicePorts): DutyServicePorts => ({
    ...ports,
    signer: {
      ...ports.signer,
      sign(request) {
        const { type } = request.message
        const signer = signers[turns.indexOf(ports.network.self)]
        const sign = () => ports.signer.sign(request)
        return signer && affects.includes(type) ? signer({ type, sign, sleep }) : sign()
      },
    },
  })

  const observe = (ports: DutyServicePorts): DutyServicePorts => ({
    ...ports,
    log,
    signer: {
      ...ports.signer,
      async sign(request) {
        if (scheduler.now > (SLOT + 1) * SLOT_MS) seen.requestsAfterSlot++

        const partial = await ports.signer.sign(request)
        if (affects.includes(request.message.type)) seen.events.push(`signed ${request.message.type}`)
        return partial
      },
    },
    metrics: {
      ...ports.metrics,
      due(type) {
        if (type === 'payload') seen.payloadStarts++
      },
      completed: (type) => void Object.assign(seen.outcomes, { [type]: 'done' }),
      missed: (type, reason) => void Object.assign(seen.outcomes, { [type]: reason }),
    },
    participationObserver: {
      ...ports.participationObserver,
      onSigned: (_, paid) => void seen.paidTurns.push(...paid.map((id) => turns.indexOf(id) + 1).sort((a, b) => a - b)),
    },
  })

  const end = new AbortController()

  for (const self of members) {
    const member = { self, size, quorum: computeThreshold(size), firstRoundMs: 2_000 }
    const adapters = { clock: new ProcessClock(scheduler), beacon: createBeacon(self), network: connect(self) }
    const wrapPorts = self === turns[0] ? (ports: DutyServicePorts) => observe(replaceSigner(ports)) : replaceSigner
    startKeyless({ ...member, ...adapters, wrapPorts }, end.signal)
  }

  await scheduler.run(SLOT * SLOT_MS + runMs, () => false)
  end.abort()
  return { ...seen, onChain: Object.keys(chain), warnings: lines.filter(({ level }) => level === 'warn') }
}
