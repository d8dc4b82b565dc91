import type { Address } from '#common/ids.ts'

/** What `init` writes into the settings file. */
export type Answers = {
  readonly rpcUrl?: readonly string[]
  readonly beaconUrl?: readonly string[]
  readonly registry?: Address
  readonly testChain?: bigint
  readonly address?: string
  readonly owner?: Address
  readonly ownerKeyFile?: string
  readonly ownerPasswordFile?: string
  readonly backupDir?: string
}

export type InitFlags = Answers & {
  readonly dataDir?: string
  readonly passwordFile?: string
  readonly httpPort: number
  readonly builderUrl?: readonly string[]
  readonly count: number
  readonly recover?: true
  readonly phraseFile?: string
  readonly lightKdf?: true
  readonly yes?: true
  readonly json?: true
}
