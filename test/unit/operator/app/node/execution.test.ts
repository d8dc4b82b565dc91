import assert from 'node:assert/strict'
import { describe, it, type TestContext } from 'node:test'
import { toBeHex, ZeroHash } from 'ethers'
import { getInterface } from '#client/abi/contracts.ts'
import { silentLog } from '#common/log.ts'
import type { ChainSpec } from '#ethereum/ports/beacon.ts'
import { connectExecution } from '#operator/app/node/execution.ts'
import { rpcServer } from '#test/support/adapters/json-rpc.ts'
import { encodeDeployment } from '#test/support/adapters/signer-client.ts'
import { memoryStore } from '#test/support/operator/pay.ts'
import { DEPLOYMENT } from '#test/support/signer-chain.ts'

const GENESIS = { number: '0x0', hash: toBeHex(1, 32), parentHash: ZeroHash, timestamp: '0x0', gasLimit: '0x1' }
const spec = {
  depositChainId: DEPLOYMENT.chainId,
  genesisTimeMs: DEPLOYMENT.genesisTime * 1_000,
  slotDurationMs: DEPLOYMENT.secondsPerSlot * 1_000,
  slotsPerEpoch: DEPLOYMENT.slotsPerEpoch,
} as ChainSpec

/** Starts an operator twice, with the deployment read from one of two clients. Counts the second start's calls. */
async function countCallsAfterRestart(t: TestContext, best: 'first' | 'second'): Promise<number> {
  let calls = 0
  const servers = [1, 2].map(() =>
    rpcServer({
      eth_chainId: () => toBeHex(DEPLOYMENT.chainId),
      eth_getBlockByNumber: () => GENESIS,
      eth_call: ({ data }: { readonly data: string }) => {
        calls++
        const isDeployment = getInterface('registry').parseTransaction({ data })?.name === 'deployment'
        return isDeployment ? encodeDeployment() : ZeroHash
      },
    }),
  )
  await Promise.all(servers.map((server) => server.start()))
  t.after(() => Promise.all(servers.map((server) => server.stop())))

  const urls = servers.map(({ url }) => url)
  const bestFirst = best === 'first' ? urls : urls.toReversed()
  const { registry } = DEPLOYMENT.addresses
  const connection = { urls, bestFirst, registry, spec, store: memoryStore(), log: silentLog }
  const { storeDeployment } = await connectExecution(connection, t.signal)
  storeDeployment()

  calls = 0
  await connectExecution(connection, t.signal)
  return calls
}

describe('connectExecution', () => {
  it('stores the first client’s deployment, so that the next start does not read it', async (t) => {
    assert.equal(await countCallsAfterRestart(t, 'first'), 0)
  })

  it('does not store a fallback’s deployment', async (t) => {
    assert.notEqual(await countCallsAfterRestart(t, 'second'), 0)
  })
})
