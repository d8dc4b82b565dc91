import type { Epoch, MemberIndex, PoolId, ProducerId, Root } from '#common/ids.ts'
import type { Log, LogData } from '#common/log.ts'
import type { BeaconNode } from '#ethereum/ports/beacon.ts'
import { DutyService } from '#operator/duties/service.ts'
import type { DutyPool } from '#operator/duties/types.ts'
import type { Peers } from '#operator/ports/peers.ts'
import { decodeDutyFrame, decodeQbftBody, encodeQbftFrame } from '#operator/protocol/messages/duty.ts'
import { computeQbftDigest } from '#operator/protocol/messages/qbft.ts'
import { computeValueRoot } from '#operator/protocol/qbft/session.ts'
import { createSimBeacon, FEE_RECIPIENT } from './beacon.ts'
import type { SimChain, View } from './chain.ts'
import type { SimCrypto, SimPoolKeys } from './crypto.ts'
import { sha } from './crypto.ts'
import type { InvariantChecker } from './invariants.ts'
import { toEpoch } from './invariants.ts'
import type { SimNetwork } from './network.ts'
import type { Fault, Plan, PlannedPool } from './plan.ts'
import { FIRST_ROUND_MS } from './plan.ts'
import type { Random } from './random.ts'
import type { Scheduler } from './scheduler.ts'
import { ProcessClock } from './scheduler.ts'
import type { Disk } from './signer.ts'
import { createGatedKey, createProtectedSigner, createUngatedKey, createUnprotectedSigner } from './signer.ts'

/** What all processes of a run share. */
export type SimContext = {
  readonly plan: Plan
  readonly scheduler: Scheduler
  readonly random: Random
  readonly network: SimNetwork
  readonly chain: SimChain
  readonly crypto: SimCrypto
  readonly keys: ReadonlyMap<PoolId, SimPoolKeys>
  readonly invariants: InvariantChecker
  readonly quorum: number
  readonly trace: ((line: string) => void) | undefined
  /** Returns the protocol that a member speaks in an epoch. */
  readonly getProtocol: (member: ProducerId, epoch: Epoch) => number
}

export type NodePorts = { readonly beacon: BeaconNode; readonly network: Peers }

export type ProcessOptions = {
  readonly producer: ProducerId
  readonly view: View
  /** Records that outlive the process; faulty members keep none. */
  readonly disk: Disk
  readonly fault: Fault | undefined
  readonly reaches?: (to: ProducerId) => boolean
  /** Called when the process dies by itself, between a durable write and what follows. */
  readonly onCrash?: () => void
  readonly crashChance?: number
  readonly clockBehindMs?: number
  /** Replaces the log that feeds the invariants. */
  readonly log?: Log
  /** Changes the ports of the process, for example to slow them down. */
  readonly wrapPorts?: (ports: NodePorts) => Partial<NodePorts>
  readonly onStart?: (service: DutyService) => void
}

const DOMAIN_SEPARATOR = sha('domain') as Root

const SIGNER_STALL = { chance: 0.05, maxMs: 2_000 }

const SILENT_METRICS = {
  due() {},
  stage() {},
  latency() {},
  decided() {},
  completed() {},
  proposed() {},
  missed() {},
  included() {},
  notIncluded() {},
  chainSplit() {},
  doubleVoteSuspected() {},
  messageDropped() {},
}

