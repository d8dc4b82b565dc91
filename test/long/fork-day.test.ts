// Real operators cross Gloas and Heze while some of their beacon nodes have a wrong fork schedule.
import '#devnet/chain/preset.ts'
import assert from 'node:assert/strict'
import { it, type TestContext } from 'node:test'
import { parseEther } from 'ethers'
import { assertNoUnhandledError, hasSignedAttestation, startOperator } from '#devnet/scenario/operators.ts'
import { chooseSlotSeconds, LOCAL_SLOTS_PER_EPOCH as SLOTS } from '#devnet/scenario/slot-time.ts'
import { FORKS, type ForkName } from '#devnet/scenario/watch/fork-watch.ts'
import { listBlockLeaders } from '#devnet/scenario/watch/leaders.ts'
import { at } from '../support/at.ts'
import { type ForkEpochs, startRescheduledNode } from '../support/chain/rescheduled-node.ts'
import { RunningCluster } from '../support/processes/running-cluster.ts'

const OPTIONS = { timeout: 3_600_000 }
const MEMBERS = [0, 1, 2, 3]
const POOL_ID = 1
/** The pool is usually active two epochs before this one, or sooner. */
const START_EPOCHS = 33
/** The pool then proposes a quarter of the blocks, and the chain can still finalize without it. */
const POOL_SIZE = parseEther('160')
/** A member may need this long to drop an outdated first node, and to use up what it has signed ahead. */
const GRACE_EPOCHS = 2
/** Duties are watched for at least `min` epochs, which cover an invented block, and until the pool has had a block. */
const WATCHED_EPOCHS = { min: 3, max: 7 }
/** Operators read their nodes' schedules once a minute. */
const POLL_SECONDS = 60

type Node = Awaited<ReturnType<typeof startRescheduledNode>>
type Network = Awaited<ReturnType<typeof startNetwork>>
type Epochs = Required<ForkEpochs>
/** Returns the chain's forks, and the schedules of each member's beacon nodes. Nothing may happen before `epochs.gloas`. */
type Plan = (epochs: Epochs) => {
  readonly real: ForkEpochs & { gloas: number }
  readonly nodes: readonly ForkEpochs[][]
}

/** Starts a cluster of four. Resolves when its pool is active. */
async function startCluster(t: TestContext, slotSeconds: number, { real, nodes: schedules }: ReturnType<Plan>) {
  const cluster = new RunningCluster()
  const nodes: Node[][] = []
  let started = 0
  t.after(async () => {
    await cluster.stop({ keep: process.env.KEEP !== undefined })
    for (const node of nodes.flat()) node.stop()
  })

  await cluster.start({
    slotSeconds,
    gloasEpoch: real.gloas,
    ...(real.heze !== undefined && { hezeEpoch: real.heze }),
    choices: { maxPoolSize: POOL_SIZE },
    async getClientUrls(clients, chain) {
      for (const own of schedules) nodes.push(await Promise.all(own.map((forks) => startRescheduledNode(chain, forks))))
      return clients
    },
    start(operator, network) {
      const urls = at(nodes, started++).map(({ url }) => url)
      startOperator(operator, { ...network, beaconUrl: urls.join() }, cluster.watchers)
    },
  })
  return { cluster, nodes }
}

/**
 * Starts a cluster whose pool is active before the first fork. A chain's forks are fixed at its genesis, so if the machine
 * was too slow for that, it starts over with later ones. Heze leaves time to watch Gloas, and to notice an update.
 */
async function startNetwork(t: TestContext, plan: Plan) {
  // The story of `npm start` may miss a few duties on a busy machine. This test may miss none, so it takes longer slots.
  const slotSeconds = Math.max(2, 2 * (await chooseSlotSeconds(MEMBERS.length)) - 1)
  const gapEpochs = GRACE_EPOCHS + WATCHED_EPOCHS.max + Math.ceil(POLL_SECONDS / (SLOTS * slotSeconds)) + 4

  for (let gloas = START_EPOCHS; ; ) {
    const epochs = { gloas, heze: gloas + gapEpochs }
    const { cluster, nodes } = await startCluster(t, slotSeconds, plan(epochs))
    const activeEpoch = Math.floor(cluster.slotNow() / SLOTS)
    t.diagnostic(
      `slots of ${slotSeconds} s, the pool is active in epoch ${activeEpoch}, and the first fork in ${gloas}`,
    )

    if (activeEpoch + 2 <= gloas) {
      const { duties, validators, operators } = cluster.parts
      duties.watch(at(validators, 0), 0)
      const readStatus = (member: number) => cluster.eventually(() => cluster.readStatus(at(operators, member)))
      const waitForSlot = (slot: number) => cluster.eventually(async () => cluster.slotNow() >= slot || undefined)
      return { cluster, nodes, epochs, readStatus, waitForSlot }
    }

    await cluster.stop()
    gloas = Math.ceil(1.5 * activeEpoch)
  }
}

