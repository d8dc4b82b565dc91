import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, it } from 'node:test'
import { promisify } from 'node:util'
import { computeAddress } from 'ethers'
import { TEST_KEY } from '#common/local-chain.ts'
import { createFaultyProxy } from '#test/support/adapters/faulty-proxy.ts'
import { type ServedTestNetwork, serveTestNetwork } from '#test/support/network/served-test-network.ts'

const HARDHAT_CHAIN_ID = 31_337

describe('scripts for Hardhat', () => {
  const directory = mkdtempSync(join(tmpdir(), 'open-pools-scripts-'))
  const keyFile = join(directory, 'key')
  let network: ServedTestNetwork

  before(async () => {
    writeFileSync(keyFile, TEST_KEY, { mode: 0o600 })
    network = await serveTestNetwork(HARDHAT_CHAIN_ID)
  })
  after(async () => {
    await network?.close()
    rmSync(directory, { recursive: true })
  })

  /**
   * Runs Node with the variables that `npm run dev` prints.
   * @throws Error if it fails.
   */
  async function runNode(args: readonly string[], variables: Readonly<Record<string, string>> = {}): Promise<string> {
    const env = {
      PATH: process.env.PATH,
      HOME: process.env.HOME,
      OPENPOOLS_RPC_URL: network.url,
      OPENPOOLS_REGISTRY: network.addresses.registry,
      OPENPOOLS_KEY_FILE: keyFile,
      ...variables,
    }
    return (await promisify(execFile)(process.execPath, args, { env })).stdout
  }

  /** Runs `hardhat run` as the guides do. */
  const runScript = (name: string, variables?: Readonly<Record<string, string>>, flags: readonly string[] = []) =>
    runNode(['node_modules/.bin/hardhat', 'run', `scripts/${name}.ts`, ...flags], variables)

  it('stake.ts says in one line what is wrong', async () => {
    for (const [variables, stderr] of [
      [{ AMOUNT: '1,5' }, /^Failed: expected AMOUNT in ETH.*\n$/],
      [{ AMOUNT: '0.0001' }, /^Failed: .*0\.01 ETH.*\n$/],
      [{ OPENPOOLS_RPC_URL: 'http://127.0.0.1:9' }, /^Failed: the node is unreachable.*\n$/],
    ] as const) {
      // Hardhat prints a line after each build, so the empty output also shows that it compiled nothing.
      await assert.rejects(runScript('stake', variables), { code: 1, stdout: '', stderr })
    }
  })

  it('stake.ts, withdraw.ts and claim.ts take a stake in and out on localhost', async () => {
    const staked = await runScript('stake', { AMOUNT: '2' })
    assert.ok(staked.includes(`Staked 2.0 ETH. ${computeAddress(TEST_KEY)} now holds 2.0 bETH.`), staked)
    assert.match(await runScript('withdraw'), /Request 1 for 1\.999 ETH is queued/)

    await network.payRequests()
    assert.match(await runScript('claim'), /Claimed 1\.999 ETH from request 1/)
  })

  it('withdraw.ts warns against a retry if the node fails after it has accepted the request', async (t) => {
    await runScript('stake', { AMOUNT: '2' })

    const proxy = createFaultyProxy(network.url, (method) =>
      method === 'eth_getLogs' ? { code: -32_000, message: 'no logs' } : undefined,
    )
    await proxy.start()
    t.after(() => proxy.stop())

    await assert.rejects(runScript('withdraw', { OPENPOOLS_RPC_URL: proxy.url }), { stderr: /may have gone through/ })
  })

  it('stake.ts on the network "fork" sends nothing to the forked chain', async () => {
    const blockNumber = await network.provider.getBlockNumber()
    assert.match(await runScript('stake', {}, ['--network', 'fork']), /Staked 1\.0 ETH/)
    assert.equal(await network.provider.getBlockNumber(), blockNumber)
  })

  it('hardhat test runs our fork test on the chain in OPENPOOLS_RPC_URL, and sends nothing to it', async () => {
    const blockNumber = await network.provider.getBlockNumber()
    const output = await runNode(['node_modules/.bin/hardhat', 'test', '--no-compile', 'test/fork/staking.ts'])
    assert.ok(output.includes(`a fork of block ${blockNumber}`), output)
    assert.equal(await network.provider.getBlockNumber(), blockNumber)
  })
})
