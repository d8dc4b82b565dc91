import { setTimeout as delay } from 'node:timers/promises'
import { createKeys } from '#cli/producer/shared/keys.ts'
import { listIds } from '#client/rules/network-state.ts'
import type { ProducerId, PublicKey } from '#common/ids.ts'
import { systemClock } from '#operator/adapters/clock.ts'
import { until } from '#test/support/adapters/wait.ts'
import { OperatorProcess } from '#test/support/processes/operator-process.ts'
import { type Member, openMember } from './peers/members.ts'
import { countSockets, takePeaks } from './peers/usage.ts'
import { benchBeaconServer, benchChain, SLOT_MS, SLOTS_PER_EPOCH } from './seats/beacon.ts'
import { createMockExecutionClient } from './seats/execution.ts'
import { ADDRESSES } from './seats/names.ts'
import { type BenchPool, createBenchPool, storeShares } from './seats/pools.ts'
import { type BenchResult, figure } from './support/figures.ts'
import { OperatorFiles } from './support/operator.ts'

/** On a public chain, the operator would not dial the members at a loopback address. */
const CHAIN_ID = 31_337
/** A full network with mainnet's parameters has 2,000 pools of 16 members for 10,000 producers. */
const NETWORK_PRODUCERS = 10_000
const SEATS_PER_PRODUCER = 3.2
const OTHER_MEMBERS = 15
/** The chain's epoch at the start. The validators have no duties until `FIRST_EPOCH`, which is half an hour later. */
const START_EPOCH = 4
/** Slots that are measured with all peers online, and again with some of them offline. */
const SLOTS = 5
/** As in the model of home connections, 5 % of the members are down. */
const OFFLINE_ONE_IN = 20
const START_TIMEOUT_MS = 900_000

/** Returns as many pools as it takes to meet `peers` other producers, if clusters are drawn from `NETWORK_PRODUCERS`. */
function planPools(peers: number) {
  const seats = Math.ceil((-Math.log1p(-peers / NETWORK_PRODUCERS) * NETWORK_PRODUCERS) / OTHER_MEMBERS)
  const ownCount = Math.ceil(seats / SEATS_PER_PRODUCER)
  const ids = listIds<ProducerId>(ownCount + peers)
  const [own, others] = [ids.slice(0, ownCount), ids.slice(ownCount)]
  const pools = Array.from({ length: seats }, (_, seat): BenchPool => {
    const members = Array.from(
      { length: OTHER_MEMBERS },
      (_, offset) => others[(seat * OTHER_MEMBERS + offset) % peers],
    )
    return createBenchPool(seat, [own[seat % ownCount], ...members] as ProducerId[])
  })
  return { own, others, pools }
}

/** Returns the CPU time of an operator and its signer in each of the next `slots` slots, in ms. */
async function measureSlots(operator: OperatorProcess, slots: number): Promise<readonly number[]> {
  const samples: number[] = []

  for (let slot = 0; slot < slots; slot++) {
    const [cpuMs, startMs] = [operator.cpuMs(), performance.now()]
    await delay(SLOT_MS)
    // The timer is late on a busy machine.
    samples.push(((operator.cpuMs() - cpuMs) * SLOT_MS) / (performance.now() - startMs))
  }

  return samples
}

/**
 * Measures what an operator needs for `peers` cluster members while it has no duties. It is the shipped program, with
 * its signer, and with the producers and seats that lead to so many peers. This process simulates everything else.
 * `peers` must be from 15 to 9,999.
 */
