import { genesisData, networksChainConfig } from '@lodestar/config/networks'
import { mainnetPreset } from '@lodestar/params/presets/mainnet'
import { dataLength, hexlify, keccak256 } from 'ethers'
import type { Source, Values } from '../../dapp/src/source.ts'
import { NETWORKS } from '../../deploy/networks.ts'
import { readParameters } from '../../deploy/parameters.ts'
import { type ChainFacts, initCodes } from '../../deploy/plan.ts'

const textsOf = (values: object): Values => Object.fromEntries(Object.entries(values).map(([name, value]) => [name, String(value)]))

function factsOf(name: 'mainnet' | 'hoodi'): ChainFacts {
  const [config, genesis] = [networksChainConfig[name], genesisData[name]]
  return {
    genesisTime: BigInt(genesis.genesisTime),
    secondsPerSlot: BigInt(config.SLOT_DURATION_MS / 1_000),
    slotsPerEpoch: BigInt(mainnetPreset.SLOTS_PER_EPOCH),
    epochsPerHistoricalVector: BigInt(mainnetPreset.EPOCHS_PER_HISTORICAL_VECTOR),
    epochsPerSlashingsVector: BigInt(mainnetPreset.EPOCHS_PER_SLASHINGS_VECTOR),
    shardCommitteePeriod: BigInt(config.SHARD_COMMITTEE_PERIOD),
    pendingPartialWithdrawalsLimit: BigInt(mainnetPreset.PENDING_PARTIAL_WITHDRAWALS_LIMIT),
    genesisForkVersion: hexlify(config.GENESIS_FORK_VERSION),
    genesisValidatorsRoot: genesis.genesisValidatorsRoot,
    depositContract: hexlify(config.DEPOSIT_CONTRACT_ADDRESS),
  }
}

export const sourceOfPage = (): Source => ({
  contracts: initCodes().map(({ name, code, takes }) => ({ name, hash: keccak256(code), bytes: dataLength(code), takes })),
  parameters: Object.fromEntries(NETWORKS.map((name) => [name, textsOf(readParameters(name))])),
  chains: Object.fromEntries(
    (['mainnet', 'hoodi'] as const).map((name) => [networksChainConfig[name].DEPOSIT_CHAIN_ID, textsOf(factsOf(name))]),
  ),
})
