import assert from 'node:assert/strict'
import { it } from 'node:test'
import { toQuantity } from 'ethers'
import { network as hardhat } from 'hardhat'
import type { RequestArguments } from 'hardhat/types/providers'
import { getLatestView, openNetwork } from '#client/network.ts'
import { getLookbackStart, getPaidTerms } from '#client/reads/producers.ts'
import { deployTestNetwork } from '#sdk/testing.ts'
import { serveRpc } from '#test/support/chain/rpc-server.ts'
import { LIDO } from '#test/support/large-network/network.ts'
import { BLOCKS_PER_YEAR, createOldLogs, type RpcFilter } from '#test/support/large-network/old-logs.ts'

it('getPaidTerms searches two terms of 18,750 pools, although the node limits the logs in an answer', async (t) => {
  const { provider, networkHelpers } = await hardhat.create()
  const deployed = await deployTestNetwork(provider)
  const getOldLogs = createOldLogs(deployed, LIDO, (await networkHelpers.time.latestBlock()) + 1)
  await provider.request({ method: 'hardhat_mine', params: [toQuantity(BLOCKS_PER_YEAR)] })

  async function request(question: RequestArguments): Promise<unknown> {
    const result = await provider.request(question)
    if (question.method !== 'eth_getLogs') return result

    const [filter] = question.params as readonly [RpcFilter]
    return [...result, ...getOldLogs(filter)]
  }

  const node = await serveRpc({ provider: { request } })
  t.after(() => node.close())
  const network = await openNetwork(node.url, deployed.addresses.registry)
  const view = await getLatestView(network)

  const terms = await getPaidTerms(network, view, [], 1, getLookbackStart(network, view, 2))

  // A producer has 3.2 seats, and only the terms that began in the first half of the search have ended.
  assert.ok(terms.length === 3 || terms.length === 4, `${terms.length} terms`)
  for (const { participation } of terms) assert.equal(participation, 0.99)
})
