import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import {
  encryptKeystoreJson,
  getCreateAddress,
  HDNodeWallet,
  type JsonRpcProvider,
  type TransactionRequest,
  Wallet,
} from 'ethers'
import { END_DATE_NOTICE } from '#client/messages/notices.ts'
import { readChainFacts } from '#deploy/chain.ts'
import { buildStandardJsonInput } from '#deploy/compiler.ts'
import { deployNetwork } from '#deploy/deploy.ts'
import type { ExplorerEntry } from '#deploy/explorer.ts'
import { readParameters } from '#deploy/parameters.ts'
import { BINDINGS, CONTRACT_NAMES, type NetworkAddresses } from '#deploy/plan.ts'
import { verifyDeployment } from '#deploy/verify/verify.ts'
import { type RunningChain, startChain } from '#devnet/chain/start-chain.ts'
import { connectProvider } from '#ethereum/execution/provider.ts'
import { createFaultyProxy } from '#test/support/adapters/faulty-proxy.ts'
import { openpools, openpoolsShared } from '#test/support/processes/operator-process.ts'

const devnet = readParameters('devnet')
const PASSWORD = 'correct horse battery staple'

/** Replaces what one of the deployment's transactions creates. */
class Tampering extends Wallet {
  tamper: (data: string, index: number) => string = (data) => data
  #index = 0

