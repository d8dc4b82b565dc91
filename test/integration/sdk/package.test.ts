import assert from 'node:assert/strict'
import { execFile, execFileSync, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { getLatestView } from '#client/network.ts'
import { BINDINGS } from '#deploy/plan.ts'
import { DEVNET_CHAIN_ID, serveTestNetwork } from '#test/support/network/served-test-network.ts'
import { installPackage, makePackage } from '#tools/support/package.ts'

/** The functions and classes in the API reference. TypeDoc ends the heading of a function with `()`. */
const API = ['open-pools-client', 'open-pools-client/testing'].flatMap((entry) => {
  const page = readFileSync(`docs/reference/package/${entry.replace('/', '.')}.md`, 'utf8')
  const groups = page.split(/^## /m).filter((group) => /^(Functions|Classes)\n/.test(group))

  return groups
    .flatMap((group) => group.split(/^### /m).slice(1))
    .map((section) => ({
      entry,
      name: /^\w+/.exec(section)?.[0] ?? '',
      isFunction: /^\w+\(\)/.test(section),
      example: /^#### Example\n\n```ts\n(.*?)^```/ms.exec(section)?.[1],
    }))
})
const listValueNames = (entry: string): readonly string[] =>
  API.filter((item) => item.entry === entry).map(({ name }) => name)

/** The programs of the README. This repository does not depend on viem, so that one is left out. */
const README_PROGRAMS = [...readFileSync('sdk/README.md', 'utf8').matchAll(/^```ts\n([\s\S]*?)^```/gm)]
  .map(([, code = '']) => code)
  .filter((code) => !code.includes("from 'viem'"))

/** Declares the names that the examples of the API reference take for granted. */
const EXAMPLE_PRELUDE = `
import { formatEther, JsonRpcProvider, parseEther, type Signer } from 'ethers'
import { ${listValueNames('open-pools-client').join(', ')} } from 'open-pools-client'
import type { BlockView, Network, Overview } from 'open-pools-client'
import { ${listValueNames('open-pools-client/testing').join(', ')} } from 'open-pools-client/testing'
declare const provider: JsonRpcProvider, signer: Signer, account: string, registry: string
declare const network: Network, view: BlockView, overview: Overview
`

/** viem takes only \`0x\${string}\` for addresses and calldata. */
const TYPE_CHECKS = `
import { type StakingPool, StakingPool__factory } from 'open-pools-client/typechain'
const { to, data } = deposit(network, 1n)
const hex: readonly \`0x\${string}\`[] = [to, data, network.addresses.rateAdapter]
const pool: StakingPool = StakingPool__factory.connect(network.addresses.stakingPool, signer)
const maxDeposit: bigint = await pool.maxDeposit()
// @ts-expect-error The types are exact, not any.
await pool.sharesOf()
// @ts-expect-error
await view.read('stakingPool', 'sharesOf')
`

const LIST_EXPORTS = `
import * as main from 'open-pools-client'
import * as abis from 'open-pools-client/abis'
import * as testing from 'open-pools-client/testing'
import * as typechain from 'open-pools-client/typechain'
const factoryAbis = Object.fromEntries(Object.entries(typechain).map(([name, { abi }]) => [name, abi]))
console.log(JSON.stringify({ factoryAbis, main: Object.keys(main), testing: Object.keys(testing), typechain: Object.keys(typechain), abis }))
`

/** Opens the network through a bare EIP-1193 provider. */
const TOO_LARGE_DEPOSIT = `
import { JsonRpcProvider, parseEther } from 'ethers'
import { openNetwork } from 'open-pools-client'
import { WrappedBondEther__factory } from 'open-pools-client/typechain'
const node = new JsonRpcProvider(process.env.OPENPOOLS_RPC_URL)
const { addresses } = await openNetwork({ request: ({ method, params }) => node.send(method, params) }, process.env.OPENPOOLS_REGISTRY)
const signer = await node.getSigner()
const wrapper = WrappedBondEther__factory.connect(addresses.wrappedBondEther, signer)
await wrapper.depositEth.staticCall(signer, { value: parseEther('9000') }).catch(({ revert }) => console.log(revert?.name))
`

it('each function of the package has an example', () => {
  const undocumented = API.filter(({ isFunction, example }) => isFunction && example === undefined)
  assert.deepEqual(undocumented, [])
})

describe('the packed package, installed in another project', () => {
  const directory = mkdtempSync(join(tmpdir(), 'open-pools-client-'))
  const project = join(directory, 'project')

  before(() => {
    mkdirSync(project)

    const manifest = { type: 'module', dependencies: { ethers: '6', '@types/node': '24' } }
    writeFileSync(join(project, 'package.json'), JSON.stringify(manifest))
    installPackage(makePackage(join(directory, 'packed')), project)
  })
  after(() => rmSync(directory, { recursive: true }))

  it('exports what the API reference lists, and the ABI and the factory of each contract', () => {
    writeFileSync(join(project, 'exports.js'), LIST_EXPORTS)

    const output = execFileSync(process.execPath, ['exports.js'], {
      cwd: project,
      encoding: 'utf8',
      maxBuffer: 2 ** 24,
    })
    const { abis, factoryAbis, ...names } = JSON.parse(output)
    assert.deepEqual(names, {
      main: listValueNames('open-pools-client').toSorted(),
      testing: listValueNames('open-pools-client/testing').toSorted(),
      typechain: Object.values(BINDINGS)
        .map(({ name }) => name)
        .toSorted(),
    })
    assert.equal(Object.keys(abis).length, Object.keys(BINDINGS).length)

    for (const [contract, { name, abi }] of Object.entries(BINDINGS)) {
      const shipped: readonly { readonly type: string }[] = abis[`${contract}Abi`]
      assert.deepEqual(shipped.slice(0, abi.length), abi)
      assert.ok(shipped.slice(abi.length).every(({ type }) => type === 'error'))
      assert.deepEqual(factoryAbis[name], shipped)
    }
  })

  it('compiles the examples of the API reference and of the README', () => {
    const examples = API.flatMap(({ example }) => (example === undefined ? [] : [`{\n${example}\n}`]))
    const programs = [[EXAMPLE_PRELUDE, TYPE_CHECKS, ...examples].join('\n'), ...README_PROGRAMS]
    const files = programs.map((_, index) => `example-${index}.ts`)
    for (const [index, file] of files.entries()) writeFileSync(join(project, file), programs[index] ?? '')

    const options = '--noEmit --strict --skipLibCheck --module nodenext --types node'.split(' ')
    const tsc = resolve('node_modules/.bin/tsc')
    const { status, stdout } = spawnSync(process.execPath, [tsc, ...options, ...files], {
      cwd: project,
      encoding: 'utf8',
    })
    assert.equal(status, 0, stdout)
  })

  it('runs the README’s programs for the APR and a statement, and names an error that a call raises in another contract', async (t) => {
    const network = await serveTestNetwork(DEVNET_CHAIN_ID)
    t.after(() => network.close())

    const env = { OPENPOOLS_RPC_URL: network.url, OPENPOOLS_REGISTRY: network.addresses.registry }

    const run = async (program = '') => {
      writeFileSync(join(project, 'program.ts'), program)
      return (await promisify(execFile)(process.execPath, ['program.ts'], { cwd: project, env })).stdout
    }

    assert.match(await run(README_PROGRAMS[1]), /APR.*\nA request made now is not paid before \d{4}-/)
    assert.match(await run(README_PROGRAMS[2]), /^time \(UTC\),type,bond change.*,closing,/s)
    assert.equal(await run(TOO_LARGE_DEPOSIT), 'MaxDepositExceeded\n')
  })

  it('runs the README’s program that stakes, withdraws and claims with ethers', async (t) => {
    const network = await serveTestNetwork(DEVNET_CHAIN_ID)
    t.after(() => network.close())
    writeFileSync(join(project, 'readme.ts'), README_PROGRAMS[0] ?? '')

    const env = { OPENPOOLS_RPC_URL: network.url, OPENPOOLS_REGISTRY: network.addresses.registry }
    const running = promisify(execFile)(process.execPath, ['readme.ts'], { cwd: project, env, signal: t.signal })

    const payWhenRequested = async () => {
      const isRequested = async () => (await (await getLatestView(network)).read('stakingPool', 'lastRequestId')) > 0n
      while (!(await isRequested())) await sleep(100, undefined, { signal: t.signal })
      await network.payRequests()
    }

    const [{ stdout }] = await Promise.all([running, payWhenRequested()])
    assert.equal(stdout, 'Claimed 0.49975 ETH\n')
  })
})
