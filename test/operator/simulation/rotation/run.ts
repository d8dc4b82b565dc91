import { thresholdOf } from '../../../../client/cluster.ts'
import type { ProducerId } from '../../../../client/ids.ts'
import { bytesToHex, toPublicKey } from '../../../../ethereum/core/parse.ts'
import { disputeCall } from '../../../../operator/disputes/service.ts'
import { verifySignature } from '../../../../operator/protocol/bls/signatures.ts'
import { combinePartials } from '../../../../operator/protocol/bls/threshold.ts'
import { ceremonyNamed } from '../../../../operator/protocol/dkg/context.ts'
import { addressOf } from '../../../../operator/protocol/messages/ecdsa.ts'
import { publicSharesHash } from '../../../../operator/protocol/messages/public-shares.ts'
import { phaseOf } from '../../../../operator/protocol/state/terms.ts'
import type { Share } from '../../../../operator/signer/keys/share-store.ts'
import { signRootWith } from '../../../../operator/signer/keys/signing-key.ts'
import { INTERFACES } from '../../../../upkeep/contracts/interfaces.ts'
import { POOL } from '../../unit/keygen/support/chain.ts'
import { sha } from '../crypto.ts'
import { SimNetwork } from '../network.ts'
import { Random } from '../random.ts'
import { Scheduler } from '../scheduler.ts'
import { EPOCH_MS, type FullTerm, RotationChain, SLOT_MS, START } from './chain.ts'
import { firstShares } from './crypto.ts'
import { keepShare } from './disk.ts'
import { FAULTS, type Fault, tamperOf } from './faults.ts'
import { RotationInvariants } from './invariants.ts'
import { Node, operatorKeyOf, signingSecretOf } from './node.ts'

const SIZE = 4
const THRESHOLD = thresholdOf(SIZE)

/** What a schedule is made of, drawn from its seed. */
export type RotationPlan = {
  readonly producers: number
  readonly epochs: number
  /** Clusters in the order of their draws. After a failed round, the next cluster is drawn. */
  readonly clusters: readonly (readonly ProducerId[])[]
  readonly faults: ReadonlyMap<ProducerId, Fault>
  readonly isStormy: boolean
  readonly crashes: number
  readonly reorgs: number
  readonly late: { readonly from: number; readonly to: number; readonly by: number }
  /** Duties must be signed also while finality is late. That holds unless a rotation has just ended. */
  readonly signsWhenLate: boolean
  /** Chance that the old cluster's execution clients get stuck the moment before a rotation is completed. */
  readonly stuck: number
  /** Epochs from a draw until the present cluster's pay sheet is on the chain. */
  readonly unpaid: number
  /** Members forget that they have signed a result, which the invariants must notice. */
  readonly forgets: boolean
}

export function drawRotationPlan(random: Random, change: Partial<RotationPlan> = {}): RotationPlan {
  const producers = change.producers ?? 8
  const ids = Array.from({ length: producers }, (_, at) => (at + 1) as ProducerId)
  const faults = new Map(
    random
      .shuffle(ids)
      .slice(0, random.int(0, 2))
      .map((id) => [id, random.pick(FAULTS)] as const),
  )
  const first = ids.slice(0, SIZE)
  const isTolerable = (cluster: readonly ProducerId[]): boolean => cluster.filter((id) => faults.has(id)).length <= 1
  if (!isTolerable(first)) for (const id of first.filter((one) => faults.has(one)).slice(1)) faults.delete(id)
  const clusters = [first]
  while (clusters.length < 6) {
    const cluster = random.shuffle(ids).slice(0, SIZE)
    if (isTolerable(cluster)) clusters.push(cluster)
  }
  const from = random.int(4, 20)
  return {
    producers,
    epochs: 44,
    clusters,
    faults,
    isStormy: random.chance(0.3),
    crashes: random.chance(0.6) ? random.pick([0.01, 0.03, 0.08]) : 0,
    reorgs: random.chance(0.5) ? 0.5 : 0,
    late: random.chance(0.4) ? { from, to: from + random.int(2, 12), by: random.int(2, 9) } : { from: 0, to: 0, by: 0 },
    signsWhenLate: false,
    stuck: random.chance(0.3) ? 0.6 : 0,
    unpaid: 0,
    forgets: false,
    ...change,
  }
}

