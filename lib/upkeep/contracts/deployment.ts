import type { ParamType } from 'ethers'
import { decodeResult } from '#client/decode.ts'
import { isRevert } from '#client/rpc/revert.ts'
import type { MethodName } from '#client/typed-calls.ts'
import { OpenPoolsError } from '#common/errors.ts'
import type { Address, Hex } from '#common/ids.ts'
import type { ChainFacts, ContractAddresses, DeploymentParameters } from '../ports/chain.ts'
import { INTERFACES } from './interfaces.ts'

/**
 * Says why no deployment can be read.
 * - NOT_A_REGISTRY: the address of --registry holds no registry contract
 */
export class DeploymentError extends OpenPoolsError<'NOT_A_REGISTRY'> {}

/** A deployment, as its registry contract describes it. */
export type Deployment = {
  readonly addresses: ContractAddresses
  readonly chain: ChainFacts
  readonly parameters: DeploymentParameters
  /** The block in which the registry was created. No event of the deployment is older. */
  readonly deploymentBlock: number
}

/** Runs `eth_call` at the latest block, and returns the raw return data. */
export type EthCall = (to: Address, data: Hex) => Promise<Hex>

/**
 * Reads a deployment from its registry contract. Throws `DeploymentError` if there is none at the
 * address.
 */
export async function readDeployment(call: EthCall, registry: Address): Promise<Deployment> {
  const read = async (method: MethodName<'registry'>): Promise<unknown> => {
    // If the address is not a registry, the call reverts or returns something else (nothing, if there is no code). All
    // three cases end in the decoding error below.
    const answer = await call(registry, INTERFACES.registry.encodeFunctionData(method) as Hex).catch(
      (error: unknown) => {
        if (isRevert(error)) return '0x'
        throw error
      },
    )
    try {
      return decodeResult(INTERFACES.registry, method, answer)
    } catch (cause) {
      throw new DeploymentError(
        'NOT_A_REGISTRY',
        `expected the registry of an Open Pools deployment at ${registry}, found none`,
        { registry },
        { cause },
      )
    }
  }
  const outputs = INTERFACES.registry.getFunction('deployment' satisfies MethodName<'registry'>)?.outputs ?? []
  const structs = (await read('deployment')) as readonly (readonly unknown[])[]
  const [addresses, chain, parameters] = outputs.map((type, at) =>
    toPlainObject(structs[at] ?? [], type.components ?? []),
  )
  return {
    addresses: addresses as ContractAddresses,
    chain: chain as ChainFacts,
    parameters: parameters as DeploymentParameters,
    deploymentBlock: Number(await read('deploymentBlock')),
  }
}

/**
 * Converts a struct into a plain object. Amounts (uint128) stay bigint, other integers become numbers, and hex strings
 * become lower case.
 */
function toPlainObject(struct: readonly unknown[], fields: readonly ParamType[]): Readonly<Record<string, unknown>> {
  return Object.fromEntries(
    fields.map(({ name, type }, at) => {
      const value: unknown = struct[at]
      if (typeof value === 'string') return [name, value.toLowerCase()]
      return [name, type === 'uint128' ? value : Number(value)]
    }),
  )
}
