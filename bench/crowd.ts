import { mkdirSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { createKeys } from '#cli/producer/shared/keys.ts'
import { listIds } from '#client/network-state.ts'
import type { ProducerId, PublicKey } from '#common/ids.ts'
import { POOLS_PER_FILTER_CALL } from '#contracts/views.ts'
import { systemClock } from '#operator/adapters/clock.ts'
import { oneCluster } from '#test/support/adapters/peers.ts'
import { until } from '#test/support/adapters/wait.ts'
import { plantProducers } from '#test/support/network/planted.ts'
import { OperatorProcess, openpools } from '#test/support/processes/operator-process.ts'
import { TURNOUT_PAGE } from '#upkeep/state/turnout.ts'
import { listTurnCandidates } from '#upkeep/state/turns.ts'
import { CHAIN_ID, type CrowdExecution, crowdExecution } from './crowd/execution.ts'
import { drawCluster, EPOCHS, emitEvents, isEnding, POOLS, PRODUCERS, seedKeys, seedNetwork } from './crowd/network.ts'
import { countSockets, readCpuMs, takePeaks } from './crowd/usage.ts'
import { type BenchChain, benchBeaconServer, benchChain, SLOT_MS, SLOTS_PER_EPOCH } from './seats/beacon.ts'
import { createBenchPool, storeShares } from './seats/pools.ts'
import { openOtherNodes } from './seats/replay.ts'
import { type BenchResult, figure } from './support/figures.ts'
import { HOST, OperatorFiles } from './support/operator.ts'

const WATCHED = fileURLToPath(new URL('./crowd/watched.ts', import.meta.url))
/** Slots from the choice of the operator's ids to its turns at upkeep, and the slots of a turn. */
const UNTIL_TURN = 24
const TURN = 8
/** Slots that are measured. An epoch becomes final in them. */
const SLOTS = SLOTS_PER_EPOCH + 1

/**
 * Returns two producers that soon have the most expensive turns: the balance proof, and a lane of pools. Otherwise
 * the bench would wait days for them.
 */
function listOwnProducerIds(chain: BenchChain): readonly ProducerId[] {
  const ending = new Set(
    listIds<number>(POOLS)
      .filter(isEnding)
      .flatMap((id) => [...drawCluster(id), ...drawCluster(`next ${id}`)]),
  )

  for (let turn = Math.ceil((chain.head() + UNTIL_TURN) / TURN); ; turn++) {
    const ownProducerIds = ['proveBalances', 'pools/1'].flatMap(
      (task) => listTurnCandidates(task, turn, PRODUCERS)[0] ?? [],
    )
    if (!ownProducerIds.some((id) => ending.has(id))) return ownProducerIds
  }
}

/** Measures one operator among 10,000 producers. It is the shipped program, with its signer. */
export async function benchCrowd(slots = SLOTS): Promise<BenchResult> {
  const files = new OperatorFiles()
  const { dataDir, passwordFile } = files
  const chain = benchChain(Math.floor(Date.now() / 1_000) * 1_000 - EPOCHS * SLOTS_PER_EPOCH * SLOT_MS, systemClock)
  const execution = await crowdExecution(chain)
  // All strangers have registered this port. It takes their calls, and answers none.
  let dials = 0
  const strangers = createServer((socket) => void socket.on('error', () => undefined).resume()).on(
    'connection',
    () => dials++,
  )
  await new Promise<void>((resolve) => strangers.listen(0, HOST, resolve))
  await seedNetwork(execution, chain, `/ip4/${HOST}/tcp/${(strangers.address() as AddressInfo).port}`)

  const keys = await createKeys({ dataDir, passwordFile, count: 2 })
  const ownProducerIds = listOwnProducerIds(chain)
  const seated = listIds<number>(POOLS).filter((id) =>
    drawCluster(id).some((member) => ownProducerIds.includes(member)),
  )
  const pools = seated.map((id) => createBenchPool(id - 1, drawCluster(id)))
  const members = [...new Set(pools.flatMap((pool) => pool.members))].filter((id) => !ownProducerIds.includes(id))
  await storeShares(pools, files, ownProducerIds)

  const { listen, httpPort, ownCards } = await files.reserveAddress(keys, ownProducerIds)
  const others = await openOtherNodes(members)
  const cards = [...ownCards, ...others.map(({ card }) => card)]
  await plantProducers(
    execution,
    cards.map(({ producer: id, operator, address }) => ({ id, operator, peerAddress: address })),
    PRODUCERS,
  )
  await seedKeys(execution, chain, pools)
  await execution.connection.networkHelpers.setBalance(keys[0]?.operator ?? '', 10n ** 18n)
  await execution.connection.networkHelpers.mine()
  await execution.endSlot(execution.firstSlot)

  const publicKeys: PublicKey[] = []
  for (const { id, publicKey } of pools) publicKeys[id - 1] = publicKey

  const beacon = benchBeaconServer(chain, publicKeys, () => undefined, CHAIN_ID)
  await Promise.all([beacon.start(), execution.server.start()])
  for (const { node } of others) node.follow(oneCluster(ownCards))

  const nodes = ['--registry', execution.addresses.registry, '--rpc-url', execution.server.url]
  const flags = ['--data-dir', dataDir, ...nodes, '--beacon-url', beacon.url]
  const operator = new OperatorProcess({
    args: [...flags, '--password-file', passwordFile, '--listen', listen],
    httpPort,
    program: WATCHED,
  })

  try {
    const { figures, notes } = await measure({ operator, execution, chain, members, slots })
    const commands = await runCommands(execution, [
      ['status', '--url', operator.url],
      ['doctor', ...flags, '--url', operator.url],
      [
        ...(await createNewcomer(files.folder)),
        ...nodes,
        '--address',
        listen,
        '--print',
        '--owner',
        execution.addresses.registry,
      ],
    ])
    return {
      name: 'crowd',
      title: `One operator with ${ownProducerIds.length} producers and ${pools.length} seats, among ${PRODUCERS} producers and ${POOLS} pools`,
      figures,
      notes: [
        ...notes,
        `${members.length} other members; ${dials} dials to strangers`,
        commands,
        await measureViews(execution, ownProducerIds),
      ],
    }
  } finally {
    await operator.stop('SIGKILL')
    strangers.close()
    await Promise.all([
      beacon.stop(),
      execution.server.stop(),
      execution.connection.close(),
      ...others.map(({ node }) => node.close()),
    ])
    files.remove()
  }
}

type Running = {
  readonly operator: OperatorProcess
  readonly execution: CrowdExecution
  readonly chain: BenchChain
  readonly members: readonly ProducerId[]
  /** The slots to measure at least. It continues until the operator has had its turns. */
  readonly slots: number
}

type Logged = { readonly level: string; readonly time: string; readonly msg: string; readonly detail?: string }

/**
 * Waits until the operator is ready, and then makes blocks.
 * @throws Error if it misses its turns.
 */
async function measure({
  operator,
  execution,
  chain,
  members,
  slots,
}: Running): Promise<Pick<BenchResult, 'figures' | 'notes'>> {
  const { requests } = execution
  // Each request for the status would cost the operator time.
  await until('the keys', () => operator.output.includes('operator starts'), 600_000)

  const opening = takePeaks(operator.pid)
  await until('the start', () => operator.output.includes('operator runs'), 600_000)
  await operator.until('ready', ({ ready }) => ready, 120)

  const readyMs = readCpuMs(operator.pid)
  const readyAt = Date.now()
  const atStart = requests.length
  const cpu = [readyMs]
  const calls = [atStart]
  const sockets = [] as number[]
  const first = chain.head() + 2
  const strangers = listIds<ProducerId>(PRODUCERS).filter((id) => !members.includes(id))
  const hasHadTurns = (): boolean => requests.includes('pools.pools') && requests.includes('payroll.claimableUpkeep')

  for (let nth = 0; nth < slots || (nth < 2 * SLOTS && !hasHadTurns()); nth++) {
    // Under load the bench may be late. A block that is there stays as it is.
    const slot = Math.max(first + nth, chain.head() + 1)
    await delay(chain.genesisTimeMs + slot * SLOT_MS - 2_000 - Date.now())

    const checkingIn = [members[nth % members.length], strangers[nth]].flatMap((id) => id ?? [])
    await emitEvents(execution, chain, { slot, nth, checkingIn })
    await delay(chain.genesisTimeMs + slot * SLOT_MS + 3_000 - Date.now())
    await Promise.all([operator.status(), operator.metrics()])
    cpu.push(readCpuMs(operator.pid))
    // The stall watcher runs in the first slot and in every second one after it. The others count for the CPU time.
    process.kill(operator.pid, 'SIGWINCH')
    calls.push(requests.length)
    sockets.push(countSockets(operator.pid))
  }

  const { peersConnected } = await operator.until(
    'the end',
    ({ head }) => head.block !== null && head.block >= chain.head() - 1,
    60,
  )

  if (!hasHadTurns() || peersConnected < members.length) {
    throw new Error(
      `expected the turn at the balance proof and ${members.length} peers, got ${peersConnected}:\n${operator.output.slice(-4_000)}`,
    )
  }

  const stalls = [...operator.output.matchAll(/^stall of (\S+) ms at (\d+)/gm)].map(([, ms, at]) => ({
    ms: Number(ms),
    at: Number(at),
  }))
  const lines = [...operator.output.matchAll(/^\{"level".*\}$/gm)].map(([line]) => JSON.parse(line) as Logged)
  const listensAt = Date.parse(lines.find(({ msg }) => msg === 'operator starts')?.time ?? '')
  const longest = (from: number, to: number): number =>
    Math.max(0, ...stalls.filter(({ at }) => at > from && at <= to).map(({ ms }) => ms))
  const later = takePeaks(operator.pid)
  const each = (sums: readonly number[]): readonly number[] => sums.slice(1).map((sum, at) => sum - (sums[at] ?? 0))
  // The other members do no duty. So the operator misses each one, and says why.
  const warnings = lines.filter(({ level }) => level === 'warn' || level === 'error')
  const warned = new Set(warnings.map(({ msg, detail }) => (detail === undefined ? msg : `${msg} (${detail})`)))
  return {
    figures: [
      figure('CPU time until ready, with the stall watcher', [readyMs]),
      figure(
        'CPU time in a slot',
        each(cpu).filter((_, nth) => nth % 2 === 1),
      ),
      figure('longest stall before a port is open', [longest(0, listensAt)]),
      figure('longest stall until it is ready', [longest(listensAt, readyAt)]),
      figure('longest stall when it is ready, in every second slot', [longest(readyAt, Date.now())]),
      figure('memory while the keys are opened', [opening.operator + opening.signer], 'MB'),
      figure('  the signer with scrypt', [opening.signer], 'MB'),
      figure('memory afterwards, at most', [later.operator + later.signer], 'MB'),
      figure('  the signer', [later.signer], 'MB'),
      figure('requests until ready', [atStart], 'requests'),
      figure('requests in a slot', each(calls), 'requests'),
    ],
    notes: [
      `${peersConnected} peers, and at most ${Math.max(...sockets)} sockets`,
      `it has warned of: ${[...warned].join('; ')}`,
    ],
  }
}

/** Makes keys in another folder. Returns the words that register them. */
async function createNewcomer(folder: string): Promise<readonly string[]> {
  const dataDir = join(folder, 'newcomer')
  const passwordFile = join(folder, 'password')
  mkdirSync(dataDir)
  await createKeys({ dataDir, passwordFile, count: 1, lightKdf: true })
  return ['register', '--data-dir', dataDir, '--password-file', passwordFile]
}

/** Runs commands. Returns how many requests the client got meanwhile, the operator's included. */
async function runCommands({ requests }: CrowdExecution, commands: readonly (readonly string[])[]): Promise<string> {
  const counts: string[] = []

  for (const words of commands) {
    const before = requests.length
    const { stdout, stderr } = await openpools(words)
    if (stdout === '') throw new Error(`expected an answer of "${words[0]}", got: ${stderr}`)
    counts.push(`${words[0]} ${requests.length - before}`)
  }

  return `requests during a command: ${counts.join(', ')}`
}

/** Returns what the execution client does for the two views that grow with the network. */
async function measureViews({ measureGas }: CrowdExecution, ownProducerIds: readonly ProducerId[]): Promise<string> {
  const now = Math.floor(Date.now() / 1_000)
  const filter = await measureGas(
    'views',
    'poolsFor',
    ownProducerIds.toSorted((a, b) => a - b),
    listIds(POOLS_PER_FILTER_CALL),
  )
  const turnout = await measureGas('producers', 'turnout', now, now, 1, TURNOUT_PAGE)
  return `gas: ${Math.round(filter / POOLS_PER_FILTER_CALL)} to filter a pool, ${Math.round(turnout / TURNOUT_PAGE)} to count a producer`
}
