import { computeMaxFaulty, computeThreshold } from '#client/rules/cluster.ts'
import type { Epoch, ProducerId, Root } from '#common/ids.ts'
import { toPublicKey } from '#common/parse.ts'
import mainnet from '#deploy/parameters/mainnet.json' with { type: 'json' }
import { bytesToHex } from '#ethereum/spec/hex.ts'
import { getQbftInstance } from '#operator/ceremonies/agreement.ts'
import { getWaits } from '#operator/ceremonies/attempts.ts'
import { scalarFromBytes } from '#operator/protocol/bls/scalars.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { combinePartials } from '#operator/protocol/bls/threshold.ts'
import { privateKeyToAddress } from '#operator/protocol/messages/ecdsa.ts'
import { hashPublicShares } from '#operator/protocol/messages/public-shares.ts'
import { createLeaderSchedule } from '#operator/protocol/qbft/identity.ts'
import { getCeremonyContext } from '#operator/protocol/state/attempts.ts'
import { signRootWith } from '#operator/signer/keys/signing-key.ts'
import { sha } from '../crypto.ts'
import { CeremonyChain, createProducer, FIRST_ATTEMPT, GENESIS_MS, POOL, SLOT_MS } from '../keygen/chain.ts'
import type { Tamper } from '../machine.ts'
import { type NetworkFactory, SimNetwork } from '../network.ts'
import { Random } from '../random.ts'
import { createInitialShares } from '../rotation/crypto.ts'
import { storeShare } from '../rotation/disk.ts'
import { deriveOperatorKey, deriveSigningSecret, Node } from '../rotation/node.ts'
import { Scheduler } from '../scheduler.ts'
import { Adversary } from './adversary.ts'
import { Publisher } from './publisher.ts'
import { ATTACKS, type Attack, mutate, type Strategy } from './strategy.ts'

const SIZE = mainnet.numbers.clusterSize
/** An attempt, and the wait for finality, have as many slots as on mainnet. */
const SLOTS_PER_EPOCH = 32
const EPOCH_MS = SLOTS_PER_EPOCH * SLOT_MS
const ATTEMPT_EPOCHS = mainnet.epochs.attemptLength
/** Members wait for one fewer after each attempt. */
const PERIODS = { attemptLength: ATTEMPT_EPOCHS, deadline: 10 * ATTEMPT_EPOCHS }
const WAITS = getWaits(PERIODS, SLOTS_PER_EPOCH)
/** Epochs after the start of an attempt in which it is final that it has begun. */
const FINALITY_EPOCHS = 2
const MAX_DOWNTIME_SLOTS = 4

/** `overlap`: both clusters have the same producers. `disjoint`: only the Byzantine ones sit in both. */
const CEREMONIES = ['key generation', 'overlap', 'disjoint'] as const

type Scenario = {
  readonly ceremony: (typeof CEREMONIES)[number]
  readonly byzantine: number
  readonly attack: Attack
  /** If true, the Byzantine members lead the first rounds. Otherwise their member indices are random. */
  readonly leadFirst: boolean
  readonly mutations: number
  /** The last honest member starts so many early waits after the first. */
  readonly spread: number
  readonly maxDelayMs: number
  /** How many honest members restart once, at a random time before the agreement would end. */
  readonly restarts: number
}

export type SearchOutcome = {
  readonly scenario: Scenario
  readonly strategy: Strategy
  readonly violations: readonly string[]
  /** Slots from the first start until the result is on the chain. Infinity if there is none. */
  readonly slots: number
  /** Slots of the attempt that were left when the result came on the chain. */
  readonly slotsLeft: number
  readonly warnings: readonly string[]
}

type SearchRun = {
  readonly seed: number
  /** Overrides parts of the scenario that the seed draws. */
  readonly change?: Partial<Scenario>
  /** Changes what honest members do, to show that the adversary finds a missing rule. */
  readonly tamper?: Tamper
  readonly createNetwork?: NetworkFactory
}

function drawScenario(random: Random, seed: number): Scenario {
  const attacks = Object.keys(ATTACKS) as Attack[]
  return {
    ceremony: CEREMONIES[Math.floor(seed / attacks.length) % CEREMONIES.length] as Scenario['ceremony'],
    attack: attacks[seed % attacks.length] as Attack,
    byzantine: random.pick([1, 2, 4, 4, ...Array(6).fill(computeMaxFaulty(SIZE))]),
    leadFirst: random.chance(0.5),
    mutations: random.pick([0, 1, 2, 4, 8, 16, 32]),
    spread: random.pick([0, 0.5, 0.98, 0.98]),
    maxDelayMs: random.pick([20, 100, SLOT_MS / 4]),
    restarts: random.pick([0, 1, 2, 6]),
  }
}