export async function benchPeers({
  peers,
  slots = SLOTS,
}: {
  readonly peers: number
  readonly slots?: number
}): Promise<BenchResult> {
  if (peers < OTHER_MEMBERS || peers >= NETWORK_PRODUCERS)
    throw new Error(`expected ${OTHER_MEMBERS} to ${NETWORK_PRODUCERS - 1} peers, got ${peers}`)

  const files = new OperatorFiles()
  const { dataDir, passwordFile } = files
  const { own, others, pools } = planPools(peers)
  const keys = await createKeys({ dataDir, passwordFile, count: own.length, lightKdf: true })
  await storeShares(pools, files, own)
  files.bind(CHAIN_ID, ADDRESSES.registry)

  const members: Member[] = []
  for (const producer of others) members.push(await openMember(producer))

  const { listen, httpPort, ownCards } = await files.reserveAddress(keys, own)
  const genesisTimeMs = Math.floor(Date.now() / 1_000) * 1_000 - START_EPOCH * SLOTS_PER_EPOCH * SLOT_MS
  const chain = benchChain(genesisTimeMs, systemClock)
  // The beacon node's first validator is in the sync committee, so the pools get the ones after it.
  const publicKeys = [`0x${'00'.repeat(48)}` as PublicKey, ...pools.map(({ publicKey }) => publicKey)]
  const beacon = benchBeaconServer(chain, publicKeys, () => undefined, CHAIN_ID)
  const execution = createMockExecutionClient(
    { ...chain, validatorAt: (index) => chain.validatorAt(index + 1) },
    { pools, peers: [...ownCards, ...members.map(({ card }) => card)] },
    CHAIN_ID,
  )
  await Promise.all([beacon.start(), execution.start()])

  const operator = new OperatorProcess({
    args: [
      ...['--data-dir', dataDir, '--password-file', passwordFile, '--registry', ADDRESSES.registry],
      ...['--rpc-url', execution.url, '--beacon-url', beacon.url, '--listen', listen, '--single-user'],
    ],
    httpPort,
  })

  try {
    const measured = await measure(operator, members, slots)
    execution.assertAllAnswered()
    return {
      name: 'peers',
      title: `One process with ${own.length} producers, ${pools.length} seats and ${peers} peers, without duties`,
      ...measured,
    }
  } finally {
    await operator.stop('SIGKILL')
    await Promise.all([beacon.stop(), execution.stop(), ...members.map(({ stop }) => stop())])
    files.remove()
  }
}

/**
 * Waits until all members are connected, and measures.
 * @throws Error if they do not connect in time.
 */
async function measure(
  operator: OperatorProcess,
  members: readonly Member[],
  slots: number,
): Promise<Pick<BenchResult, 'figures' | 'notes'>> {
  // Each request for the status costs the operator time, so the bench asks only once the sockets are there.
  await until('the start', () => operator.output.includes('operator runs'), START_TIMEOUT_MS)

  const startMs = performance.now()
  await until('the sockets', () => countSockets(operator.pid) >= members.length, START_TIMEOUT_MS)
  await operator.until(
    'all members connected',
    ({ peersConnected }) => peersConnected === members.length,
    START_TIMEOUT_MS / 1_000,
  )

  const connectMs = performance.now() - startMs
  const startCpuMs = operator.cpuMs()

  const countConnected = async () => (await operator.until('the status', () => true)).peersConnected
  await delay(SLOT_MS)

  const online = await measureSlots(operator, slots)
  const connected = [await countConnected()]
  const offline = members.filter((_, index) => index % OFFLINE_ONE_IN === 0)
  await Promise.all(offline.map(({ stop }) => stop()))
  await delay(SLOT_MS)

  const someOffline = await measureSlots(operator, slots)
  connected.push(await countConnected())

  const peaks = takePeaks(operator.pid)
  return {
    figures: [
      figure('from the start of the network until all are connected', [connectMs]),
      figure('CPU time until then', [startCpuMs]),
      figure('CPU time in a slot', online),
      figure(`  in the first minute with ${offline.length} members offline`, someOffline),
      figure('memory of the operator, at most', [peaks.operator], 'MB'),
      figure('memory of its signer, at most', [peaks.signer], 'MB'),
    ],
    notes: [`connected after each part: ${connected.join(' and ')}`],
  }
}
