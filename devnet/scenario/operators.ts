import { appendFileSync, existsSync, mkdirSync, readFileSync, renameSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import { getDataDirFlags, getNetworkFlags, getOwnerFlags } from './cli-flags.ts'
import { type Home, LOOPBACK } from './network/homes.ts'
import type { Environment, Processes, RunningProcess } from './processes.ts'
import type { Account } from './wallets.ts'
import type { MemoryWatch } from './watch/memory.ts'
import type { ProcessExits } from './watch/process-exits.ts'

type Registered = { readonly producers: readonly { readonly producerId: number }[] }

const CLI = 'cli/main.ts'
const STATUS_TIMEOUT_MS = 2_000
/** ETH that each operator gets for gas. */
export const OPERATOR_GAS = '5'

/** The fields of an operator's /status response that the scenario reads. */
export type OperatorStatus = {
  readonly ready: boolean
  readonly peersConnected: number
  readonly pools: readonly { readonly poolId: number; readonly phase: string }[]
  readonly duties: {
    /** The latest few. */
    readonly lastMissed: readonly {
      readonly type: string
      readonly poolId: number
      readonly slot: number
      readonly reason?: string
      /** Missing if the member did its part, and the chain did not include the duty. */
      readonly detail?: string
    }[]
  }
  readonly dkgMs: readonly number[]
  readonly consensusMs: readonly number[]
  /** Duties decided in a later round than the first. */
  readonly roundChanges: number
}

export type Operator = {
  name: string
  owner: Account
  dataDir: string
  readonly p2pPort: number
  readonly httpPort: number
  readonly home: Home
  /** The first of its producers. */
  producerId: number
  producerIds: readonly number[]
  process: RunningProcess | undefined
  state: 'registered' | 'running' | 'killed' | 'stopped'
}

export type Endpoints = {
  readonly executionUrl: string
  readonly beaconUrl: string
  readonly registry: string
  readonly pageUrl: string
}

/** Creates an operator's keys with `openpools init`. */
export async function createOperator(input: {
  readonly name: string
  readonly owner: Account
  readonly dataDir: string
  readonly processes: Processes
  /** How many producers it serves. */
  readonly producers?: number | undefined
  /** Sets up the operator's machine, given its p2p port. By default it listens on the loopback interface. */
  readonly createHome?: (port: number) => Home
}): Promise<Operator> {
  const dataDir = join(input.dataDir, input.name)
  mkdirSync(dataDir, { recursive: true })
  await input.processes.run(CLI, [
    'init',
    ...getDataDirFlags({ dataDir, owner: input.owner }),
    '--count',
    String(input.producers ?? 1),
    '--phrase-file',
    join(dataDir, 'recovery-phrase'),
    '--light-kdf',
    '--json',
  ])

  const [p2pPort = 0, httpPort = 0] = await reserveFreePorts({ host: '127.0.0.1', count: 2 })
  const home = input.createHome?.(p2pPort) ?? LOOPBACK.createHome(1, { port: p2pPort, isOpen: true })

  // With these settings, `openpools status --data-dir` finds the operator.
  const settings = `OPENPOOLS_HTTP_HOST=${home.host}\nOPENPOOLS_HTTP_PORT=${httpPort}\n`
  appendFileSync(join(dataDir, 'settings.env'), settings, { mode: 0o600 })

  return {
    name: input.name,
    owner: input.owner,
    dataDir,
    p2pPort,
    httpPort,
    home,
    producerId: 0,
    producerIds: [],
    process: undefined,
    state: 'registered',
  }
}

/** Registers and bonds an operator's producers with `openpools register`, and renames it after the first one's id. */
export async function registerOperator(operator: Operator, network: Endpoints, processes: Processes): Promise<void> {
  const { owner, home } = operator
  const output = await processes.run(CLI, [
    'register',
    ...getDataDirFlags(operator),
    ...getNetworkFlags(network),
    ...getOwnerFlags(owner),
    '--fund-operator',
    OPERATOR_GAS,
    ...(home.publicHost === undefined ? [] : ['--address', `/ip4/${home.publicHost}/tcp/${operator.p2pPort}`]),
  ])
  operator.producerIds = (JSON.parse(output) as Registered).producers.map(({ producerId }) => producerId)
  operator.producerId = operator.producerIds[0] ?? 0
  renameByProducerId(operator)
}

/**
 * Renames an operator, its data directory and its owner's key file, so that operator-4 is producer 4. The ids are not
 * known earlier, because all operators register concurrently.
 */
function renameByProducerId(operator: Operator): void {
  const { producerId, owner } = operator

  const move = (path: string, name: string): string => {
    const to = join(dirname(path), name)
    renameSync(path, to)
    return to
  }

  operator.name = `operator-${producerId}`
  operator.dataDir = move(operator.dataDir, operator.name)
  operator.owner = { ...owner, name: `owner-${producerId}`, keyFile: move(owner.keyFile, `owner-${producerId}.json`) }
}

/** Runs `openpools leave` as the producer's owner. With the flag `--take-bond` it withdraws the bond. */
export async function leaveNetwork(
  { producerId, owner }: Pick<Operator, 'producerId' | 'owner'>,
  network: Endpoints,
  processes: Processes,
  flags: readonly string[] = [],
): Promise<void> {
  await processes.run(CLI, [
    'leave',
    ...flags,
    '--producer',
    String(producerId),
    ...getNetworkFlags(network),
    ...getOwnerFlags(owner),
  ])
}

const getLogFile = ({ dataDir }: Pick<Operator, 'dataDir'>): string => join(dataDir, 'operator.log')

/** Returns whether an operator has logged an attestation as done, which it does only after signing with its share. */
export function hasSignedAttestation(operator: Operator, poolId: number, slot: number): boolean {
  const lines = readFileSync(getLogFile(operator), 'utf8').split('\n')
  return lines.some((line) => line.includes('"duty done"') && line.includes(`"${poolId}/${slot}/attestation"`))
}

/**
 * An operator survives an error that nothing has handled, so only its log shows the bug.
 * @throws Error with the first such line.
 */
export function assertNoUnhandledError(operators: readonly Pick<Operator, 'name' | 'dataDir'>[]): void {
  for (const operator of operators.filter((each) => existsSync(getLogFile(each)))) {
    const lines = readFileSync(getLogFile(operator), 'utf8').split('\n')
    const line = lines.find((text) => text.includes('unhandled error'))
    if (line !== undefined) throw new Error(`${operator.name} has logged an unhandled error: ${line}`)
  }
}

export type Watchers = { readonly processes: Processes; readonly memory: MemoryWatch; readonly exits: ProcessExits }

/** Lets tests change an operator's environment, and add flags. Those replace its own, apart from the nodes' URLs. */
export type ProcessOverrides = Environment & { readonly flags?: readonly string[] }

/** Starts or restarts an operator's process. If it exits without having been stopped on purpose, the stage fails. */
export function startOperator(
  operator: Operator,
  network: Endpoints,
  { processes, memory, exits }: Watchers,
  { flags = [], ...environment }: ProcessOverrides = {},
): void {
  const defaults = {
    '--data-dir': operator.dataDir,
    '--password-file': operator.owner.passwordFile,
    '--listen': `/ip4/${operator.home.listenHost}/tcp/${operator.p2pPort}`,
    '--http-host': operator.home.host,
    '--http-port': String(operator.httpPort),
  }
  const ownFlags = Object.entries(defaults).filter(([flag]) => !flags.includes(flag))
  const process = processes.start(
    operator.name,
    CLI,
    ['run', ...ownFlags.flat(), ...getNetworkFlags(network), '--beacon-url', network.beaconUrl, ...flags],
    getLogFile(operator),
    { launcher: operator.home.launcher, ...environment },
  )
  operator.process = process
  operator.state = 'running'
  memory.watch('operator', process.pid)
  exits.watch({
    name: operator.name,
    process,
    isExpected: () => operator.process !== process || operator.state !== 'running',
    lastOutput: process.lastOutput,
  })
}

/** Returns an operator's status, or undefined if it does not respond. */
export async function fetchStatus(operator: Operator): Promise<OperatorStatus | undefined> {
  try {
    const response = await fetch(`http://${operator.home.host}:${operator.httpPort}/status`, {
      signal: AbortSignal.timeout(STATUS_TIMEOUT_MS),
    })
    return response.ok ? ((await response.json()) as OperatorStatus) : undefined
  } catch {
    return undefined
  }
}