async function readCauses({ readStatus }: Network, member: number, code: string): Promise<readonly string[]> {
  const { findings } = await readStatus(member)
  const all = findings.flatMap((finding) => [finding, ...finding.consequences])
  return all.filter((finding) => finding.code === code).map(({ cause }) => cause)
}

/** Waits until each member's first NODE_OUTDATED matches its pattern, or it has none. Fails if the epoch comes first. */
async function expectWarnings(network: Network, patterns: readonly (RegExp | undefined)[], epoch = Infinity) {
  const { cluster, readStatus } = network

  await cluster.eventually(async () => {
    const causes = await Promise.all(MEMBERS.map((member) => readCauses(network, member, 'NODE_OUTDATED')))
    assert.ok(
      cluster.slotNow() < epoch * SLOTS,
      `epoch ${epoch} has begun, with the warnings ${JSON.stringify(causes)}`,
    )

    const isExpected = causes.every(([cause], member) => patterns[member]?.test(cause ?? '') ?? cause === undefined)
    const statuses = await Promise.all(MEMBERS.map(readStatus))
    return (isExpected && statuses.every(({ ready }) => ready)) || undefined
  })
}

async function assertHeadIsOf({ cluster }: Network, fork: string): Promise<void> {
  assert.equal(await cluster.parts.beacon.blockVersion('head'), fork, 'the fork of the head')
}

/** Watches the pool's duties from an epoch on. Returns the missed attestations and blocks, and the last slot. */
async function watchDuties(t: TestContext, { cluster, waitForSlot }: Network, epoch: number) {
  const from = epoch * SLOTS
  const count = (to: number) =>
    cluster.parts.duties.counts(cluster.slotNow(), (slot) => slot < from || slot >= to, { excludeIncluded: true })

  let to = from + WATCHED_EPOCHS.min * SLOTS
  await waitForSlot(to + 2)
  while (count(to).proposals.due === 0 && to < from + WATCHED_EPOCHS.max * SLOTS) await waitForSlot(++to + 2)
  // A late attestation is not lost.
  if (count(to).missed.some(({ type }) => type === 'attestation')) await waitForSlot(to + SLOTS + 2)
  await cluster.parts.duties.catchUp(cluster.slotNow())

  const { attestations, proposals, missed } = count(to)
  t.diagnostic(`slots ${from} to ${to - 1}: ${JSON.stringify({ attestations, proposals })}`)
  assert.ok(attestations.due >= WATCHED_EPOCHS.min && proposals.due > 0, 'the pool had attestations and a block')
  return { missed: missed.filter(({ type }) => type !== 'sync-message'), to }
}

/** Waits until a member has signed an attestation that is due from now on, and that the chain includes. */
async function waitForSignature({ cluster }: Network, member: number): Promise<void> {
  const { duties, validators, operators } = cluster.parts
  let from = cluster.slotNow() + 1

  await cluster.eventually(async () => {
    const slot = duties.findAttestation(at(validators, 0), from)
    if (slot === undefined) return undefined
    from = slot + 1
    return hasSignedAttestation(at(operators, member), POOL_ID, slot) || undefined
  })
}

/** Returns the schedule of a release that has the forks up to `fork`, and that of the release before it. */
function getReleases({ gloas, heze }: Epochs, fork: ForkName) {
  return fork === 'gloas' ? { outdated: {}, updated: { gloas } } : { outdated: { gloas }, updated: { gloas, heze } }
}

it('three members that list an outdated node before an updated one', OPTIONS, async (t) => {
  const network = await startNetwork(t, (real) => {
    const { outdated, updated } = getReleases(real, 'gloas')
    return { real, nodes: [[outdated, updated], [outdated, updated], [outdated, updated], [updated]] }
  })
  const outdatedNodes = network.nodes.slice(0, 3).map((own) => at(own, 0))

  for (const fork of FORKS) {
    const epoch = network.epochs[fork]
    const release = getReleases(network.epochs, fork)
    for (const node of network.nodes.flat())
      node.update(outdatedNodes.includes(node) ? release.outdated : release.updated)

    await t.test(`each name that node before ${fork}`, () => {
      const patterns = outdatedNodes.map(({ url }) => new RegExp(`^the beacon node ${url} lacks the ${fork} fork of 2`))
      return expectWarnings(network, patterns, epoch)
    })

    await t.test(`lose no attestation or block after the first two epochs of ${fork}`, async (t) => {
      const inventedBefore = outdatedNodes.map(({ counts }) => counts.inventedBlocks)

      const { missed } = await watchDuties(t, network, epoch + GRACE_EPOCHS)

      await assertHeadIsOf(network, fork)
      assert.ok(outdatedNodes.every(({ counts }, member) => counts.inventedBlocks > at(inventedBefore, member)))
      assert.deepEqual(missed, [])
      for (const member of MEMBERS) assert.equal((await network.readStatus(member)).forks?.current.name, fork)
    })
  }

  assertNoUnhandledError(network.cluster.parts.operators)
})

