import { computeMaxFaulty, computeThreshold } from '#client/rules/cluster.ts'
import type { Epoch, ProducerId, Root, Slot, ValidatorIndex } from '#common/ids.ts'
import type { Store } from '#common/store.ts'
import type { Call, ChainView, Contracts, TransactionOutcome } from '#contracts/ports.ts'
import type { ValidatorBalanceProof } from '#ethereum/spec/proof-arguments.ts'
import { ParticipationTracker } from '#operator/pay/participation-tracker.ts'
import { startPay } from '#operator/pay/service.ts'
import type { Peers } from '#operator/ports/peers.ts'
import type { TermEvidence } from '#operator/ports/term.ts'
import { privateKeyToAddress, signEcdsa, verifyEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { computeMessageDigest } from '#operator/protocol/messages/operator-messages.ts'
import { decodePayMessage, FULL_PARTICIPATION, type PayBody } from '#operator/protocol/messages/pay.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { mockPool, mockProducer } from '#test/support/network-state.ts'
import { memoryStore } from '#test/support/operator/pay.ts'
import { interceptPay } from '../adversary/participation.ts'
import { createByzantineNetwork, type Strategy } from '../adversary/strategy.ts'
import { recordFailures } from '../blame/failures.ts'
import { sha } from '../crypto.ts'
import { SimNetwork } from '../network.ts'
import { Random } from '../random.ts'
import { ProcessClock, Scheduler } from '../scheduler.ts'
import { createFaultyNetwork, FAULTS, type Fault, forge } from './faults.ts'
import { createPayCase, findRevertReason, type ParticipationArgs, type PayCase } from './payroll.ts'

const SPEC = { genesisTimeMs: 0, slotDurationMs: 12_000, slotsPerEpoch: 32 }
const EPOCH_MS = SPEC.slotDurationMs * SPEC.slotsPerEpoch
/** Epochs of the term, and its duties. */
const TERM = 20
/** Epochs in which members crash or are late, and epochs that they then have. */
const STORM = 3
const CALM = 3
/** Epochs that they have if the network never heals. An attempt at a rotation lasts 48. */
const LOSSY = 24

export type PayOutcome = {
  readonly violations: readonly string[]
  /** What the members have signed: the first that would have ended the term. */
  readonly paid: ParticipationArgs | undefined
  /** Blocks from the end of all outages until everybody had what it needs. */
  readonly blocks: number
  /** The failed tasks of all members, and the errors with which they have refused the evidence for a rotation. */
  readonly failures: readonly string[]
}

/**
 * Runs the end of one term, wholly decided by its seed. Before a rotation every honest member of
 * both clusters has to get a signed participation. After a pool's end one member has to send it.
 * With a strategy, f members follow it, and the network is calm.
 */
export async function runPay(options: {
  seed: number
  size: number
  payCase?: PayCase
  strategy?: Strategy
  /** All but t - 1 members are cut off for good, as soon as anybody would send a message of this kind. */
  silentFrom?: PayBody['kind']
}): Promise<PayOutcome> {
  const { seed, size, strategy } = options
  const random = new Random(seed)
  const ids = Array.from({ length: 2 * size }, (_, at) => (at + 1) as ProducerId)
  const payCase = options.payCase ?? createPayCase(random.shuffle(ids).slice(0, size))
  const { members, getOperatorKey, term } = payCase
  const next = options.payCase !== undefined || random.chance(0.25) ? [] : random.shuffle(ids).slice(0, size)
  const everybody = [...new Set([...members, ...next])]
  const start = (term.termStart + TERM) * EPOCH_MS
  const scheduler = new Scheduler(start)

  const drawByzantine = (some: readonly ProducerId[]) =>
    random.shuffle(some).slice(0, strategy !== undefined || random.chance(0.6) ? computeMaxFaulty(size) : 0)
  const byzantine = [...drawByzantine(members), ...drawByzantine(next.filter((id) => !members.includes(id)))]
  const faults = new Map(
    byzantine.map(
      (id) =>
        [
          id,
          strategy === undefined ? random.pick(FAULTS) : ((strategy.traits.report ?? 'slanderer') as Fault),
        ] as const,
    ),
  )
  const honest = everybody.filter((id) => !faults.has(id))
  const networkKind =
    (strategy ?? options.silentFrom) !== undefined ? 'calm' : random.pick(['calm', 'stormy', 'lossy'] as const)
  const upAt = start + (networkKind === 'calm' ? 0 : STORM * EPOCH_MS)
  const end = upAt + (networkKind === 'lossy' ? LOSSY : CALM) * EPOCH_MS
  const networkConditions = {
    drop: random.next() * 0.5,
    duplicate: random.next() * 0.3,
    maxDelayMs: random.int(10, 48_000),
    partitions: 0,
  }
  const healAt = networkKind === 'lossy' ? end : upAt
  const network = new SimNetwork({
    scheduler,
    random: random.fork(),
    networkConditions,
    start,
    healAt,
    size: Math.max(...everybody),
  })

  // The duties that each member did. An honest observer overlooks the first at times.
  const shareless = random.chance(0.5) ? random.pick(members) : undefined
  const dutiesDone = new Map(
    members.map((id) => [id, id === shareless ? 0 : random.chance(0.6) ? TERM : random.int(0, TERM)] as const),
  )
  const pool = mockPool({
    id: term.poolId,
    members,
    termStart: term.termStart,
    validatorIndex: 0 as ValidatorIndex,
    stage: 'stopped',
    ...(next.length > 0 && {
      stage: 'indexed',
      ceremony: { drawId: 2, isRotation: true, members: next, since: 0 as Epoch },
    }),
  })
  const createTracker = (store: Store) =>
    new ParticipationTracker({ store, slotsPerEpoch: SPEC.slotsPerEpoch, getPool: () => pool })

  const createRecords = (observer: ProducerId): Store => {
    const store = memoryStore()
    const fault = faults.get(observer)
    if (!members.includes(observer) || observer === shareless || fault === 'flatterer') return store

    const participation = createTracker(store)

    for (let at = 0; at < TERM; at++) {
      const duty = {
        poolId: term.poolId,
        type: 'attestation',
        slot: ((term.termStart + at) * SPEC.slotsPerEpoch) as Slot,
        members,
      } as const
      const signers = members.filter((id) => at < (dutiesDone.get(id) ?? 0) && (at > 0 || random.chance(0.8)))
      participation.onSigned(duty, fault === undefined ? signers : [observer])
      participation.onIncluded(duty)
    }

    participation.save()
    return store
  }

  // The execution chain has a block in most slots.
  const listeners = new Set<(view: ChainView) => void>()
  const producers = new Map(
    everybody.map((id) => [id, mockProducer({ id, operator: privateKeyToAddress(getOperatorKey(id)) })]),
  )
  const state = { producers, pools: new Map([[pool.id, pool]]) }
  let view: ChainView = { head: state, finalized: state, headBlock: 1_000, finalizedBlock: 900, finalizedTimestamp: 0 }
  const violations: string[] = []
  const signed: ParticipationArgs[] = []

  const judge = (args: ParticipationArgs): void => {
    const refusal = findRevertReason(payCase, args)
    if (refusal === undefined) signed.push(args)
    else violations.push(`the contract would refuse: ${refusal}`)
  }

  const contracts = {
    chainId: payCase.chainId,
    addresses: { payroll: payCase.payroll },
    parameters: { term: TERM, maxProofAge: 225 },
    read: async ({ method }: Call) => ({ shares: method === 'earned' && signed.length === 0 ? 1n : 0n, cdt: 0n }),
    async send({ method, args }: Call): Promise<TransactionOutcome> {
      if (method !== 'endLastTerm' || next.length > 0) violations.push(`${method} was sent`)
      judge(args[1] as ParticipationArgs)
      return { status: 'included', hash: sha('transaction') as Root, blockNumber: 1, gasUsed: 1n }
    },
  } as Contracts

  const tasks = recordFailures()
  const refusals: string[] = []
  let hasStruck = false
  const silence = (port: Peers): Peers => ({
    ...port,
    send(to, channel, bytes) {
      hasStruck ||= decodePayMessage(bytes).kind === options.silentFrom

      const areBothAlive = [port.self, to].every((id) => members.indexOf(id) < computeThreshold(size) - 1)
      if (!hasStruck || areBothAlive) port.send(to, channel, bytes)
    },
  })

  const wrapNetwork = (port: Peers): Peers => {
    if (options.silentFrom !== undefined) return silence(port)

    const fault = faults.get(port.self)
    if (strategy === undefined || fault === undefined) return createFaultyNetwork(port, { fault, random, payCase })

    const intercept = (bytes: Uint8Array) =>
      interceptPay(bytes, start, (name) => [forge(bytes, port, { fault: name as Fault, random, payCase })])
    return createByzantineNetwork(port, { strategy, scheduler, honest, intercept })
  }

  const evidence = new Map<ProducerId, TermEvidence>()

  const startMember = (self: ProducerId, store: Store): (() => void) => {
    const controller = new AbortController()
    const port = network.port(self, () => !controller.signal.aborted)

    const onChange = (listener: (view: ChainView) => void) => {
      listeners.add(listener)
      return () => listeners.delete(listener)
    }

    const started = startPay(
      {
        self,
        contracts,
        verifyEcdsa,
        clock: new ProcessClock(scheduler),
        beacon: { spec: SPEC },
        log: { ...recordingLog(), tasks },
        chain: { view: () => view, onChange },
        gasPrice: async () => 0n,
        network: wrapNetwork(port),
        operatorKey: { sign: async (message) => signEcdsa(computeMessageDigest(message), getOperatorKey(self)) },
        shares: { pools: () => (self === shareless ? [] : [term]) },
        proofs: {
          proveValidatorBalance: async () =>
            ({ state: { header: { slot: scheduler.now / SPEC.slotDurationMs } } }) as ValidatorBalanceProof,
        },
        participation: createTracker(store),
      },
      controller.signal,
    )
    evidence.set(self, started)
    return () => controller.abort()
  }

  for (const id of everybody) {
    const store = createRecords(id)
    const disruption =
      networkKind === 'calm' || faults.has(id)
        ? 'steady'
        : random.pick(['steady', 'late', 'crashes', 'loses its disk'] as const)
    const at = random.int(start, upAt)

    if (disruption === 'late') scheduler.at(at, () => startMember(id, store))
    else if (disruption === 'steady') startMember(id, store)
    else {
      scheduler.at(at, startMember(id, store))
      scheduler.at(random.int(at, upAt), () => startMember(id, disruption === 'crashes' ? store : memoryStore()))
    }
  }

  const withoutEvidence = new Set(next.length > 0 ? honest : [])

  const produce = (): void => {
    scheduler.at(scheduler.now + SPEC.slotDurationMs, produce)
    if (random.chance(0.1)) return
    view = { ...view, headBlock: view.headBlock + 1 }
    for (const listener of [...listeners]) listener(view)

    for (const id of scheduler.now > upAt ? withoutEvidence : []) {
      const endTermArgs = evidence.get(id)?.getEndTermArgs(term.poolId)
      endTermArgs
        ?.then((args) => args !== undefined && withoutEvidence.delete(id) && judge(args[0] as ParticipationArgs))
        .catch((error: unknown) => refusals.push(String(error)))
    }
  }

  scheduler.at(start + 100, produce)
  await scheduler.run(end, () => signed.length > 0 && withoutEvidence.size === 0)

  if (signed.length === 0 || withoutEvidence.size > 0)
    violations.push(`no participation in a ${networkKind} network for: ${[...withoutEvidence].join() || 'all'}`)

  for (const [at, id] of members.entries()) {
    const due = ((dutiesDone.get(id) ?? 0) * FULL_PARTICIPATION) / TERM
    // A member without a share can only speak against itself.
    const witnesses = members.filter((member) => !faults.has(member) && (member !== shareless || member === id)).length
    const max = networkKind === 'calm' && witnesses >= computeThreshold(size) ? due : FULL_PARTICIPATION

    for (const got of new Set(signed.map(({ participation }) => participation[at] ?? 0))) {
      if (got < due - FULL_PARTICIPATION / TERM || got > max)
        violations.push(`member ${id} (${faults.get(id) ?? 'honest'}) earned ${due} and got ${got}`)
    }
  }

  return {
    failures: [...tasks.failures, ...refusals],
    violations,
    paid: signed[0],
    blocks: Math.max(0, Math.ceil((scheduler.now - upAt) / SPEC.slotDurationMs)),
  }
}
