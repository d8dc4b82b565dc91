import type { NetworkConnection } from 'hardhat/types/network'
import { type Deployment, readDeployment } from '#client/deployment/deployment.ts'
import type { NetworkState } from '#client/rules/network-state.ts'
import type { Address, Hex } from '#common/ids.ts'
import { toAddress, toPoolId, toProducerId } from '#common/parse.ts'
import type { Store } from '#common/store.ts'
import { createReader } from '#contracts/contracts.ts'
import { readLastIds, readNetwork } from '#contracts/views.ts'
import { type BlockRef, parseBlock } from '#ethereum/execution/blocks.ts'
import type { ChainRpc } from '#ethereum/execution/rpc.ts'
import type { BlockId } from '#ethereum/spec/block-id.ts'
import { NetworkFeed } from '#operator/adapters/chain/network-feed.ts'
import { NetworkStore } from '#operator/adapters/chain/network-store.ts'
import type { OperatorIdentity } from '#operator/adapters/chain/operator-scope.ts'
import { ChainError } from '#rpc/errors.ts'
import { recordingLog } from './log.ts'
import { derivePeerId, getPeerSeed } from './peers.ts'

/** The seed of the node's peer id. */
export const PEER_SEED = getPeerSeed(1)
const PEER_ID = await derivePeerId(PEER_SEED)

type Failure = { readonly code?: number; readonly message: string; readonly data?: unknown }

/** Returns the slots of a chain on which they keep their length. */
export const getSlotSchedule = ({ chain }: Deployment) => ({
  genesisTimeMs: chain.genesisTime * 1_000,
  slotDurationMs: chain.secondsPerSlot * 1_000,
  slotsPerEpoch: chain.slotsPerEpoch,
})

/**
 * A proxy between a chain feed and the simulated network. The test chooses what is final, and which data the client
 * lacks.
 */
export class SimulatedChain {
  readonly log = recordingLog()
  /** Requests so far, by method. */
  readonly callCounts = new Map<string, number>()
  /** Pools of which the operator holds a share. */
  held: ReturnType<NonNullable<OperatorIdentity['held']>> = []
  /** The operator keys of the node. */
  readonly operators: Address[] = []
  readonly own = { operators: this.operators, peerId: PEER_ID, held: () => this.held }
  /** The number of the last final block. Undefined: none is. */
  final: number | undefined
  /** Overrides the client's response, unless it returns undefined. */
  answer: (method: string, params: readonly unknown[]) => unknown = () => undefined
  readonly #connection: NetworkConnection
  readonly #registry: string

  constructor(connection: NetworkConnection, registry: string) {
    this.#connection = connection
    this.#registry = registry
  }

  /** A client as the adapters know it. */
  get rpc(): ChainRpc {
    const getBlock = async (id: number | string): Promise<BlockRef | undefined> => {
      if (id === 'finalized') return undefined

      const isHash = typeof id === 'string' && id.startsWith('0x')
      const name = typeof id === 'number' ? `0x${id.toString(16)}` : id
      const answer = await this.#request(isHash ? 'eth_getBlockByHash' : 'eth_getBlockByNumber', [name, false])
      return answer === null ? undefined : parseBlock(answer)
    }

    const identity = { chainId: 31_337n, genesis: `0x${'00'.repeat(32)}` }
    return {
      identity,
      getBlock,
      request: (method: string, params: readonly unknown[]) => this.#request(method, params),
    } as ChainRpc
  }

  async deployment() {
    const call = async (to: string, data: string): Promise<Hex> =>
      (await this.#request('eth_call', [{ to, data }, 'latest'])) as Hex
    return readDeployment(call, toAddress(this.#registry))
  }

  /** Returns a feed that has started and polled once. */
  async follow(store: Store): Promise<NetworkFeed> {
    const rpc = this.rpc
    const deployment = await this.deployment()
    const feed = new NetworkFeed({
      rpc,
      deployment,
      log: this.log,
      reader: createReader({ rpc, deployment }),
      store: new NetworkStore({ store, identity: rpc.identity, registry: deployment.addresses.registry }),
      spec: getSlotSchedule(deployment),
      own: this.own,
      finalPayload: async () => {
        const block = this.final === undefined ? undefined : await rpc.getBlock(this.final)
        return block?.hash
      },
    })
    await feed.begin()
    await feed.poll()
    return feed
  }

  /** All producers and pools as the contracts have them, without any event. */
  async all(block: BlockId): Promise<NetworkState> {
    const reader = createReader({ rpc: this.rpc, deployment: await this.deployment() })
    const { producerId, poolId } = await readLastIds(reader, block)
    const upTo = (last: number): readonly number[] => Array.from({ length: last }, (_, at) => at + 1)
    return readNetwork(
      reader,
      { producers: upTo(producerId).map(toProducerId), pools: upTo(poolId).map(toPoolId) },
      block,
    )
  }

  async #request(method: string, params: readonly unknown[]): Promise<unknown> {
    this.callCounts.set(method, (this.callCounts.get(method) ?? 0) + 1)

    const answer = this.answer(method, params)
    if (answer !== undefined) return answer

    try {
      return await this.#connection.provider.request({ method, params: params as unknown[] })
    } catch (error) {
      const { code, message, data } = error as Failure
      throw new ChainError('REFUSED', message, { rpcCode: code, revert: data })
    }
  }
}