export type RotationOutcome = {
  readonly violations: readonly string[]
  /** Rotations completed and final, failed, taken back; processes that died within a write. */
  readonly completed: number
  readonly failed: number
  /** The last cluster that took over. */
  readonly members: readonly ProducerId[]
  readonly reorganized: number
  readonly crashes: number
  readonly warnings: readonly string[]
  /** Epochs from each draw, or from the last attempt after it, to the result. */
  readonly lasted: readonly number[]
  /** Evidence against whom, as the dispute's call: method and dealer. */
  readonly disputed: readonly string[]
  /** The producers whose faults are in the logs of honest ones. */
  readonly accused: ReadonlySet<ProducerId>
}

/** Rotations of one key, wholly scheduled by the seed. Returns the rules that were broken. */
export async function runRotations({
  seed,
  change = {},
}: {
  readonly seed: number
  readonly change?: Partial<RotationPlan>
}): Promise<RotationOutcome> {
  const random = new Random(seed)
  const plan = drawRotationPlan(random.fork(), change)
  const scheduler = new Scheduler(START)
  const ids = Array.from({ length: plan.producers }, (_, at) => (at + 1) as ProducerId)
  const weather = plan.isStormy
    ? { drop: 0.2, duplicate: 0.2, maxDelayMs: 2_000, partitions: 2 }
    : { drop: 0, duplicate: 0.1, maxDelayMs: 50, partitions: 0 }
  const end = START + plan.epochs * EPOCH_MS
  const network = new SimNetwork({ scheduler, random: random.fork(), weather, start: START, healAt: end, size: plan.producers })
  const parties = ids.map((id) => ({
    id,
    operator: addressOf(operatorKeyOf(seed, id)),
    signingKey: toPublicKey(bytesToHex(signingSecretOf(seed, id).toPublicKey().toBytes())),
  }))
  const chain = new RotationChain({ scheduler, random: random.fork(), parties })
  chain.unpaid = plan.unpaid
  const invariants = new RotationInvariants(new Set(plan.faults.keys()))
  const world = { scheduler, network, chain, random }
  const shape = { size: SIZE, presentSize: SIZE, threshold: THRESHOLD }
  const nodes = ids.map((id) => {
    const fault = plan.faults.get(id)
    const disk: { current?: Node['disk'] } = {}
    const tamper: ConstructorParameters<typeof Node>[1]['tamper'] =
      fault && ((ports) => tamperOf(fault, { key: operatorKeyOf(seed, id), disk: disk.current as Node['disk'], shape })(ports))
    const node = new Node(world, { id, seed, forgets: plan.forgets, tamper })
    disk.current = node.disk
    return node
  })
  const [firstCluster = []] = plan.clusters
  const shares = firstShares(seed, { members: firstCluster, threshold: THRESHOLD })
  for (const [at, share] of shares.entries()) {
    const disk = nodes[(firstCluster[at] ?? 0) - 1]?.disk
    if (disk !== undefined) keepShare(disk, share)
  }
  const groupKey = shares[0]?.info.groupKey ?? toPublicKey('0x')
  chain.found(firstCluster, { groupKey, publicShares: shares[0]?.info.publicShares ?? [] })
  for (const node of nodes) {
    node.fragility = plan.faults.has(node.id) ? 0 : plan.crashes
    node.start()
  }

  let drawn = 0
  let calmSince = 0
  chain.onCompletion = (members) => {
    if (!random.chance(plan.stuck)) return
    const until = random.int(6, 12)
    calmSince = Math.max(calmSince, chain.epoch + until + 2)
    for (const id of ids) if (!members.includes(id)) chain.stuck.add(id)
    // All hear the chain again before the end: otherwise they could not erase what is over.
    const back = Math.min(scheduler.now + until * EPOCH_MS, end - 3 * EPOCH_MS)
    scheduler.at(Math.max(scheduler.now, back), () => chain.stuck.clear())
  }
  const perEpoch = (epoch: number): void => {
    const isLate = epoch >= plan.late.from && epoch < plan.late.to
    chain.lag = isLate ? plan.late.by : 0
    if (isLate && !plan.signsWhenLate) calmSince = epoch + plan.late.by + 3
    const last = chain.completions.at(-1)
    if (last !== undefined && last.at > START + (epoch - 1) * EPOCH_MS && random.chance(plan.reorgs)) {
      chain.reorganize(last.at)
      calmSince = Math.max(calmSince, epoch + 1)
    }
    chain.tick()
    invariants.noteClusters(chain.head)
    const next = plan.clusters[drawn + 1]
    if (chain.head.pool.ceremony === undefined && next !== undefined && epoch >= 3 && epoch < plan.epochs - 20) {
      drawn += 1
      chain.draw(next)
    }
    if (plan.crashes > 0 && random.chance(0.2)) {
      const victim = random.pick(nodes.filter(({ id }) => !plan.faults.has(id)))
      victim.kill()
      // A queue whose database broke begins again, perhaps when what it held is over for good.
      const isLost = random.chance(0.3)
      if (isLost) victim.disk.jobs.clear()
      const away = isLost ? 6 : 1
      calmSince = Math.max(calmSince, epoch + away)
      scheduler.at(scheduler.now + random.int(SLOT_MS, away * EPOCH_MS), () => victim.start())
    }
  }
  const ask = (epoch: number): void => {
    const { head, finalized } = chain
    invariants.ask(nodes, epoch)
    invariants.ask(nodes, epoch, Math.max(0, epoch - random.int(2, 4)))
    if (epoch > 0) invariants.ask(nodes, epoch - 1)
    invariants.noteClusters(head)
    // When the head's cluster of this epoch is final, finality close and everybody up, it signs.
    const isSettled = head.terms.every(({ from, round }) => from > epoch || finalized.terms.some((term) => term.round === round))
    const isUp = nodes.every(({ id, shares: up }) => plan.faults.has(id) || up !== undefined)
    if (isSettled && isUp && epoch >= calmSince && plan.crashes === 0) {
      invariants.expectSigned(
        head,
        epoch,
        `finalized ${chain.finalizedEpoch}, ${nodes
          .flatMap(({ warnings }) => warnings)
          .slice(-4)
          .join(' | ')}`,
      )
    }
  }
  for (let epoch = 0; epoch < plan.epochs; epoch++) {
    scheduler.at(START + epoch * EPOCH_MS, () => perEpoch(epoch))
    scheduler.at(START + (epoch + 0.6) * EPOCH_MS, () => ask(epoch))
  }
  // The last epochs are calm, so that all comes to its end.
  scheduler.at(end - 8 * EPOCH_MS, () => {
    for (const node of nodes) {
      node.fragility = 0
      node.start()
    }
  })
  try {
    await scheduler.run(end, () => false)
  } catch (failure) {
    invariants.violated('crash', failure instanceof Error ? (failure.stack ?? failure.message) : String(failure))
  }
  invariants.conclude()
  // Where messages come in time and nobody is killed, an honest producer is heard.
  const isCalm = !plan.isStormy && plan.crashes === 0 && plan.stuck === 0
  for (const { members } of isCalm ? chain.named : []) {
    for (const id of members) if (!plan.faults.has(id)) invariants.violated('naming', `honest producer ${id} is named absent`)
  }
  if (isCalm) judgeShares(invariants, { nodes, chain, plan, groupKey })
  judgeDisks(invariants, { nodes, chain, plan, groupKey })
  judgeTerms(invariants, { nodes, chain, plan, groupKey })
  for (const { id, disputes } of nodes) {
    for (const dispute of disputes) {
      const isBlamed = plan.faults.has(id) || plan.faults.has(dispute.guilty)
      if (!isBlamed) invariants.violated('dispute', `${id} takes honest producer ${dispute.guilty} to the chain`)
      const { contract, method, args } = disputeCall(dispute)
      INTERFACES[contract].encodeFunctionData(method, args)
    }
  }
  for (const node of nodes) {
    node.kill()
    node.disk.close()
  }
  const completed = chain.finalized.terms.length - 1
  const { failed, reorganized } = chain
  const crashes = nodes.reduce((sum, node) => sum + node.crashes, 0)
  const disputed = nodes.flatMap(({ disputes }) =>
    disputes.map((one) => `${disputeCall(one).method}/${one.presentMembers[one.dealing.dealer - one.members.length - 1]}`),
  )
  const warnings = nodes.flatMap((node) => node.warnings)
  const accused = new Set(nodes.flatMap((node) => (plan.faults.has(node.id) ? [] : [...node.accused])))
  for (const id of accused) if (!plan.faults.has(id)) invariants.violated('accusation', `honest producer ${id} is named in the logs`)
  const { members } = chain.finalized.pool
  const lasted = chain.completions.map((one) => one.lasted)
  return {
    violations: invariants.violations,
    completed,
    failed,
    members,
    reorganized,
    crashes,
    warnings,
    lasted,
    disputed: [...new Set(disputed)],
    accused,
  }
}

