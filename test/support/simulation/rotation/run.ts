import { getInterface } from '#client/abi/contracts.ts'
import { computeThreshold } from '#client/rules/cluster.ts'
import type { ProducerId } from '#common/ids.ts'
import { toPublicKey } from '#common/parse.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import { buildDisputeCall } from '#operator/disputes/service.ts'
import { privateKeyToAddress } from '#operator/protocol/messages/ecdsa.ts'
import { CeremonyChain, createProducer, EPOCH_MS, GENESIS_MS, type SendFailure, SLOT_MS } from '../keygen/chain.ts'
import { type NetworkFactory, SimNetwork } from '../network.ts'
import { Random } from '../random.ts'
import { Scheduler } from '../scheduler.ts'
import { checkDisks, checkShares, checkTerms } from './checks.ts'
import { createInitialShares } from './crypto.ts'
import { storeShare } from './disk.ts'
import { createTamper } from './faults.ts'
import { RotationInvariants } from './invariants.ts'
import { deriveOperatorKey, deriveSigningSecret, Node } from './node.ts'
import { CALM, drawRotationPlan, type RotationPlan } from './plan.ts'

/** Returns whether an epoch is in the middle of a long outage or loss of finality, where checks can be skipped. */
const isIdleEpoch = ({ late, outage }: RotationPlan, epoch: number): boolean =>
  [late, outage].some(({ from, to }) => epoch > from + 12 && epoch < to - 2 && epoch % 500 !== 0)

export type RotationOutcome = {
  readonly violations: readonly string[]
  /** The rotations that were completed and finalized. */
  readonly completed: number
  /** The attempts that failed before those with a result. */
  readonly failed: number
  /** The last cluster that took over. */
  readonly members: readonly ProducerId[]
  /** The reorgs that removed a change of the pool. */
  readonly reorganized: number
  /** The processes that crashed right after a write. */
  readonly crashes: number
  /** The epoch of the first pledge. Infinity if there was none. */
  readonly pledgeEpoch: number
  readonly warnings: readonly string[]
  /** The blockers that ceremonies have reported to their observers. */
  readonly blockers: readonly string[]
  /** Epochs from each draw to the result. */
  readonly durationEpochs: readonly number[]
  /** The disputes that were raised, each as `method/dealer`. */
  readonly disputed: readonly string[]
  /** The producers whose faults are in the logs of honest ones. */
  readonly accused: ReadonlySet<ProducerId>
}

