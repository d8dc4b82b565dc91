import type { EthCall } from '#client/abi/contracts.ts'
import type { ChainFacts } from '#client/deployment/deployment.ts'
import { type Deployment, DeploymentError, readDeployment } from '#client/deployment/deployment.ts'
import type { Address, Hex } from '#common/ids.ts'
import type { Log } from '#common/log.ts'
import type { Store } from '#common/store.ts'
import { ExecutionClients } from '#ethereum/execution/clients.ts'
import { ChainRpc, type Rpc } from '#ethereum/execution/rpc.ts'
import { isSynced } from '#ethereum/execution/syncing.ts'
import type { ChainSpec } from '#ethereum/ports/beacon.ts'
import { readStoredChainIdentity } from '#operator/adapters/chain/network-store.ts'
import { parseHexData } from '#rpc/quantity.ts'
import { AppError } from '../errors.ts'

export type Execution = {
  readonly rpc: ExecutionClients
  readonly deployment: Deployment
  /** Stores the deployment for later starts. Call it after the verification, or one false answer would stay for good. */
  readonly storeDeployment: () => void
}

type Connection = {
  /** The URLs of the execution clients, in the order of preference. */
  readonly urls: readonly string[]
  /** The same URLs, as `rankNodes` orders them. */
  readonly bestFirst?: readonly string[]
  readonly registry: Address
  readonly spec: ChainSpec
  /** Caches the deployment's addresses and parameters, so that a later start needs no execution client. */
  readonly store: Store
  readonly log: Log
}

/** The store's namespace for the registry's responses, which never change. */
const STORE_NAMESPACE = 'deployment'

/**
 * Connects to the execution clients, and reads the deployment.
 * @throws Like `readCheckedDeployment`.
 */
export async function connectExecution(
  { urls, bestFirst, registry, spec, store, log }: Connection,
  signal: AbortSignal,
): Promise<Execution> {
  const rpc = await ExecutionClients.connect(
    { urls, bestFirst, known: readStoredChainIdentity(store, registry), log },
    signal,
  )
  const getCacheKey = (data: Hex): string => `${spec.genesisTimeMs}/${registry}/${data}`
  const responses = new Map<string, Hex>()
  // `rpc` follows the highest head, which any client can claim. These answers are kept, so the order of trust counts.
  const [url] = bestFirst ?? []
  const ethCall = createEthCall(url === undefined ? rpc : ChainRpc.create({ url, identity: rpc.identity }), signal)

  const call: EthCall = async (to, data) => {
    const stored = store.get(STORE_NAMESPACE, getCacheKey(data))
    if (stored !== undefined) return stored as Hex

    const response = await ethCall(to, data)
    responses.set(getCacheKey(data), response)
    return response
  }

  const deployment = await readCheckedDeployment({ rpc, call, registry, spec }, signal)

  const storeDeployment = (): void => {
    // A record fixes only the addresses. Parameters from a less trusted client must not outlast this run.
    if (url !== undefined && url !== urls[0]) return
    for (const [key, response] of responses) store.put(STORE_NAMESPACE, key, response)
  }

  return { rpc, deployment, storeDeployment }
}

/** Returns a function that does an `eth_call` at the latest block. */
export const createEthCall =
  (rpc: Rpc, signal: AbortSignal): EthCall =>
  async (to, data) =>
    parseHexData('eth_call', await rpc.request('eth_call', [{ to, data }, 'latest'], signal))

type Source = { readonly rpc: Rpc; readonly call: EthCall; readonly registry: Address; readonly spec: ChainSpec }

/**
 * Reads the deployment, and checks that it, the beacon node and the execution client are on the same chain.
 * @throws ChainError, AppError OTHER_CHAIN or SYNCING, or DeploymentError
 */
export async function readCheckedDeployment(
  { rpc, call, registry, spec }: Source,
  signal: AbortSignal,
): Promise<Deployment> {
  assertSameChain({ spec, chainId: rpc.identity.chainId })

  const deployment = await withSyncCheck(rpc, () => readDeployment(call, registry), signal)
  assertSameClock(spec, deployment.chain)
  return deployment
}

/**
 * Runs `read`.
 * @throws AppError SYNCING, which is transient, if `read` finds no deployment or no registration while the client is
 *   still syncing. The client may not have those blocks yet.
 */
export async function withSyncCheck<T>(
  rpc: Pick<Rpc, 'request'>,
  read: () => T | Promise<T>,
  signal: AbortSignal,
): Promise<T> {
  try {
    return await read()
  } catch (error) {
    const isNotFound =
      error instanceof DeploymentError || (error instanceof AppError && error.code === 'NOT_REGISTERED')

    if (isNotFound && !isSynced(await rpc.request('eth_syncing', [], signal))) {
      throw new AppError(
        'SYNCING',
        `the execution client is still syncing, so far ${error.message}`,
        {},
        { cause: error },
      )
    }

    throw error
  }
}

type Chains = {
  readonly spec: ChainSpec
  /** The chain id of the execution client. */
  readonly chainId: bigint
}

/** @throws AppError OTHER_CHAIN if the endpoints serve different chains. */
export function assertSameChain({ spec, chainId }: Chains): void {
  if (spec.depositChainId === chainId) return

  const message = `the beacon node is on chain ${spec.depositChainId}, but the execution client is on chain ${chainId}: check --beacon-url and --rpc-url`
  throw new AppError('OTHER_CHAIN', message, { beacon: spec.depositChainId, execution: chainId })
}

/**
 * @throws AppError OTHER_CHAIN if the deployment was made for another chain. The length of a slot is not compared: it
 *   changes (EIP-8198).
 */
export function assertSameClock(spec: ChainSpec, chain: ChainFacts): void {
  const { genesisTime, slotsPerEpoch } = chain
  if (genesisTime * 1000 === spec.genesisTimeMs && slotsPerEpoch === spec.slotsPerEpoch) return

  const message = `the deployment is for a chain with genesis at ${genesisTime}, but the beacon node's genesis is at ${spec.genesisTimeMs / 1000}: check --registry and --beacon-url`
  throw new AppError('OTHER_CHAIN', message, { genesisTime, slotsPerEpoch })
}
