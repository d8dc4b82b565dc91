import assert from 'node:assert/strict'
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { it } from 'node:test'
import { parseEnv, promisify } from 'node:util'
import { connectChain } from '#deploy/chain.ts'
import { createCleanEnv } from '#devnet/scenario/processes.ts'
import { until } from '#devnet/scenario/wait.ts'
import { BeaconApi } from '#devnet/scenario/watch/beacon-api.ts'
import { DutyWatch } from '#devnet/scenario/watch/duty-watch.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import { Clusters__factory, IRegistry__factory } from '#typechain/index.ts'

const POOL_ID = 1
const NEW_PRODUCER_ID = 5n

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

  let output = ''

  for await (const line of createInterface({ input: scenario.stdout })) {
    console.log(line)
    output += `${line}\n`
    if (line.startsWith('Producer N')) break
  }

  assert.match(output, /✓ the accounting is checked/)

  const [exportLine = '', ...commands] = output.match(/(?<=^ {2})(export|\.\/openpools) .*/gm) ?? []
  const runCommand = commands.pop()
  // The default ports may be taken on the machine that runs the tests.
  const [httpPort, p2pPort] = await reserveFreePorts({ host: '127.0.0.1', count: 2 })
  const env = {
    ...createCleanEnv(),
    OPENPOOLS_HTTP_PORT: String(httpPort),
    OPENPOOLS_LISTEN: `/ip4/127.0.0.1/tcp/${p2pPort}`,
  }
  const { stdout } = await promisify(execFile)('sh', ['-ec', [exportLine, ...commands].join('\n')], { env })
  assert.match(stdout, /0\.49\d* ETH paid to 0x/)

  const operator = spawn('sh', ['-ec', `${exportLine}\nexec ${runCommand}`], {
    env,
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  t.after(() => operator.kill())

  const variables = parseEnv(exportLine.replaceAll(' OPENPOOLS_', '\nOPENPOOLS_').replace('export\n', ''))
  const {
    OPENPOOLS_RPC_URL: rpcUrl = '',
    OPENPOOLS_BEACON_URL: beaconUrl = '',
    OPENPOOLS_REGISTRY: registry = '',
  } = variables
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

  const validator = Number(/is validator (\d+)/.exec(output)?.[1])
  const beacon = new BeaconApi(beaconUrl)
  const slotsPerEpoch = Number(chain.slotsPerEpoch)
  const firstSlot = takeoverEpoch * slotsPerEpoch
  const duties = new DutyWatch(beacon, { slotsPerEpoch, firstSlot })
  const slot = await until(async () => {
    await duties.catchUp((await beacon.header('head'))?.slot ?? 0)
    return duties.findAttestation(validator, firstSlot)
  }, t.signal)
  t.diagnostic(`the cluster with the new producer took over in slot ${firstSlot}, and attested in slot ${slot}`)
})