/** Rotations of one key, wholly scheduled by the seed. Returns the rules that were broken. */
export async function runRotations({
  seed,
  change = {},
  createNetwork,
  onStart,
}: {
  readonly seed: number
  readonly change?: Partial<RotationPlan>
  readonly createNetwork?: NetworkFactory
  readonly onStart?: (nodes: readonly Node[]) => void
}): Promise<RotationOutcome> {
  const random = new Random(seed)
  const plan = drawRotationPlan(random.fork(), change)
  const scheduler = new Scheduler(GENESIS_MS)
  const ids = Array.from({ length: plan.producers }, (_, at) => (at + 1) as ProducerId)
  const { networkConditions } = plan
  const end = GENESIS_MS + plan.epochs * EPOCH_MS
  const network =
    createNetwork?.(scheduler, random.fork()) ??
    new SimNetwork({
      scheduler,
      random: random.fork(),
      networkConditions,
      start: GENESIS_MS,
      healAt: end,
      size: plan.producers,
    })
  const producers = ids.map((id) => ({
    ...createProducer(
      id,
      privateKeyToAddress(deriveOperatorKey(seed, id)),
      toPublicKey(bytesToHex(deriveSigningSecret(seed, id).toPublicKey().toBytes())),
    ),
    ...(plan.away?.includes(id) && { eligible: { from: end / 1000, until: Infinity } }),
  }))
  const faultRandom = random.fork()
  const sendFailure: SendFailure = () =>
    chain.epoch < plan.sendsFrom || (networkConditions !== CALM && faultRandom.chance(0.1)) ? 'unreachable' : undefined
  const chain: CeremonyChain = new CeremonyChain({
    scheduler,
    random: random.fork(),
    producers,
    periods: plan.periods,
    sendFailure,
  })
  chain.unsignedEpochs = plan.unsignedEpochs

  const size = plan.size
  const threshold = computeThreshold(plan.size)
  const invariants = new RotationInvariants(new Set(plan.faults.keys()))
  const env = { scheduler, network, chain, random }
  const sizes = { size, threshold, current: { size, threshold } }
  const nodes = ids.map((id) => {
    const fault = plan.faults.get(id)
    const disk: { current?: Node['disk'] } = {}
    const tamper: ConstructorParameters<typeof Node>[1]['tamper'] =
      fault &&
      ((ports) =>
        createTamper(fault, { key: deriveOperatorKey(seed, id), disk: disk.current as Node['disk'], sizes: sizes })(
          ports,
        ))
    const node = new Node(env, { id, seed, forgets: plan.forgets, tamper })
    disk.current = node.disk
    return node
  })
  const [firstCluster = []] = plan.clusters
  const shares = createInitialShares(seed, { members: firstCluster, threshold })

  for (const [at, share] of shares.entries()) {
    const disk = nodes[(firstCluster[at] ?? 0) - 1]?.disk
    if (disk !== undefined) storeShare(disk, share)
  }

  const groupKey = shares[0]?.info.groupKey ?? toPublicKey('0x')
  chain.found(firstCluster, { groupKey, publicShares: shares[0]?.info.publicShares ?? [] })

  for (const node of nodes) {
    node.crashProbability = plan.faults.has(node.id) ? 0 : plan.crashes
    node.start()
  }

  onStart?.(nodes)

  let drawn = 0
  let calmSince = 0
  let isEnding = false

  chain.onCompletion = (members) => {
    if (!random.chance(plan.stuck)) return

    const until = random.int(6, 12)
    calmSince = Math.max(calmSince, chain.epoch + until + 2)
    for (const id of ids) if (!members.includes(id)) chain.stuck.add(id)

    // All execution clients recover before the end, or their nodes could not erase what is over.
    const back = Math.min(scheduler.now + until * EPOCH_MS, end - 3 * EPOCH_MS)
    scheduler.at(Math.max(scheduler.now, back), () => chain.stuck.clear())
  }

  const perEpoch = (epoch: number): void => {
    const isLate = epoch >= plan.late.from && epoch < plan.late.to
    chain.lag = isLate ? plan.late.by : 0
    if (isLate && !plan.signsWhenLate) calmSince = epoch + 4

    const last = chain.completed.at(-1)

    if (last !== undefined && last.at > GENESIS_MS + (epoch - 1) * EPOCH_MS && random.chance(plan.reorgs)) {
      chain.reorganize(last.at)
      calmSince = Math.max(calmSince, epoch + 1)
    }

    plan.script?.(chain)
    if (epoch === plan.outage.from && epoch < plan.outage.to) for (const node of nodes) node.kill()

    const isDown = epoch >= plan.outage.from && epoch < plan.outage.to
    for (const node of nodes) node.isUnplugged = isDown
    if (epoch === plan.outage.to) for (const node of nodes) node.start()
    invariants.recordClusters(chain.head)

    const next = plan.clusters[drawn + 1]

    if (chain.mayDrawNext() && next !== undefined && epoch >= 3 && epoch < plan.epochs - 20) {
      drawn += 1
      chain.drawNext(next, drawn)
    }

    if (plan.crashes > 0 && !isEnding && !isIdleEpoch(plan, epoch) && random.chance(0.2)) {
      const victim = random.pick(nodes.filter(({ id }) => !plan.faults.has(id)))
      victim.kill()

      const away = random.chance(0.3) ? plan.longestAbsence : 1
      calmSince = Math.max(calmSince, epoch + away)
      scheduler.at(scheduler.now + random.int(SLOT_MS, away * EPOCH_MS), () => victim.start())
    }
  }

  const checkSigning = (epoch: number): void => {
    const { head, finalized } = chain
    invariants.requestAttestations(nodes, epoch)
    invariants.requestAttestations(nodes, epoch, Math.max(0, epoch - random.int(2, 4)))
    if (epoch > 0) invariants.requestAttestations(nodes, epoch - 1)
    invariants.recordClusters(head)

    // When the head's cluster of this epoch is final, finality close and everybody up, it signs.
    const isSettled = head.terms.every(
      ({ from, drawId }) => from > epoch || finalized.terms.some((term) => term.drawId === drawId),
    )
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
    scheduler.at(GENESIS_MS + epoch * EPOCH_MS, () => perEpoch(epoch))
    if (!isIdleEpoch(plan, epoch)) scheduler.at(GENESIS_MS + (epoch + 0.6) * EPOCH_MS, () => checkSigning(epoch))
  }

  // The last epochs are calm, so that all comes to its end.
  scheduler.at(end - 8 * EPOCH_MS, () => {
    for (const node of nodes) {
      node.crashProbability = 0
      node.start()
    }
  })

  // A single term's end needs no more time once its takeover is final, and all are up to know it.
  const isDone = (): boolean => plan.size > 4 && chain.finalizedEpoch > (chain.finalized.terms[1]?.from ?? Infinity)

  try {
    await scheduler.run(end, isDone)

    for (const node of nodes) {
      node.crashProbability = 0
      node.start()
    }

    isEnding = true
    await scheduler.run(scheduler.now + SLOT_MS, () => false)
  } catch (failure) {
    invariants.addViolation('crash', failure instanceof Error ? (failure.stack ?? failure.message) : String(failure))
  }

  invariants.conclude()

  const isCalm = networkConditions === CALM && plan.crashes === 0 && plan.stuck === 0
  if (isCalm) checkShares(invariants, { nodes, chain, plan, groupKey })
  checkDisks(invariants, { nodes, chain, plan, groupKey })
  checkTerms(invariants, { nodes, chain, plan, groupKey })

  for (const { id, disputes } of nodes) {
    for (const dispute of disputes) {
      const isBlamed = plan.faults.has(id) || plan.faults.has(dispute.guilty)
      if (!isBlamed) invariants.addViolation('dispute', `${id} takes honest producer ${dispute.guilty} to the chain`)

      const { contract, method, args } = buildDisputeCall(dispute)
      getInterface(contract).encodeFunctionData(method, args)
    }
  }

  for (const node of nodes) {
    node.kill()
    node.disk.close()
  }

  const completed = chain.finalized.terms.length - 1
  const { reorganized } = chain
  const failed = chain.completed.reduce((sum, { result }) => sum + result.attempt - 1, 0)
  const crashes = nodes.reduce((sum, node) => sum + node.crashes, 0)
  const disputed = nodes.flatMap(({ disputes }) =>
    disputes.map(
      (dispute) =>
        `${buildDisputeCall(dispute).method}/${dispute.currentMembers[dispute.dealing.dealer - dispute.members.length - 1]}`,
    ),
  )
  const warnings = nodes.flatMap((node) => node.warnings)
  const accused = new Set(nodes.flatMap((node) => (plan.faults.has(node.id) ? [] : [...node.accused])))
  for (const id of accused)
    if (!plan.faults.has(id)) invariants.addViolation('accusation', `honest producer ${id} is named in the logs`)

  const { members } = chain.finalized.pool
  const durationEpochs = chain.completed.map((completion) => completion.durationEpochs)
  return {
    violations: invariants.violations,
    completed,
    failed,
    members,
    reorganized,
    pledgeEpoch: Math.min(...nodes.map((node) => node.pledgeEpoch)),
    crashes,
    warnings,
    blockers: [...new Set(nodes.flatMap((node) => [...node.blockers]))],
    durationEpochs,
    disputed: [...new Set(disputed)],
    accused,
  }
}
