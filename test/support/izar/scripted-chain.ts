import { renameSync, writeFileSync } from 'node:fs'
import { type Block, toQuantity } from 'ethers'
import PQueue from 'p-queue'
import { at } from '../at.ts'
import { serveRpc } from '../chain/rpc-server.ts'
import type { Network } from '../network/network.ts'

export type ScriptedChain = Awaited<ReturnType<typeof serveScriptedChain>>

const CLOCK = new URL('scripted-clock.ts', import.meta.url).href
const BASE_FEE = 10n ** 9n
const TICK_MS = 100

/**
 * Serves a simulated Ethereum to real processes, whose clock follows the chain. It makes a block in each slot of that
 * clock, and for each transaction. A test skips time with `change`.
 */
export async function serveScriptedChain(net: Network, clockFile: string) {
  const { ethereum, beacon, ethers, networkHelpers, connection } = net
  const queue = new PQueue({ concurrency: 1 })
  const listeners = new Set<() => void>()
  /** The execution blocks that processes have been told about. */
  let blocks: Block[] = []
  let head = { slot: 0, finalizedEpoch: 0 }
  let offset = 0

  /** Announces the latest block, and moves the clock to it unless the clock is there already. */
  async function publish({ isReset = false } = {}): Promise<void> {
    const block = (await ethers.provider.getBlock('latest')) as Block
    const needed = block.timestamp * 1_000 - Date.now()
    offset = isReset ? needed : Math.max(offset, needed)
    blocks = isReset ? [block] : [...blocks, block]
    head = { slot: beacon.slot, finalizedEpoch: beacon.finalizedEpoch }
    writeFileSync(`${clockFile}.new`, String(offset))
    renameSync(`${clockFile}.new`, clockFile)
    await networkHelpers.setNextBlockBaseFeePerGas(BASE_FEE)
    for (const listener of listeners) listener()
  }

  /** Runs steps of the simulated network while no process can make a block. */
  const change = <T>(work: () => Promise<T>, options?: { readonly isReset: true }): Promise<T> =>
    queue.add(() => work().finally(() => publish(options)))

  /** Returns the newest execution block before a slot. */
  const getBlockBefore = (slot: number): Block =>
    blocks.findLast(({ timestamp }) => timestamp < ethereum.getSlotTime(slot)) ?? at(blocks, 0)

  const request: typeof connection.provider.request = ({ method, params }) => {
    if (method === 'eth_sendRawTransaction')
      return change(() => ethereum.inSlot(() => connection.provider.request({ method, params: params ?? [] })))

    // Hardhat would call its latest block finalized.
    const finalized = getBlockBefore(head.finalizedEpoch * beacon.rules.preset.slotsPerEpoch)
    const resolved = (params as unknown[]).map((param) =>
      param === 'finalized' ? toQuantity(finalized.number) : param,
    )
    return connection.provider.request({ method, params: resolved })
  }

  await publish({ isReset: true })

  const rpc = await serveRpc({ provider: { request } })
  const ticks = setInterval(() => {
    const isDue = Date.now() + offset >= ethereum.getSlotTime(head.slot + 1) * 1_000
    if (isDue && queue.pending === 0) void change(() => ethereum.mine())
  }, TICK_MS)

  return {
    rpcUrl: rpc.url,
    /** The environment that gives a process this chain's time. */
    env: { NODE_OPTIONS: `--disable-warning=ExperimentalWarning --import ${CLOCK}`, SCRIPTED_CLOCK: clockFile },
    change,
    getBlockBefore,
    getHead: () => ({ ...head, block: at(blocks, blocks.length - 1).number }),
    /** Calls `listener` after each block, until the returned function is called. */
    onHead(listener: () => void): () => void {
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
    async close(): Promise<void> {
      clearInterval(ticks)
      await queue.onIdle()
      rpc.close()
    },
  }
}
