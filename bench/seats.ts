import { setTimeout as delay } from 'node:timers/promises'
import { createKeys } from '#cli/producer/shared/keys.ts'
import { recordVerification } from '#cli/producer/shared/verification.ts'
import { systemClock } from '#operator/adapters/clock.ts'
import { oneCluster } from '#test/support/adapters/peers.ts'
import { OperatorProcess } from '#test/support/processes/operator-process.ts'
import { benchBeaconServer, benchChain, FIRST_MS, SLOT_MS, SLOTS_PER_EPOCH } from './seats/beacon.ts'
import { createMockExecutionClient } from './seats/execution.ts'
import { ADDRESSES, ORIGIN } from './seats/names.ts'
import { createPools, OTHERS, OWN, operatorKeys, storeShares } from './seats/pools.ts'
import { RECORDED_FROM_MS, record } from './seats/record.ts'
import { openOtherNodes, replay } from './seats/replay.ts'
import { type BenchResult, figure } from './support/figures.ts'
import { OperatorFiles } from './support/operator.ts'

/** Milliseconds that the bench has to record a slot. It needs less than a third of them. */
const RECORD_MS = 3_000
/** Milliseconds that the operator has to start, before the replay begins. */
const START_MS = 48_000

/** Returns the warnings of a process so far, and how many messages about duties it has dropped. */
async function readWarnings(operator: OperatorProcess) {
  const counts = (await operator.metrics()).matchAll(/^openpools_duty_messages_dropped_total\S* (\S+)/gm)
  return {
    warnings: operator.output.split('\n').filter((line) => /"level":"(warn|error)"/.test(line)),
    dropped: [...counts].reduce((sum, [, count]) => sum + Number(count), 0),
  }
}

/**
 * @throws Error unless a process has done each recorded duty, and has no new complaint. A process that ignores the
 *   replay would look cheap. A bad signature makes a warning.
 */
async function assertFollowed(
  operator: OperatorProcess,
  duties: readonly string[],
  before: Awaited<ReturnType<typeof readWarnings>>,
) {
  const done = operator.output.match(/^.*"duty done".*$/gm)?.join() ?? ''
  const missed = duties.filter((duty) => !done.includes(`"${duty}"`))
  const now = await readWarnings(operator)
  const warnings = now.warnings.slice(before.warnings.length)
  const dropped = now.dropped - before.dropped
  if (duties.length > 0 && missed.length + dropped + warnings.length === 0) return

  const counts = `${missed.length} of ${duties.length} duties not done, ${dropped} messages dropped, ${warnings.length} warnings`
  throw new Error(
    [`the operator did not follow the replay: ${counts}`, ...missed.slice(0, 5), ...warnings.slice(0, 5)].join('\n'),
  )
}

/**
 * Measures one operator with 200 seats on mainnet's times. It is the shipped program, with its
 * disk, connections and nodes. This process simulates both nodes, and replays all other members.
 */
export async function benchSeats({
  epochs,
  slots = epochs * SLOTS_PER_EPOCH,
}: {
  readonly epochs: number
  readonly slots?: number
}): Promise<BenchResult> {
  const files = new OperatorFiles()
  const { dataDir, passwordFile } = files
  const pools = createPools()
  const keys = await createKeys({ dataDir, passwordFile, count: OWN.length, lightKdf: true })
  await storeShares(pools, files)
  files.bind(1, ADDRESSES.registry)
  await recordVerification(files, { chainId: '1', registry: ADDRESSES.registry, origin: ORIGIN })

  // The attestations of the last slot are in the next block.
  const untilMs = FIRST_MS + (slots + 1) * SLOT_MS
  const startMs = Math.ceil((Date.now() + ((untilMs - RECORDED_FROM_MS) / SLOT_MS) * RECORD_MS) / 1_000) * 1_000
  const genesisTimeMs = startMs + START_MS - RECORDED_FROM_MS
  const recording = await record({ genesisTimeMs, pools, keys: operatorKeys(files) }, untilMs)
  if (Date.now() > startMs)
    throw new Error(`the recording took more than ${RECORD_MS} ms a slot: let nothing else run on this machine`)
  await delay(startMs - Date.now())

  const { listen, httpPort, ownCards } = await files.reserveAddress(keys, OWN)
  const others = await openOtherNodes()
  const peers = [...ownCards, ...others.map(({ card }) => card)]

  const firstMs = genesisTimeMs + FIRST_MS
  const chain = benchChain(genesisTimeMs, systemClock)
  const attestations: number[] = []
  const publicKeys = pools.map(({ publicKey }) => publicKey)
  const beacon = benchBeaconServer(chain, publicKeys, (ms) => attestations.push(ms))
  const execution = createMockExecutionClient(chain, { pools, peers })
  await Promise.all([beacon.start(), execution.start()])
  for (const { node } of others) node.follow(oneCluster(ownCards))

  const operator = new OperatorProcess({
    args: [
      ...['--data-dir', dataDir, '--password-file', passwordFile, '--registry', ADDRESSES.registry],
      ...['--rpc-url', execution.url, '--beacon-url', beacon.url, '--listen', listen, '--single-user'],
    ],
    httpPort,
  })

  try {
    await operator.until(
      'all members connected',
      ({ peersConnected }) => peersConnected === OTHERS.length,
      START_MS / 1_000,
    )
    replay(recording.messages, others, genesisTimeMs)
    await delay(firstMs - Date.now())

    const used = [operator.cpuMs()]
    const ownCpu = process.cpuUsage()
    // Before the replay nobody has answered the operator. So its earlier complaints do not count.
    const before = await readWarnings(operator)

    for (let slot = 1; slot <= slots; slot++) {
      await delay(firstMs + slot * SLOT_MS - Date.now())
      used.push(operator.cpuMs())
    }

    execution.assertAllAnswered()

    const { user, system } = process.cpuUsage(ownCpu)
    await delay(SLOT_MS)
    await assertFollowed(operator, recording.duties, before)

    const types = recording.duties.map((duty) => duty.split('/')[2])
    const done = [...new Set(types)].map((type) => `${types.filter((dutyType) => dutyType === type).length} × ${type}`)
    return {
      name: 'seats',
      title: `One process with ${OWN.length} producers and ${pools.length} seats, in slots of 12 s`,
      figures: [
        figure(
          'CPU time in a slot',
          used.slice(1).map((ms, at) => ms - (used[at] ?? 0)),
        ),
        figure('into the slot, an attestation leaves', attestations),
        figure('memory of the operator, at most', [operator.peakMb().operator], 'MB'),
        figure('memory of its signer, at most', [operator.peakMb().signer], 'MB'),
      ],
      notes: [
        `done, and none missed: ${done.join(', ')}`,
        `${recording.messages.length} messages replayed; the bench took ${Math.round((user + system) / 1_000 / slots)} ms of CPU time in a slot`,
      ],
    }
  } finally {
    await operator.stop('SIGKILL')
    await Promise.all([beacon.stop(), execution.stop(), ...others.map(({ node }) => node.close())])
    files.remove()
  }
}
