import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import { it } from 'node:test'
import { promisify } from 'node:util'
import { connectChain } from '#deploy/chain.ts'
import { createCleanEnv } from '#devnet/scenario/processes.ts'
import { until } from '#devnet/scenario/wait.ts'
import { BeaconApi } from '#devnet/scenario/watch/beacon-api.ts'
import { DutyWatch } from '#devnet/scenario/watch/duty-watch.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import { Clusters__factory, IRegistry__factory, Pools__factory } from '#typechain/index.ts'

const POOL_ID = 1
const NEW_PRODUCER_ID = 5n

/** The commands that `formatHints` prints for users to copy. */
type PrintedCommands = {
  /** Points `./openpools` at the network. */
  readonly exportLine: string
  /** These stake, withdraw, claim, create a producer's keys and register it. */
  readonly setUpCommands: readonly string[]
  /** Runs that producer's operator, and does not end. */
  readonly runCommand: string
}

/** Shows and returns the scenario's output, up to the last line of `formatHints`. */
async function readUntilLastHint(output: Readable): Promise<readonly string[]> {
  const lines: string[] = []

  for await (const line of createInterface({ input: output })) {
    console.log(line)
    lines.push(line)
    if (line.startsWith('Producer N')) break
  }

  return lines
}

function findCommands(lines: readonly string[]): PrintedCommands {
  const exportLine = lines.find((line) => line.startsWith('  export '))
  const setUpCommands = lines.filter((line) => line.startsWith('  ./openpools '))
  const runCommand = setUpCommands.pop()

  assert.ok(exportLine !== undefined && runCommand !== undefined, 'the scenario has printed no commands')
  return { exportLine, setUpCommands, runCommand }
}

/** Runs the commands in one shell, which stops at the first failure. Returns what they have printed. */
async function runInShell(commands: readonly string[], env: NodeJS.ProcessEnv): Promise<string> {
  const { stdout } = await promisify(execFile)('sh', ['-ec', commands.join('\n')], { env })
  return stdout.trim()
}

it('after npm start, its printed commands stake, withdraw and join, and the pool survives rotations', {
  timeout: 3_600_000,
}, async (t) => {
  const scenario = spawn(process.execPath, ['devnet/scenario/main.ts', '--free-ports'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const ended = once(scenario, 'exit')
  t.after(async () => {
    scenario.kill()
    await ended
  })

  const lines = await readUntilLastHint(scenario.stdout)
  assert.match(lines.join('\n'), /✓ the accounting is checked/)

  const { exportLine, setUpCommands, runCommand } = findCommands(lines)
  // The default ports may be taken on the machine that runs the tests.
  const [httpPort, p2pPort] = await reserveFreePorts({ host: '127.0.0.1', count: 2 })
  const env = {
    ...createCleanEnv(),
    OPENPOOLS_HTTP_PORT: String(httpPort),
    OPENPOOLS_LISTEN: `/ip4/127.0.0.1/tcp/${p2pPort}`,
  }
  const stdout = await runInShell([exportLine, ...setUpCommands], env)
  assert.match(stdout, /0\.49\d* ETH paid to 0x/)

  const operator = spawn('sh', ['-ec', `${exportLine}\nexec ${runCommand}`], {
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  t.after(() => operator.kill())

  const readVariable = (name: string) => runInShell([exportLine, `printenv ${name}`], env)
  const rpcUrl = await readVariable('OPENPOOLS_RPC_URL')
  const beaconUrl = await readVariable('OPENPOOLS_BEACON_URL')
  const registry = await readVariable('OPENPOOLS_REGISTRY')
  const { provider, chain } = await connectChain({ rpcUrl, beaconUrl })
  t.after(() => provider.destroy())

  const { addresses } = await IRegistry__factory.connect(registry, provider).deployment()
  const clusters = Clusters__factory.connect(addresses.clusters, provider)
  // Each draw takes four of the five producers.
  const takeoverEpoch = await until(async () => {
    assert.equal(operator.exitCode, null, 'the new operator has ended')
    assert.equal(await clusters.isRetired(POOL_ID), false, 'the pool has lost its cluster')

    const { members, takeover } = await clusters.cluster(POOL_ID)
    return members.includes(NEW_PRODUCER_ID) ? Number(takeover) : undefined
  }, t.signal)

  const beacon = new BeaconApi(beaconUrl)
  const publicKey = await Pools__factory.connect(addresses.pools, provider).publicKey(POOL_ID)
  const [validator] = await beacon.validators('head', [publicKey])
  assert.ok(validator !== undefined, 'the pool has no validator')

  const slotsPerEpoch = Number(chain.slotsPerEpoch)
  const firstSlot = takeoverEpoch * slotsPerEpoch
  const duties = new DutyWatch(beacon, { slotsPerEpoch, firstSlot })
  const slot = await until(async () => {
    await duties.catchUp((await beacon.header('head'))?.slot ?? 0)
    return duties.findAttestation(validator.index, firstSlot)
  }, t.signal)
  t.diagnostic(`the cluster with the new producer took over in slot ${firstSlot}, and attested in slot ${slot}`)
})