const range = (from: number, count: number): ProducerId[] =>
  Array.from({ length: count }, (_, at) => (from + at) as ProducerId)

/** Returns the producers of both clusters. The Byzantine ones have the first ids. */
function drawClusters(random: Random, { ceremony, byzantine, leadFirst }: Scenario, attempt: number) {
  const drawId = ceremony === 'key generation' ? 0 : 1
  const firstLeader = createLeaderSchedule(getQbftInstance({ poolId: POOL, drawId, attempt }), SIZE)(1)
  const leading = range(1, SIZE).map((index) => (((index - firstLeader + SIZE) % SIZE) + 1) as ProducerId)
  const drawn = leadFirst ? leading : random.shuffle(leading)
  if (ceremony === 'key generation') return { drawn, current: [] }

  const others = range(ceremony === 'overlap' ? byzantine + 1 : SIZE + 1, SIZE - byzantine)
  return { drawn, current: random.shuffle([...range(1, byzantine), ...others]) }
}

/** Returns the scenario's attack after its mutations. */
function drawStrategy(random: Random, { ceremony, byzantine, attack, mutations }: Scenario): Strategy {
  if (byzantine === 0) return { moves: [], proposal: 'none', votesTo: [] }

  const receivers = range(byzantine + 1, SIZE - byzantine)
  const dealers = ceremony === 'disjoint' ? range(SIZE + 1, SIZE - byzantine) : receivers
  const setting = { random, waits: WAITS, byzantine: range(1, byzantine), dealers, receivers }
  let strategy = ATTACKS[attack](setting)
  for (let count = 0; count < mutations; count++) strategy = mutate(setting, strategy)
  return strategy
}

/**
 * Runs one attempt of mainnet's clusters, against a strategy that the seed has mutated from a known attack. If its
 * result becomes final, every honest member must have a share. Unless the strategy chooses an earlier attempt, it is the
 * first in which the honest members may go on alone, and must also succeed.
 */
