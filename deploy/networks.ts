/**
 * The names of the parameter sets in deploy/parameters. They have their own module, so that `--help` does not load
 * the parser.
 */
export const NETWORKS = ['mainnet', 'testnet', 'devnet'] as const
export type NetworkName = (typeof NETWORKS)[number]

/** The values of `deploy --network`, each with its parameter set. */
export const DEPLOY_TARGETS = {
  mainnet: 'mainnet',
  hoodi: 'testnet',
  devnet: 'devnet',
} as const satisfies Record<string, NetworkName>
export type DeployTarget = keyof typeof DEPLOY_TARGETS