/** Starts the real duty service on simulated ports. Returns a function that kills it. */
export function startProcess(sim: SimContext, options: ProcessOptions): () => void {
  const { plan, scheduler, crypto, chain } = sim
  const { producer, view, fault } = options
  const random = sim.random.fork()
  const clock = new ProcessClock(scheduler, options.clockBehindMs)
  const controller = new AbortController()
  let alive = true
  const isAlive = (): boolean => alive

  const kill = (): void => {
    alive = false
    clock.stop()
    controller.abort()
  }

  const afterWrite = (): void => {
    if (!alive || scheduler.now >= plan.healAt || !random.chance(options.crashChance ?? 0)) return
    // Dead from here on: what the service still does in this instant reaches nobody.
    alive = false
    scheduler.at(scheduler.now, () => {
      kill()
      options.onCrash?.()
    })
  }

  const operator = crypto.operator(`producer ${producer}`)
  const getShare = (poolId: PoolId) => getPoolShare(sim, poolId, producer)
  const gated = fault === undefined || fault === 'blackout'
  const onOperatorSigned = (signOnceKey: string, digest: Root): void =>
    sim.invariants.onOperatorSigned(producer, signOnceKey, digest)
  const ports = {
    beacon: createBeacon(sim, options, { isAlive, random }),
    network: createNetwork(sim, options, { isAlive, random }),
    operatorKey: gated
      ? createGatedKey({ disk: options.disk, operator, afterWrite, onOperatorSigned })
      : createUngatedKey(operator),
    signer: gated
      ? createProtectedSigner({
          disk: options.disk,
          getShare,
          afterWrite,
          onSigned: (signed) => sim.invariants.onShareSigned({ ...signed, by: producer }),
        })
      : createUnprotectedSigner(getShare, (root) =>
          fault === 'garbler' && random.chance(0.5) ? (sha('twisted', root) as Root) : root,
        ),
  }
  /** Until the network heals, the signer stalls now and then. Its answers keep their order. */
  let stalledUntil = 0

  const stalling =
    <Args extends readonly unknown[], Result>(call: (...args: Args) => Promise<Result>) =>
    (...args: Args): Promise<Result> => {
      if (scheduler.now < plan.healAt && random.chance(SIGNER_STALL.chance)) {
        stalledUntil = Math.max(stalledUntil, Math.min(plan.healAt, scheduler.now + random.int(1, SIGNER_STALL.maxMs)))
      }

      if (stalledUntil < scheduler.now) return call(...args)
      return call(...args).finally(() => new Promise<void>((resolve) => scheduler.at(stalledUntil, resolve)))
    }

  const pools = plan.pools.map((pool) => createDutyPool(sim, pool, options))
  const service = new DutyService({
    ...ports,
    ...options.wrapPorts?.(ports),
    operatorKey: {
      ...ports.operatorKey,
      sign: stalling(ports.operatorKey.sign),
      listSigned: stalling(ports.operatorKey.listSigned),
    },
    signer: { ...ports.signer, sign: stalling(ports.signer.sign) },
    clock,
    stopwatch: () => scheduler.now,
    verifyEcdsa: crypto.verifyEcdsa,
    scheme: crypto.scheme,
    pools: { at: (epoch) => pools.map((pool) => ({ ...pool, protocol: sim.getProtocol(producer, epoch) })) },
    log: options.log ?? createLog(sim, options),
    metrics: SILENT_METRICS,
    participationObserver: sim.invariants.createParticipationObserver(producer),
    settings: { domainSeparator: DOMAIN_SEPARATOR, firstRoundMs: FIRST_ROUND_MS },
  })
  service.start(controller.signal)
  options.onStart?.(service)
  chain.announce(view)
  return kill
}

function createDutyPool(
  { crypto, keys, quorum }: SimContext,
  pool: PlannedPool,
  { producer, fault }: ProcessOptions,
): DutyPool {
  const poolKeys = keys.get(pool.poolId)
  if (poolKeys === undefined) throw new Error(`no keys of pool ${pool.poolId}`)

  const { poolId, members, validatorIndex } = pool
  return {
    poolId,
    drawId: 0,
    members,
    validatorIndex,
    operators: members.map((member) => crypto.operator(`producer ${member}`).address),
    self: (members.indexOf(producer) + 1) as MemberIndex,
    quorum,
    protocol: 1,
    publicKey: poolKeys.publicKey,
    publicShares: poolKeys.publicShares,
    feeRecipient: getFeeRecipient(fault),
  }
}

function getFeeRecipient(fault: Fault | undefined): DutyPool['feeRecipient'] {
  return (fault === 'cheat' ? `0x${'bad0'.repeat(10)}` : FEE_RECIPIENT) as DutyPool['feeRecipient']
}

function getPoolShare(
  { plan, keys }: SimContext,
  poolId: PoolId,
  producer: ProducerId,
): { readonly keys: SimPoolKeys; readonly member: MemberIndex } {
  const poolKeys = keys.get(poolId)
  const pool = plan.pools.find((pool) => pool.poolId === poolId)
  if (poolKeys === undefined || pool === undefined) throw new Error(`no pool ${poolId}`)
  return { keys: poolKeys, member: (pool.members.indexOf(producer) + 1) as MemberIndex }
}

type ProcessState = { readonly isAlive: () => boolean; readonly random: Random }

function createBeacon(
  sim: SimContext,
  { view, fault, producer }: ProcessOptions,
  { isAlive, random }: ProcessState,
): BeaconNode {
  const { plan, scheduler, chain, crypto, keys, invariants } = sim

  const isReveal = (validator: number, root: Root, signature: string): boolean => {
    const pool = plan.pools.find(({ validatorIndex }) => validatorIndex === validator)
    const publicKey = pool && keys.get(pool.poolId)?.publicKey
    return (
      publicKey !== undefined &&
      crypto.scheme.verify(publicKey, root, signature as Parameters<typeof crypto.scheme.verify>[2])
    )
  }

  const beacon = createSimBeacon({
    plan,
    scheduler,
    random,
    chain,
    view,
    isAlive,
    isReveal,
    feeRecipient: getFeeRecipient(fault),
  })

  if (fault === 'cheat') {
    return {
      ...beacon,
      getAttestationData: async (slot) => {
        const data = await beacon.getAttestationData(slot)
        return { ...data, source: { ...data.source, root: sha('cheat', slot) as Root } }
      },
    }
  }

  if (fault !== undefined) return beacon
  return {
    ...beacon,
    publishAttestation(attestation, signal) {
      const { data, duty } = attestation
      const planned =
        plan.pools.find(({ validatorIndex }) => validatorIndex === duty.validatorIndex)?.attestations ?? []
      const fits = planned.some(({ slot, movedTo }) => data.slot === slot || data.slot === movedTo)
      const isConsistent =
        data.target.epoch === toEpoch(data.slot) && data.source.root === sha('checkpoint', data.source.epoch)
      if (!fits || !isConsistent || !chain.existed(data.beaconBlockRoot))
        invariants.addViolation('validity', `member ${producer} attests ${JSON.stringify(data)}`)
      return beacon.publishAttestation(attestation, signal)
    },
    publishSyncMessage(message, signal) {
      if (!chain.existed(message.head))
        invariants.addViolation('validity', `member ${producer} names head ${message.head}`)
      return beacon.publishSyncMessage(message, signal)
    },
    publishBlock(block, signature, signal) {
      const pool = plan.pools.find(({ validatorIndex }) => validatorIndex === block.proposerIndex)
      const paysPool = block.feeRecipient === FEE_RECIPIENT
      const fits = pool?.proposals.includes(block.slot) === true && paysPool && chain.existed(block.parentRoot)
      if (!fits)
        invariants.addViolation(
          'validity',
          `member ${producer} proposes ${JSON.stringify({ ...block, ssz: undefined })}`,
        )
      return beacon.publishBlock(block, signature, signal)
    },
  }
}

