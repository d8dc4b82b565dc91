import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { after, before, describe, it } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Block } from 'ethers'
import { connectProvider } from '../../ethereum/execution/provider.ts'
import { until } from '../support/adapters/wait.ts'
import { type ChainCluster, FEE_RECIPIENT, startChainCluster } from '../support/processes/chain-cluster.ts'

/** What the local chain's builder pays. */
const PRICE = 10n ** 17n
const PAUSE_MS = 200
const PATIENCE_MS = 600_000
/** A builder's block takes some messages more than others. */
const SLOT_SECONDS = 4

describe('blocks of builders', { timeout: 1_800_000 }, () => {
  const relay = { isSilent: false, withholds: false }
  // This is the operator's way from the beacon node to the relay.
  const way = createServer((request, response) => {
    if (relay.isSilent) return
    const isRefused = cluster === undefined || (relay.withholds && request.url?.endsWith('/blinded_blocks'))
    if (isRefused) response.writeHead(400).end()
    else cluster?.relay.pass(request, response)
  })
  let cluster: ChainCluster | undefined

  before(async () => {
    await new Promise<void>((resolve) => way.listen(0, '127.0.0.1', resolve))
    const builderUrl = `http://127.0.0.1:${(way.address() as AddressInfo).port}`
    cluster = await startChainCluster({ builderUrl, slotSeconds: SLOT_SECONDS })
  })
  after(async () => {
    way.closeAllConnections()
    way.close()
    await cluster?.stop()
  })

  it('pay the pool, and local blocks come when the relay is silent or keeps the payload', async () => {
    if (cluster === undefined) return assert.fail()
    const { chain, node, validatorIndex, services } = cluster
    const provider = await connectProvider(chain.executionUrl)

    // A busy node may not answer in time.
    const readHead = () => node.header('head').catch(() => undefined)

    /** Waits for a new block of the cluster, from a builder or not, and returns its payload. */
    async function next({ isBought }: { readonly isBought: boolean }): Promise<Block> {
      const begin = (await readHead())?.slot ?? 0
      const found: Block[] = []
      const isThere = async (): Promise<boolean> => {
        await sleep(PAUSE_MS)
        const head = await readHead()
        if (head === undefined || head.slot <= begin || head.proposerIndex !== validatorIndex) return false
        const payload = await node.executionPayload(head.root).catch(() => undefined)
        const block = payload === undefined ? null : await provider.getBlock(payload.number, true)
        if (block !== null && (block.miner.toLowerCase() !== FEE_RECIPIENT) === isBought) found.push(block)
        return found.length > 0
      }
      await until(`a block ${isBought ? 'of a builder' : 'that the cluster built'}`, isThere, PATIENCE_MS)
      return found[0] as Block
    }

    const { number, prefetchedTransactions } = await next({ isBought: true })
    const payment = prefetchedTransactions.at(-1)
    assert.deepEqual([payment?.to?.toLowerCase(), payment?.value], [FEE_RECIPIENT, PRICE])
    const [before = 0n, after = 0n] = await Promise.all([number - 1, number].map((at) => provider.getBalance(FEE_RECIPIENT, at)))
    assert.equal(after - before, PRICE)

    relay.isSilent = true
    await next({ isBought: false })

    Object.assign(relay, { isSilent: false, withholds: true })
    const isMissed = (): boolean => services.some((service) => service.records().some(({ reason }) => reason === 'NO_PAYLOAD'))
    await until('a payload that is kept back', isMissed, PATIENCE_MS)
    relay.withholds = false
    await next({ isBought: false })
    provider.destroy()
  })
})
