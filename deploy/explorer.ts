import { posix } from 'node:path'
import { buildStandardJsonInput } from './compiler.ts'
import { BINDINGS, CONTRACT_NAMES, type NetworkPlan, planCreations } from './plan.ts'

/** What a block explorer asks for to verify one contract, besides the standard JSON input. */
export type ExplorerEntry = {
  /** The source file and the contract's name, such as `contracts/Clock.sol:Clock`. */
  readonly contract: string
  readonly address: string
  /** ABI-encoded, in hex without `0x`, as Etherscan's form expects. */
  readonly constructorArguments: string
}

/** Returns an entry for each contract of a deployment, in creation order. */
export function listExplorerEntries(plan: NetworkPlan): readonly ExplorerEntry[] {
  const creations = planCreations(plan)
  const sources = Object.keys(buildStandardJsonInput().sources)

  return CONTRACT_NAMES.map((key) => {
    const binding = BINDINGS[key]
    const name = binding.name.replace('__factory', '')
    const source = sources.find((path) => posix.basename(path) === `${name}.sol`)
    return {
      contract: `${source}:${name}`,
      address: plan.addresses[key],
      constructorArguments: creations[key].data.slice(binding.bytecode.length),
    }
  })
}