function createNetwork(sim: SimContext, options: ProcessOptions, state: ProcessState): Peers {
  const port = sim.network.port(options.producer, state.isAlive, options.reaches)
  if (options.fault === 'garbler') return createGarblingNetwork(port, state.random)
  if (options.fault === 'usurper')
    return createUsurpingNetwork(port, sim.crypto.operator(`producer ${options.producer}`))
  return port
}

function createGarblingNetwork(port: Peers, random: Random): Peers {
  const sent: Uint8Array[] = []
  return {
    ...port,
    send(to, channel, bytes) {
      sent.push(bytes)

      const frame = random.chance(0.2) ? random.pick(sent) : bytes
      port.send(to, channel, random.chance(0.3) ? corrupt(frame, random) : frame)
    },
  }
}

/** Proposes its own first value instead of a prepared one, with a valid signature and the true justification. */
function createUsurpingNetwork(port: Peers, operator: ReturnType<SimCrypto['operator']>): Peers {
  const own = new Map<string, Uint8Array>()
  return {
    ...port,
    send(to, channel, bytes) {
      port.send(to, channel, usurped(bytes) ?? bytes)
    },
  }

  function usurped(bytes: Uint8Array): Uint8Array | undefined {
    const { kind, instance, body } = decodeDutyFrame(bytes)
    if (kind !== 'qbft') return undefined

    const message = decodeQbftBody(body, { size: 16, maxValueBytes: 10_000 })
    if (message.kind !== 'statement' || message.value === undefined) return undefined

    const name = JSON.stringify(instance)
    const value = own.get(name) ?? message.value
    own.set(name, value)
    if (message.signed.type !== 'prepare') return undefined

    const statement = { ...message.signed, value: computeValueRoot(value) }
    const signature = operator.sign(computeQbftDigest(DOMAIN_SEPARATOR, instance, statement))
    return encodeQbftFrame(instance, { ...message, signed: { ...statement, signature }, value })
  }
}

function corrupt(bytes: Uint8Array, random: Random): Uint8Array {
  const changed = Uint8Array.from(bytes)
  for (let i = random.int(1, 4); i > 0; i--) changed[random.int(0, changed.length - 1)] = random.int(0, 255)
  return random.chance(0.2) ? changed.subarray(0, random.int(0, changed.length)) : changed
}

/** Returns a log that feeds the invariants: which duties an honest member has finished, and whom it accuses. */
function createLog({ invariants, plan, scheduler, trace }: SimContext, { producer, fault }: ProcessOptions): Log {
  function note(level: string, message: string, data: LogData = {}): void {
    trace?.(
      `${scheduler.now - plan.start} member ${producer}${fault ? ` (${fault})` : ''} ${level} ${message} ${JSON.stringify(data)}`,
    )
    if (fault !== undefined) return
    if (message === 'duty done') invariants.onCompleted(producer, String(data.duty))
    if (data.reason === 'INTERNAL') invariants.addViolation('crash', `member ${producer}: ${String(data.detail)}`)
    if (typeof data.member !== 'number' || typeof data.duty !== 'string') return

    const accused = plan.pools.find(({ poolId }) => poolId === Number(String(data.duty).split('/')[0]))?.members[
      data.member - 1
    ]

    if (accused !== undefined && invariants.isHonest(accused)) {
      invariants.addViolation(
        'accusation',
        `member ${producer} accuses honest ${accused}: ${message} ${JSON.stringify(data)}`,
      )
    }
  }

  const log: Log = {
    debug: (message, data) => note('debug', message, data),
    info: (message, data) => note('info', message, data),
    warn: (message, data) => note('warn', message, data),
    error: (message, data) => note('error', message, data),
    child: () => log,
  }
  return log
}
