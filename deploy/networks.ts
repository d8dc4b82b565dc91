/** The sets in deploy/parameters. `--help` needs their names, and not the code that reads them. */
export const NETWORKS = ['mainnet', 'devnet'] as const
export type NetworkName = (typeof NETWORKS)[number]
