import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { readChainFacts } from '#deploy/chain.ts'
import { deployNetwork } from '#deploy/deploy.ts'
import { readParameters } from '#deploy/parameters.ts'
import type { RunningChain } from '#devnet/chain/start-chain.ts'
import { reserveFreePorts } from '#ethereum/endpoints/free-ports.ts'
import { connectProvider } from '#ethereum/execution/provider.ts'
import type { Random } from '#test/support/simulation/random.ts'
import { connectDeployer } from '../support/contracts/deployer.ts'
import { createPasswordFolder } from '../support/passwords.ts'
import { OperatorProcess, openpools } from '../support/processes/operator-process.ts'
import { CorruptingProxy } from './relay.ts'

/**
 * Runs the real operator while the responses of both its clients are corrupted for `ms`. Returns how many were
 * corrupted.
 * @throws Error if the operator exits, or does not become ready again afterwards.
 */
export async function fuzzOperatorEndpoints(
  chain: RunningChain,
  { random, ms }: { readonly random: Random; readonly ms: number },
): Promise<number> {
  const { folder, passwordFile } = createPasswordFolder()
  const keys = ['--data-dir', join(folder, 'operator'), '--password-file', passwordFile]
  const [port = 0, httpPort = 0] = await reserveFreePorts({ host: '127.0.0.1', count: 2 })
  const address = `/ip4/127.0.0.1/tcp/${port}`
  const provider = await connectProvider(chain.executionUrl)
  const signer = connectDeployer(provider)
  const facts = await readChainFacts(chain.beaconUrl)
  const { addresses } = await deployNetwork({ signer, chain: facts, parameters: readParameters('devnet') })
  provider.destroy()

  const owner = join(folder, 'owner')
  writeFileSync(owner, signer.privateKey)

  const registry = ['--registry', addresses.registry]
  const registration = [
    '--rpc-url',
    chain.executionUrl,
    '--owner-key-file',
    owner,
    '--fund-operator',
    '5',
    '--address',
    address,
  ]

  for (const args of [
    ['init', ...keys, '--phrase-file', join(folder, 'phrase'), '--light-kdf'],
    ['register', ...keys, ...registry, ...registration, '--yes'],
  ]) {
    const { status, stderr } = await openpools(args)
    if (status !== 0) throw new Error(stderr)
  }

  const relays = await Promise.all(
    [chain.beaconUrl, chain.executionUrl].map((url) => new CorruptingProxy(url, random.fork()).start()),
  )
  const [beacon, execution] = relays
  const urls = ['--beacon-url', beacon?.url ?? '', '--rpc-url', execution?.url ?? '']
  const operator = new OperatorProcess({ args: [...keys, ...registry, ...urls, '--listen', address], httpPort })

  try {
    await operator.until('ready', ({ ready }) => ready)
    for (const relay of relays) relay.isCorrupting = true
    await sleep(ms)
    for (const relay of relays) relay.isCorrupting = false

    const seen = (await operator.status())?.head.block ?? 0
    await operator.until('ready again', ({ ready, head }) => ready && (head.block ?? 0) > seen, 120)
    if (/unhandled error/.test(operator.output)) throw new Error(`an error that nobody handled:\n${operator.output}`)
    return relays.reduce((sum, { mutated }) => sum + mutated, 0)
  } finally {
    await operator.stop('SIGKILL')
    for (const relay of relays) relay.stop()
    rmSync(folder, { recursive: true, force: true })
  }
}