export async function runSearch({ seed, change, tamper, createNetwork }: SearchRun): Promise<SearchOutcome> {
  const random = new Random(seed)
  const scenario = { ...drawScenario(random.fork(), seed), ...change }
  const strategy = drawStrategy(random.fork(), scenario)
  const { ambush } = strategy
  const spareMembers = ambush?.spareMembers ?? Math.min(scenario.byzantine, computeMaxFaulty(SIZE))
  const attempt = spareMembers + 1
  const { drawn, current } = drawClusters(random.fork(), scenario, attempt)
  const ids = [...new Set([...drawn, ...current])]
  const byzantine = range(1, scenario.byzantine)
  const isHonest = (id: ProducerId): boolean => !byzantine.includes(id)
  const begin = GENESIS_MS + spareMembers * ATTEMPT_EPOCHS * EPOCH_MS
  const end = begin + ATTEMPT_EPOCHS * EPOCH_MS
  const silentUntil = ambush === undefined ? begin : end - ambush.slotsBeforeEnd * SLOT_MS
  const scheduler = new Scheduler(begin)
  const networkConditions = { drop: 0, duplicate: 0, maxDelayMs: scenario.maxDelayMs, partitions: 0 }
  const network =
    createNetwork?.(scheduler, random.fork()) ??
    new SimNetwork({
      scheduler,
      random: random.fork(),
      networkConditions,
      start: begin,
      healAt: Infinity,
      size: ids.length,
    })
  const producers = ids.map((id) =>
    createProducer(
      id,
      privateKeyToAddress(deriveOperatorKey(seed, id)),
      toPublicKey(bytesToHex(deriveSigningSecret(seed, id).toPublicKey().toBytes())),
    ),
  )
  const chain = new CeremonyChain({
    scheduler,
    random: random.fork(),
    producers,
    periods: PERIODS,
    slotsPerEpoch: SLOTS_PER_EPOCH,
  })
  const shares = createInitialShares(seed, { members: current, threshold: computeThreshold(SIZE) })
  const getShare = (id: ProducerId) => shares[current.indexOf(id)]

  if (shares[0] === undefined) {
    chain.draw(0)
  } else {
    chain.found(current, shares[0].info)
    chain.drawNext(drawn, 1, 0 as Epoch)
  }

  const context = getCeremonyContext(chain.head.pool, { ...FIRST_ATTEMPT, attempt }, drawn[0] as ProducerId)
  if (context === undefined) throw new Error('expected a ceremony')

  const accomplices = byzantine.map((id) => {
    const secret = getShare(id)?.secret.toBytes()
    return {
      id,
      operatorKey: deriveOperatorKey(seed, id),
      network: network.port(id, () => true),
      ...(secret && { share: scalarFromBytes(secret) }),
    }
  })
  const currentPublicShares = shares[0]?.info.publicShares ?? []
  new Adversary({
    scheduler,
    context,
    members: [...drawn, ...current],
    currentPublicShares,
    needed: SIZE - byzantine.length,
    accomplices,
    strategy,
    silentUntil,
    publisher: new Publisher({ seed, chain, context, drawn, current, byzantine }),
  })

  // Before an ambush the honest members only repeat their joins, so most of that time is skipped.
  const start = Math.max(begin + FINALITY_EPOCHS * EPOCH_MS + SLOT_MS, silentUntil - WAITS.early * SLOT_MS - EPOCH_MS)
  const nodes = ids.filter(isHonest).map((id) => {
    const node = new Node({ scheduler, network, chain, random }, { id, seed, forgets: false, tamper })
    const share = getShare(id)
    if (share !== undefined) storeShare(node.disk, share)

    // Most members start first or last, which is the best case for the adversary.
    const lateness = random.pick([0, 0, 1, random.next()])
    scheduler.at(start + lateness * scenario.spread * WAITS.early * SLOT_MS, () => node.start())
    return node
  })
  const lastStart = start + scenario.spread * WAITS.early * SLOT_MS

  for (const node of random.shuffle(nodes).slice(0, scenario.restarts)) {
    // Dealers deal at once if all members have joined, and otherwise after the join wait.
    const slots = random.pick([0, WAITS.join]) + random.next() * WAITS.complaint
    const killedAt = random.pick([start, lastStart]) + slots * SLOT_MS
    scheduler.at(killedAt, () => {
      if (node.shares === undefined) return
      node.kill()
      scheduler.at(killedAt + MAX_DOWNTIME_SLOTS * random.next() * SLOT_MS, () => node.start())
    })
  }

  if (ambush?.outage !== undefined) {
    const { members, slotsBeforeEnd, slots } = ambush.outage

    for (const node of nodes.filter(({ id }) => members.includes(id))) {
      scheduler.at(end - slotsBeforeEnd * SLOT_MS, () => node.kill())
      scheduler.at(end - (slotsBeforeEnd - slots) * SLOT_MS, () => node.start())
    }
  }

  const receivers = nodes.filter(({ id }) => drawn.includes(id))
  const hasShare = ({ disk }: Node): boolean => disk.shares.has(`${POOL}/${context.drawId}`)
  await scheduler.run(end + FINALITY_EPOCHS * EPOCH_MS, () => chain.completed.length > 0 && receivers.every(hasShare))

  const violations = findViolations({
    chain,
    nodes,
    receivers,
    drawId: context.drawId,
    isHonest,
    mustSucceed: ambush === undefined,
  })

  for (const node of nodes) {
    node.kill()
    node.disk.close()
  }

  const completedAt = chain.completed[0]?.at ?? Infinity
  const [slots, slotsLeft] = [(completedAt - start) / SLOT_MS, (end - completedAt) / SLOT_MS]
  return { scenario, strategy, violations, slots, slotsLeft, warnings: nodes.flatMap(({ warnings }) => warnings) }
}

type Ended = {
  readonly chain: CeremonyChain
  readonly nodes: readonly Node[]
  readonly receivers: readonly Node[]
  readonly drawId: number
  readonly isHonest: (id: ProducerId) => boolean
  readonly mustSucceed: boolean
}

function findViolations({ chain, nodes, receivers, drawId, isHonest, mustSucceed }: Ended): readonly string[] {
  const violations: string[] = []

  for (const { id, accused, disputes, warnings } of nodes) {
    const blamed = [...accused, ...disputes.map(({ guilty }) => guilty)].filter(isHonest)
    if (blamed.length > 0) violations.push(`blame: ${id} blames honest producer ${blamed.join()}`)
    violations.push(...warnings.filter((warning) => warning.includes('ceremony failed')))
  }

  const { groupKey, publicSharesHash: onChain } = chain.head.pool
  if (chain.completed.length === 0 || groupKey === undefined)
    return mustSucceed ? [...violations, 'liveness: the attempt has failed'] : violations

  const message = sha('message') as Root
  const partials = receivers.flatMap(({ id, disk }) => {
    const share = disk.shares.get(`${POOL}/${drawId}`)

    if (share !== undefined && hashPublicShares(share.info.publicShares) === onChain) {
      return [{ index: share.info.memberIndex, signature: signRootWith(share.secret, message) }]
    }

    violations.push(`share: honest producer ${id} has none`)
    return []
  })
  const threshold = computeThreshold(SIZE)
  const isSigned =
    partials.length >= threshold &&
    verifySignature(groupKey, message, combinePartials(partials.slice(0, threshold), threshold))
  return isSigned ? violations : [...violations, 'key: the honest shares do not sign with it']
}