type Ended = {
  readonly nodes: readonly Node[]
  readonly chain: RotationChain
  readonly plan: RotationPlan
  readonly groupKey: ReturnType<typeof toPublicKey>
}

/** The share of a term that a producer once had. A share of an attempt that failed is none. */
const pastShare = ({ disk }: Node, term: FullTerm): Share | undefined =>
  disk.past.shares.find(({ info }) => info.round === term.round && publicSharesHash(info.publicShares) === term.publicSharesHash)

/** Where messages come in time, each honest member of a cluster that took over has had its share: no liar is needed to sign. */
function judgeShares(invariants: RotationInvariants, { nodes, chain, plan }: Ended): void {
  for (const term of chain.finalized.terms) {
    for (const id of term.members) {
      const node = nodes[id - 1]
      if (plan.faults.has(id) || node === undefined || pastShare(node, term) !== undefined) continue
      invariants.violated('share', `honest producer ${id} has none of round ${term.round}`)
    }
  }
}

/** In the end: the last cluster's shares sign with the first key, and nothing of terms that are over is on any honest disk. */
function judgeDisks(invariants: RotationInvariants, { nodes, chain, plan, groupKey }: Ended): void {
  const { pool, terms } = chain.finalized
  const last = terms.at(-1)
  if (last === undefined) {
    invariants.violated('end', 'the pool is gone')
    return
  }
  const message = sha('message') as Parameters<typeof verifySignature>[1]
  const partials = last.members.flatMap((id, at) => {
    const share = nodes[id - 1]?.disk.shares.get(`${POOL}/${last.round}`)
    return share === undefined ? [] : [{ index: at + 1, signature: signRootWith(share.secret, message) }]
  })
  const isSigned =
    partials.length >= THRESHOLD && verifySignature(groupKey, message, combinePartials(partials.slice(-THRESHOLD), THRESHOLD))
  if (!isSigned)
    invariants.violated('key', `the cluster of round ${last.round} does not sign with the first key: ${partials.length} shares`)
  const over = terms.filter((_, at) => (terms[at + 1]?.from ?? Infinity) <= chain.finalizedEpoch).map(({ round }) => round)
  for (const { id, disk } of nodes) {
    // A node whose client is stuck to the end cannot know what is over.
    if (plan.faults.has(id) || chain.stuck.has(id)) continue
    for (const { info } of disk.shares.values()) {
      const isVoid = !terms.some(({ round }) => round === info.round) && phaseOf(pool, info) === 'over'
      if (over.includes(info.round) || isVoid) invariants.violated('erasure', `producer ${id} still has its share of round ${info.round}`)
    }
    for (const [name] of disk.states) {
      const rotation = ceremonyNamed(`0x${name}`)
      if (phaseOf(pool, rotation) === 'over')
        invariants.violated('erasure', `producer ${id} still has its secrets of the rotation of round ${rotation.round}`)
    }
  }
}

