import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { after, before, describe, it } from 'node:test'
import { promisify } from 'node:util'
import { toQuantity, ZeroAddress } from 'ethers'
import { network } from 'hardhat'
import { createHardhatRuntimeEnvironment } from 'hardhat/hre'
import { LOCAL_CHAINS } from '#common/local-chain.ts'
import { listen } from '#devnet/dev/hardhat-server.ts'
import { type DevNetwork, startDevNetwork, TEST_ACCOUNT } from '#devnet/dev/network.ts'
import { JsonRpc } from '#rpc/json-rpc.ts'
import exampleConfig from '#sdk/examples/hardhat.config.ts'
import { StakingPool__factory } from '#typechain/index.ts'

const { PATH, HOME } = process.env
const example = await createHardhatRuntimeEnvironment(exampleConfig)

/** Runs a shell's command line and returns its output. Rejects if the command fails. */
async function type(line: string, variables: Readonly<Record<string, string>> = {}): Promise<string> {
  return (await promisify(execFile)('sh', ['-ec', line], { env: { PATH, HOME, ...variables } })).stdout
}

async function serveEmptyChain(chainId: number) {
  const server = await network.createServer({ override: { chainId, loggingEnabled: false } }, '127.0.0.1', 0)
  const { port, close } = await listen(server)
  return { port, url: `http://127.0.0.1:${port}`, close }
}

for (const [project, networks] of Object.entries({ 'this project': network, 'the example project': example.network })) {
  for (const chainId of LOCAL_CHAINS) {
    it(`a fork of chain ${chainId} in ${project} answers a call before it has mined a block`, async (t) => {
      const { url, close } = await serveEmptyChain(Number(chainId))
      t.after(close)
      const fork = await networks.create({ network: 'fork', override: { forking: { url } } })
      t.after(() => fork.close())

      assert.equal(await fork.provider.request({ method: 'eth_call', params: [{ to: ZeroAddress }] }), '0x')
    })
  }
}

describe('a fork of a fresh npm run dev', () => {
  const CACHED_BLOCK = 1
  let dev: DevNetwork

  async function readHashOnFork(url: string, blockNumber: number) {
    const fork = await network.create({ network: 'fork', override: { forking: { url, blockNumber } } })
    const block = await fork.ethers.provider.getBlock(blockNumber)
    await fork.close()
    return block?.hash
  }

  before(async () => {
    const earlier = await serveEmptyChain(31_337)
    // Hardhat caches only blocks that are at least 128 deep.
    await new JsonRpc(earlier.url).request('hardhat_mine', [toQuantity(200)])
    await readHashOnFork(earlier.url, CACHED_BLOCK)
    await earlier.close()

    dev = await startDevNetwork(earlier.port)
  })
  after(() => dev?.close())

  it('passes a plain test under npx hardhat test', async () => {
    const variables = { OPENPOOLS_RPC_URL: dev.rpcUrl, OPENPOOLS_REGISTRY: dev.addresses.registry }

    assert.match(await type('npx hardhat test --no-compile test/fork/plain.ts', variables), /1 passing/)
  })

  it('contains the whole starting state without a block number', async (t) => {
    const fork = await network.create({ network: 'fork', override: { forking: { url: dev.rpcUrl } } })
    t.after(() => fork.close())
    const { provider } = fork.ethers

    const laterLogs = await dev.provider.getLogs({ fromBlock: (await provider.getBlockNumber()) + 1 })
    assert.equal(laterLogs.length, 0, 'events after the forked block')
    assert.ok((await StakingPool__factory.connect(dev.addresses.stakingPool, provider).balanceOf(TEST_ACCOUNT)) > 0n)
  })

  it('gets no cached block of an earlier chain on the same port', async () => {
    const block = await dev.provider.getBlock(CACHED_BLOCK)

    assert.equal(await readHashOnFork(dev.rpcUrl, CACHED_BLOCK), block?.hash)
  })
})

it('npm run test:fork passes without the variables of a running network', async () => {
  assert.match(await type('npm run test:fork'), /3 passing/)
})
