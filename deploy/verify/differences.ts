import type { ProtocolParameters } from '../parameters.ts'
import type { ChainFacts } from '../plan.ts'

export type DeploymentConstants = ChainFacts & ProtocolParameters

export type Differences = {
  /** The parameter set with the fewest differences. */
  readonly network: string
  /** The expected value of each constant that differs from the chain or from that set. */
  readonly expected: Partial<DeploymentConstants>
}

/**
 * Compares a deployment's constants with the chain and with known parameter sets. Genuine bytecode alone proves
 * nothing: anyone can deploy it with constants, such as the deposit contract, that send all ETH to themselves.
 */
export function findDifferences(
  constants: DeploymentConstants,
  { chain, sets }: { readonly chain: ChainFacts; readonly sets: ReadonlyMap<string, ProtocolParameters> },
): Differences {
  const candidates = [...sets].map(([network, parameters]) => {
    const expected = Object.entries({ ...chain, ...parameters })
    const differing = expected.filter(([name, value]) => !isEqual(constants[name as keyof DeploymentConstants], value))
    return { network, wrong: differing }
  })
  const [nearest] = candidates.sort((a, b) => a.wrong.length - b.wrong.length)
  return { network: nearest?.network ?? '', expected: Object.fromEntries(nearest?.wrong ?? []) }
}

/** Ignores case, because hex strings may be checksummed. */
const isEqual = (a: unknown, b: unknown): boolean => String(a).toLowerCase() === String(b).toLowerCase()