  override populateTransaction(transaction: TransactionRequest) {
    return super.populateTransaction({ ...transaction, data: this.tamper(String(transaction.data), this.#index++) })
  }
}

describe('openpools deploy and verify on a real chain', () => {
  const dir = mkdtempSync(join(tmpdir(), 'open-pools-verify-'))
  const keyFile = join(dir, 'key.json')
  const passwordFile = join(dir, 'password')
  let chain: RunningChain
  let provider: JsonRpcProvider
  let addresses: NetworkAddresses
  let deployOutput: string
  let clients: readonly string[]
  const wallet = (index: number) => HDNodeWallet.fromPhrase(chain.mnemonic, undefined, `m/44'/60'/0'/0/${index}`)

  before(async () => {
    chain = await startChain()
    provider = await connectProvider(chain.executionUrl)
    clients = ['--rpc-url', chain.executionUrl, '--beacon-url', chain.beaconUrl]

    const { address, privateKey } = wallet(0)
    writeFileSync(keyFile, await encryptKeystoreJson({ address, privateKey }, PASSWORD, { scrypt: { N: 1_024 } }))
    writeFileSync(passwordFile, `${PASSWORD}\n`)
    await deployThroughFaultyProxy()
  })

  /** Creates the deployment that all tests share. */
  async function deployThroughFaultyProxy(): Promise<void> {
    let sent = 0
    const proxy = createFaultyProxy(chain.executionUrl, (method) => {
      if (sent > 0 || method === 'eth_sendRawTransaction') sent++
      return sent % 8 === 7 ? 'unheard' : undefined
    })
    await proxy.start()

    const { status, stdout, stderr } = await openpools(
      ['deploy', '--yes', '--json', '--standard-json', `${keyFile}.input`],
      {
        OPENPOOLS_RPC_URL: proxy.url,
        OPENPOOLS_BEACON_URL: chain.beaconUrl,
        OPENPOOLS_KEY_FILE: keyFile,
        OPENPOOLS_KEY_PASSWORD_FILE: passwordFile,
        OPENPOOLS_NETWORK: 'devnet',
      },
    )
    await proxy.stop()
    assert.equal(status, 0, stderr)

    addresses = JSON.parse(stdout) as NetworkAddresses
    deployOutput = stderr
  }

  after(async () => {
    provider?.destroy()
    await chain?.stop()
    rmSync(dir, { recursive: true, force: true })
  })

  it('deploy works with an encrypted wallet and flags from the environment, although requests get lost', () => {
    assert.deepEqual(JSON.parse(readFileSync(`${keyFile}.input`, 'utf8')), buildStandardJsonInput())
    // The address is printed before anything is sent, so that an interrupted deployment can be found.
    assert.ok(deployOutput.includes(`\nThe registry will be ${addresses.registry}.`), deployOutput)
    assert.deepEqual(Object.keys(addresses).sort(), [...CONTRACT_NAMES].sort())
  })

  it('deploy shows the end date in its summary', () => {
    assert.ok(deployOutput.includes(END_DATE_NOTICE.join(': ')), deployOutput)
  })

  it('deploy writes the name and the arguments with which the chain has seen each contract created', async () => {
    const entries = JSON.parse(readFileSync(join(dir, 'constructor-arguments.json'), 'utf8')) as ExplorerEntry[]
    const { sources } = buildStandardJsonInput()
    const creations = new Map<string, string>()

    for (let number = await provider.getBlockNumber(); number > 0; number--) {
      const block = await provider.getBlock(number, true)
      for (const sent of block?.prefetchedTransactions ?? []) creations.set(getCreateAddress(sent), sent.data)
    }

    for (const key of CONTRACT_NAMES) {
      const entry = entries.find(({ address }) => address === addresses[key])
      const [path = '', name] = entry?.contract.split(':') ?? []
      assert.match(sources[path]?.content ?? '', new RegExp(`^contract ${name}\\b`, 'm'))
      assert.equal(creations.get(addresses[key]), `${BINDINGS[key].bytecode}${entry?.constructorArguments}`, key)
    }
  })

  it('deploy names the same network and sends nothing if it is run again', async () => {
    const nonce = await provider.getTransactionCount(wallet(0).address)
    const files = ['--key-file', keyFile, '--key-password-file', passwordFile, '--standard-json', `${keyFile}.input`]
    const { status, stdout, stderr } = await openpoolsShared([
      'deploy',
      '--yes',
      '--network',
      'devnet',
      ...clients,
      ...files,
    ])
    assert.equal(status, 0, stderr)
    assert.match(stdout, new RegExp(`^already deployed.*init --registry ${addresses.registry}`, 's'))
    assert.equal(await provider.getTransactionCount(wallet(0).address, 'pending'), nonce)
  })

  it('deploy --print needs no key, and prints one creation for each contract', async () => {
    const flags = ['--print', '--from', wallet(5).address, '--network', 'devnet', ...clients]

    const { status, stdout, stderr } = await openpoolsShared(['deploy', ...flags])

    assert.equal(status, 0, stderr)
    assert.equal(stdout.trim().split('\n').length, CONTRACT_NAMES.length)
  })

  it('deploy --print writes the constructor arguments once the contracts exist', async () => {
    const folder = mkdtempSync(join(dir, 'printed-'))
    const flags = ['--print', '--from', wallet(0).address, '--network', 'devnet', ...clients]

    const { status, stderr } = await openpoolsShared(['deploy', ...flags, '--standard-json', join(folder, 'input')])

    assert.equal(status, 0, stderr)
    assert.ok(readFileSync(join(folder, 'constructor-arguments.json'), 'utf8').includes(addresses.registry))
  })

  it('verify prints every contract and every parameter', async () => {
    const flags = [...clients, '--registry', addresses.registry]
    const { status, stdout, stderr } = await openpoolsShared(['verify', ...flags])
    assert.equal(status, 0, stdout + stderr)
    assert.match(stdout, /^chain \d+, deployed at block \d+ with the parameters of devnet$/m)
    for (const name of CONTRACT_NAMES)
      assert.match(stdout, new RegExp(`^${name} +${addresses[name]} +0x[0-9a-f]{64} +as compiled$`, 'm'))
    assert.match(stdout, /^maxPoolSize +96 ETH$/m)
    assert.match(stdout, /^fee +10%$/m)
    assert.match(stdout, /^term +20 epochs$/m)
    assert.match(stdout, /^unbondingPeriod +\d+ s \(\d+ minutes; 40 epochs at genesis\)$/m)
    assert.match(stdout, /SLOTNUM \(EIP-7843\).*adoptSlotNumber/)
    assert.match(stdout, /^cdtEmission +150000000 CDT a year$/m)
    assert.match(stdout, /^slotsPerEpoch +4 slots$/m)

    const { parameters } = JSON.parse((await openpoolsShared(['verify', ...flags, '--json'])).stdout) as {
      readonly parameters: Record<string, string>
    }
    for (const name of Object.keys(parameters)) assert.match(stdout, new RegExp(`^${name} `, 'm'))
    assert.equal(parameters.maxPoolSize, String(devnet.maxPoolSize))
  })

  it('verify accepts custom parameters only with their file, and marks them as custom', async () => {
    const own = join(dir, 'own.json')
    const content = JSON.parse(readFileSync('deploy/parameters/devnet.json', 'utf8')) as Record<string, object>
    content.wei = { ...content.wei, minDeposit: String(2n * 10n ** 16n) }
    content.numbers = { ...content.numbers, minProducers: 9 }
    writeFileSync(own, JSON.stringify(content))

    const account = ['--key-file', keyFile, '--key-password-file', passwordFile]
    const deployed = await openpoolsShared([
      'deploy',
      '--yes',
      '--json',
      '--standard-json',
      `${keyFile}.input`,
      ...clients,
      ...account,
      '--parameters',
      own,
    ])
    assert.equal(deployed.status, 0, deployed.stderr)

    const flags = ['verify', ...clients, '--registry', (JSON.parse(deployed.stdout) as NetworkAddresses).registry]
    const verified = await openpoolsShared([...flags, '--parameters', own])
    assert.equal(verified.status, 0, verified.stderr)
    assert.match(verified.stdout, /with the parameters of \S+own\.json: a custom set, not one of this project’s\./)
    assert.match(verified.stdout, /^minDeposit +0\.02 ETH$/m)

    const { stderr } = await openpoolsShared(flags)
    assert.match(stderr, /neither the chain’s nor those of devnet: minDeposit, minProducers\n$/)
  })

  it('verify fails at an address without a registry', async () => {
    for (const other of [addresses.stakingPool, `0x${'11'.repeat(20)}`]) {
      const { status, stderr } = await openpoolsShared(['verify', ...clients, '--registry', other])
      assert.equal(status, 1)
      assert.match(stderr, /^openpools: there is no Open Pools registry at 0x[0-9a-fA-F]{40}\n$/)
    }
  })

  it('verify fails if a contract has other code or other constructor arguments', async () => {
    const facts = await readChainFacts(chain.beaconUrl)
    const signer = new Tampering(wallet(1).privateKey, provider)
    const windDown = CONTRACT_NAMES.indexOf('windDown')
    const adapter = CONTRACT_NAMES.indexOf('rateAdapter')
    const views = CONTRACT_NAMES.indexOf('views')
    const created: string[] = []

    signer.tamper = (data, index) => {
      created.push(data)
      // The first is this source with another parameter: the same code. The second is another, smaller contract.
      if (index === windDown) return `${data.slice(0, -1)}3`
      return index === views ? (created[adapter] ?? '') : data
    }

    const { addresses: tampered } = await deployNetwork({ signer, chain: facts, parameters: devnet })
    const { contracts } = await verifyDeployment(provider, tampered.registry)
    const faulty = Object.fromEntries(
      contracts.filter(({ faults }) => faults.length > 0).map(({ name, faults }) => [name, faults.join('; ')]),
    )
    assert.deepEqual(Object.keys(faulty).sort(), ['views', 'windDown'])
    assert.match(faulty.windDown ?? '', /^it was not created by this source/)
    assert.match(faulty.views ?? '', /its code is not this source’s/)

    const { status, stdout, stderr } = await openpoolsShared(['verify', ...clients, '--registry', tampered.registry])
    assert.equal(status, 1)
    assert.match(stdout, /^windDown .*it was not created by this source/m)
    assert.match(stderr, /^openpools: this is not what this source deploys: /)
  })

  it('verify fails if an attacker deploys the genuine code with another deposit contract', async () => {
    const facts = await readChainFacts(chain.beaconUrl)
    const forged = { ...facts, depositContract: `0x${'11'.repeat(20)}` }
    const thief = wallet(2).connect(provider)
    const { addresses: stolen, contracts } = await deployNetwork({ signer: thief, chain: forged, parameters: devnet })
    const { status, stdout, stderr } = await openpoolsShared(['verify', ...clients, '--registry', stolen.registry])
    assert.equal(status, 1)
    assert.equal(stdout.match(/ as compiled$/gm)?.length, contracts.length)
    assert.match(
      stdout,
      new RegExp(`^depositContract +${forged.depositContract} +expected ${facts.depositContract}$`, 'm'),
    )
    assert.match(stderr, /^openpools: .*neither the chain’s nor those of devnet: depositContract\n$/)
  })

  it('deploy sends nothing if the account has too little ETH', async () => {
    const chainFacts = await readChainFacts(chain.beaconUrl)
    const unfunded = Wallet.createRandom(provider)
    await assert.rejects(deployNetwork({ signer: unfunded, chain: chainFacts, parameters: devnet }), {
      code: 'BALANCE_TOO_LOW',
      message: /holds 0 ETH, .*fund it/,
    })
    assert.equal(await unfunded.getNonce('pending'), 0)
  })
})