/**
 * Shares of one term alone sign with the first key, shares of two terms together do not; and what is on honest disks in the end opens
 * nothing of the terms that are over: it holds no share of them, and no secret of the rotations that ended them.
 */
function judgeTerms(invariants: RotationInvariants, { nodes, chain, plan, groupKey }: Ended): void {
  const { terms } = chain.finalized
  const message = sha('message of all terms') as Parameters<typeof verifySignature>[1]
  const partialsOf = (term: FullTerm) =>
    nodes.flatMap((node) => {
      const share = pastShare(node, term)
      return share === undefined ? [] : [{ index: share.info.memberIndex, signature: signRootWith(share.secret, message) }]
    })
  const signs = (partials: ReturnType<typeof partialsOf>): boolean =>
    partials.length >= THRESHOLD && verifySignature(groupKey, message, combinePartials(partials, THRESHOLD))
  const gone = new Set<string>()
  for (const [at, term] of terms.entries()) {
    const next = terms[at + 1]
    const own = partialsOf(term)
    if (!signs(own)) invariants.violated('key', `shares of round ${term.round} alone do not sign with the first key`)
    if (next === undefined) continue
    for (const foreign of partialsOf(next)) {
      const mixed = [...own.filter(({ index }) => index !== foreign.index).slice(0, THRESHOLD - 1), foreign]
      if (signs(mixed)) invariants.violated('mix', `shares of rounds ${term.round} and ${next.round} sign together`)
    }
    if (next.from > chain.finalizedEpoch) continue
    for (const { disk } of nodes) {
      for (const { info, secret } of disk.past.shares) if (info.round === term.round) gone.add(bytesToHex(secret.toBytes()))
      for (const secret of disk.past.secrets.get(next.round) ?? []) gone.add(secret)
    }
  }
  for (const { id, disk } of nodes.filter((node) => !plan.faults.has(node.id))) {
    const states = [...disk.states.values()].map((state) => Buffer.from(state).toString('utf8'))
    const left = [...states, ...[...disk.shares.values()].map(({ secret }) => bytesToHex(secret.toBytes()))].join()
    for (const secret of gone)
      if (left.includes(secret)) invariants.violated('erasure', `producer ${id} keeps a secret of a term that is over`)
  }
}
