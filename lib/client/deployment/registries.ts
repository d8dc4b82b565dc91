import { deriveRegistry, isOriginOf, type Origin } from './origin.ts'

/**
 * The origin of each deployment that this project has published, by chain id. There is none yet. `docs/network.md` says
 * when one is added.
 */
export const PUBLISHED_DEPLOYMENTS: Readonly<Record<string, Origin>> = {}

/** Returns the registry of the deployment that is published for a chain, if there is one. */
export function findPublishedRegistry(chainId: bigint | undefined): string | undefined {
  const origin = PUBLISHED_DEPLOYMENTS[String(chainId)]
  return origin && deriveRegistry(origin)
}

/** Returns the origin of a published registry. The chain does not matter, so a false chain id cannot hide the origin. */
export const findPublishedOrigin = (registry: string): Origin | undefined =>
  Object.values(PUBLISHED_DEPLOYMENTS).find((origin) => isOriginOf(origin, registry))
