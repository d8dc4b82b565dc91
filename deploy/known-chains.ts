import type { ChainFacts } from './plan.ts'

export const MAINNET: ChainFacts = {
  genesisTime: 1_606_824_023n,
  secondsPerSlot: 12n,
  slotsPerEpoch: 32n,
  epochsPerHistoricalVector: 65_536n,
  epochsPerSlashingsVector: 8_192n,
  shardCommitteePeriod: 256n,
  pendingPartialWithdrawalsLimit: 134_217_728n,
  genesisForkVersion: '0x00000000',
  genesisValidatorsRoot: '0x4b363db94e286120d76eb905340fdd4e54bfe9f06bf33ff6cf5ad27f511bfe95',
  depositContract: '0x00000000219ab540356cbb839cbe05303d7705fa',
}

const HOODI: ChainFacts = {
  ...MAINNET,
  genesisTime: 1_742_213_400n,
  genesisForkVersion: '0x10000910',
  genesisValidatorsRoot: '0x212f13fc4df078b6cb7db228f1c8307566dcecf900867401a92023d7ba99cb5f',
}

/**
 * The constants of known chains by chain id, so that a deployment can be checked without a beacon node. A test compares
 * them with Lodestar's. Importing them from Lodestar would fix its preset for the whole process.
 */
export const KNOWN_CHAINS: ReadonlyMap<bigint, ChainFacts> = new Map([
  [1n, MAINNET],
  [560_048n, HOODI],
])
