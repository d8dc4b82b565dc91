import { AbiCoder, type Result, toBeHex } from 'ethers'
import { CLUSTER_STAGES, POOL_STAGES } from '../../../client/stages.ts'
import { INTERFACES } from '../../../upkeep/contracts/interfaces.ts'
import type { Pool } from '../../../upkeep/core/network.ts'
import { DEPLOYMENT } from '../signer-chain.ts'
import type { TestServer } from './http.ts'
import { rpcServer } from './json-rpc.ts'

const { directory, views } = INTERFACES
const zerosOf = (types: Parameters<AbiCoder['getDefaultValue']>[0] = []): Result => AbiCoder.defaultAbiCoder().getDefaultValue(types)

function deployment(): string {
  const [, chain, parameters] = zerosOf(directory.getFunction('deployment')?.outputs)
  const structs = [DEPLOYMENT.addresses, { ...chain.toObject(), ...DEPLOYMENT }, { ...parameters.toObject(), ...DEPLOYMENT }]
  return directory.encodeFunctionResult('deployment', structs)
}

/** Returns the stages, the tweak and the terms of a pool as `NetworkViews` has them. */
function viewOf(poolId: bigint, pool: Pool | undefined) {
  const [zeros] = zerosOf(views.getFunction('pools')?.outputs.map((list) => list.arrayChildren ?? list))
  const key = `0x${'00'.repeat(48)}`
  const { round = 0, from = 0 } = pool?.terms.at(-1) ?? {}
  return {
    poolId,
    pool: { ...zeros.pool.toObject(), stage: POOL_STAGES.indexOf(pool?.stage ?? 'none'), deposited: pool?.tweak === undefined ? 0 : 1 },
    keys: { groupKey: key, publicKey: key, tweak: pool?.tweak ?? 0 },
    cluster: { ...zeros.cluster.toObject(), stage: CLUSTER_STAGES.indexOf(pool?.clusterStage ?? 'none'), round, takeover: from },
  }
}

/** An execution client for a signer process. Each block that it is asked for is new, and final. */
export function executionClient(pools: () => readonly Pool[]): TestServer {
  return rpcServer({
    eth_chainId: () => toBeHex(DEPLOYMENT.chainId),
    eth_getBlockByNumber: () => {
      const number = Math.floor(performance.now() * 1_000)
      return { number: toBeHex(number), hash: toBeHex(number, 32), timestamp: toBeHex(Math.floor(Date.now() / 1_000)) }
    },
    eth_call: ({ data }: { readonly data: string }) => {
      const ids = views.parseTransaction({ data })?.args[0] as readonly bigint[] | undefined
      if (ids === undefined) return deployment()
      const poolOf = (id: bigint) => pools().find((pool) => BigInt(pool.id) === id)
      return views.encodeFunctionResult('pools', [[...ids].map((id) => viewOf(id, poolOf(id)))])
    },
  })
}
