import { AbiCoder, type ParamType, toBeHex } from 'ethers'
import { getInterface } from '#client/abi/contracts.ts'
import type { Pool } from '#client/rules/network-state.ts'
import { CLUSTER_STAGES, POOL_STAGES } from '#client/rules/stages.ts'
import { DEPLOYMENT } from '../signer-chain.ts'
import type { TestServer } from './http.ts'
import { rpcServer } from './json-rpc.ts'

const registry = getInterface('registry')
const views = getInterface('views')

/** Returns a struct of this type with zeros in all fields. */
function createZeroStruct(type: ParamType | null | undefined): object {
  const fields = type?.components ?? []
  const zeros = AbiCoder.defaultAbiCoder().getDefaultValue(fields)
  return Object.fromEntries(fields.map(({ name }, at) => [name, zeros[at]]))
}

/** Returns the registry's answer to `deployment()`. */
export function encodeDeployment(): string {
  const [, chain, parameters] = registry.getFunction('deployment')?.outputs.map(createZeroStruct) ?? []
  const structs = [DEPLOYMENT.addresses, { ...chain, ...DEPLOYMENT }, { ...parameters, ...DEPLOYMENT }]
  return registry.encodeFunctionResult('deployment', structs)
}

/** Returns the stages, the tweak and the terms of a pool as `NetworkViews` has them. */
function getView(poolId: bigint, pool: Pool | undefined) {
  const [, noPool, , noCluster] =
    views.getFunction('pools')?.outputs[0]?.arrayChildren?.components?.map(createZeroStruct) ?? []
  const key = `0x${'00'.repeat(48)}`
  const { drawId = 0, from = 0 } = pool?.terms.at(-1) ?? {}
  return {
    poolId,
    pool: {
      ...noPool,
      stage: POOL_STAGES.indexOf(pool?.stage ?? 'none'),
      deposited: pool?.tweak === undefined ? 0 : 1,
    },
    keys: { groupKey: key, publicKey: key, tweak: pool?.tweak ?? 0 },
    cluster: {
      ...noCluster,
      stage: CLUSTER_STAGES.indexOf(pool?.clusterStage ?? 'none'),
      drawId: drawId,
      takeover: from,
    },
  }
}

/** An execution client for a signer process. Each block that it is asked for is new, and final. */
export function executionClient(pools: () => readonly Pool[]): TestServer {
  return rpcServer({
    eth_chainId: () => toBeHex(DEPLOYMENT.chainId),
    eth_getTransactionCount: () => '0x0',
    eth_getBlockByNumber: () => {
      const number = Math.floor(performance.now() * 1_000)
      return { number: toBeHex(number), hash: toBeHex(number, 32), timestamp: toBeHex(Math.floor(Date.now() / 1_000)) }
    },
    eth_call: ({ data }: { readonly data: string }) => {
      const ids = views.parseTransaction({ data })?.args[0] as readonly bigint[] | undefined
      if (ids === undefined) return encodeDeployment()

      const getPool = (id: bigint) => pools().find((pool) => BigInt(pool.id) === id)
      return views.encodeFunctionResult('pools', [[...ids].map((id) => getView(id, getPool(id)))])
    },
  })
}