it('a member whose only node is outdated', OPTIONS, async (t) => {
  const network = await startNetwork(t, (real) => {
    const { outdated, updated } = getReleases(real, 'gloas')
    return { real, nodes: [[outdated], [updated], [updated], [updated]] }
  })
  const { operators, validators } = network.cluster.parts
  const [node, ...updatedNodes] = network.nodes.flat() as [Node, ...Node[]]
  const { members } = at((await network.readStatus(0)).pools, 0)
  const pool = { poolId: POOL_ID, validatorIndex: at(validators, 0), members }

  for (const fork of FORKS) {
    const epoch = network.epochs[fork]
    const release = getReleases(network.epochs, fork)
    for (const other of updatedNodes) other.update(release.updated)

    await t.test(`is warned of ${fork} by its peers`, () => {
      const pattern = new RegExp(`^the beacon node ${node.url} lacks the ${fork} fork .* other members of pool 1`)
      return expectWarnings(network, [pattern], epoch)
    })

    await t.test(`costs the pool only its own turns in ${fork}`, async (t) => {
      const inventedBefore = node.counts.inventedBlocks
      const isOwnTurn = (slot: number): boolean =>
        listBlockLeaders([pool], [{ slot, index: pool.validatorIndex }])[0] === at(operators, 0).producerId

      const { missed } = await watchDuties(t, network, epoch)

      await assertHeadIsOf(network, fork)
      assert.ok(node.counts.inventedBlocks > inventedBefore, 'its node is on the old branch')
      assert.deepEqual(
        missed.filter(({ type, slot }) => type !== 'proposal' || !isOwnTurn(slot)),
        [],
      )
    })

    await t.test(`makes no updated member report a double vote in ${fork}`, async () => {
      for (const member of MEMBERS.slice(1))
        assert.deepEqual(await readCauses(network, member, 'POSSIBLE_DOUBLE_VOTE'), [])
    })

    await t.test(`signs again without a restart once its node has ${fork}`, async () => {
      node.update(release.updated)

      await waitForSignature(network, 0)
    })
  }

  await t.test('is no longer warned then', () => expectWarnings(network, []))

  assertNoUnhandledError(operators)
})

it('a member whose fallback announces forks that do not happen', OPTIONS, async (t) => {
  // Its Gloas comes too early, and the chain never has Heze.
  const invent = ({ gloas }: Epochs) => ({ gloas, heze: gloas + WATCHED_EPOCHS.max + 3 })
  const network = await startNetwork(t, (epochs) => {
    const real = { gloas: epochs.gloas + WATCHED_EPOCHS.min }
    return { real, nodes: [[real, invent(epochs)], [real], [real], [real]] }
  })
  const invented = invent(network.epochs)
  const { cluster, nodes } = network
  const { duties, validators, operators } = cluster.parts

  for (const fork of FORKS) {
    await t.test(`is the only one that is warned of the invented ${fork}`, () => {
      const pattern = new RegExp(`lacks the ${fork} fork .* the beacon node ${at(at(nodes, 0), 1).url} has scheduled`)
      return expectWarnings(network, [pattern], invented[fork])
    })

    await t.test(`loses nothing after the invented ${fork}`, async (t) => {
      const from = invented[fork] * SLOTS

      const { missed, to } = await watchDuties(t, network, invented[fork])

      assert.deepEqual(missed, [])
      // The other three are a quorum, so only its own log shows that this member has signed for the right fork.
      const slots = Array.from({ length: to - from }, (_, offset) => from + offset)
      const attested = slots.filter((slot) => duties.findAttestation(at(validators, 0), slot) === slot)
      assert.deepEqual(
        attested.filter((slot) => !hasSignedAttestation(at(operators, 0), POOL_ID, slot)),
        [],
      )
    })
  }

  await assertHeadIsOf(network, 'gloas')
  assert.equal((await network.readStatus(0)).forks?.current.name, 'gloas')
  assertNoUnhandledError(operators)
})
