/**
 * The registry address of each deployment that this project has published, by chain id. There is none yet.
 * `docs/network.md` says when one is added.
 */
export const PUBLISHED_REGISTRIES: Readonly<Record<string, string>> = {}
