import type { JsonRpcProvider, Wallet } from 'ethers'
import { isPublicChain } from '#common/public-chains.ts'
import { loadBeaconSpec } from '#ethereum/beacon/api/spec.ts'
import { connectProvider } from '#ethereum/execution/provider.ts'
import { type KeyFiles, openWallet } from '#ethereum/keys/wallet.ts'
import type { ChainSpec } from '#ethereum/ports/beacon.ts'
import { DeployError } from './errors.ts'
import type { ChainFacts } from './plan.ts'

/** The proof of the `slashings` vector needs one whole SSZ leaf. */
const MIN_SLASHINGS_VECTOR = 4n
/** Proofs need these values to be powers of two. */
const POWERS_OF_TWO = [
  'epochsPerHistoricalVector',
  'epochsPerSlashingsVector',
  'pendingPartialWithdrawalsLimit',
] as const

/**
 * Reads the chain constants that a deployment stores, from a beacon node.
 * @throws BeaconError if the node does not respond.
 * @throws DeployError if a value is missing or unusable.
 */
export async function readChainFacts(beaconUrl: string, signal?: AbortSignal): Promise<ChainFacts> {
  return toChainFacts(await loadBeaconSpec(beaconUrl, signal))
}

export type Clients = { readonly rpcUrl: string; readonly beaconUrl: string }
export type Connected = { readonly clients: Clients; readonly provider: JsonRpcProvider; readonly chain: ChainFacts }

/**
 * Connects to both clients of a chain.
 * @throws DeployError WRONG_CHAIN if they follow different chains.
 * @throws BeaconError or WalletError
 */
export async function connectChain({ rpcUrl, beaconUrl }: Clients): Promise<Connected> {
  const spec = await loadBeaconSpec(beaconUrl)
  const chain = toChainFacts(spec)
  const provider = await connectProvider(rpcUrl)
  const { chainId } = await provider.getNetwork()
  if (chainId === spec.depositChainId) return { clients: { rpcUrl, beaconUrl }, provider, chain }
  provider.destroy()

  const message = `the beacon node is on chain ${spec.depositChainId}, but the execution client is on chain ${chainId}: check --beacon-url and --rpc-url`
  throw new DeployError('WRONG_CHAIN', message)
}

/**
 * Connects to a private test chain, with the wallet of a key file.
 * @throws DeployError BAD_ARGUMENT if the chain is a public one.
 * @throws Like `connectChain`.
 */
export async function connectPrivateChain(
  clients: Clients,
  keys: KeyFiles,
): Promise<Connected & { readonly account: Wallet }> {
  const account = openWallet(keys)
  const connected = await connectChain(clients)
  const { provider } = connected
  const { chainId } = await provider.getNetwork()
  if (!isPublicChain(chainId)) return { ...connected, account: account.connect(provider) }
  provider.destroy()

  const message = `chain ${chainId} is public, and a test network there would put real users' funds at risk: docs/network.md explains how to launch a real one`
  throw new DeployError('BAD_ARGUMENT', message, { chainId })
}

function toChainFacts(spec: ChainSpec): ChainFacts {
  const { values } = spec
  const chain = {
    genesisTime: BigInt(spec.genesisTimeMs / 1_000),
    secondsPerSlot: toWholeSeconds(spec.slotDurationMs),
    slotsPerEpoch: BigInt(spec.slotsPerEpoch),
    epochsPerHistoricalVector: BigInt(spec.epochsPerHistoricalVector),
    epochsPerSlashingsVector: getSpecInteger(values, 'EPOCHS_PER_SLASHINGS_VECTOR'),
    shardCommitteePeriod: getSpecInteger(values, 'SHARD_COMMITTEE_PERIOD'),
    pendingPartialWithdrawalsLimit: getSpecInteger(values, 'PENDING_PARTIAL_WITHDRAWALS_LIMIT'),
    genesisForkVersion: spec.genesisForkVersion,
    genesisValidatorsRoot: spec.genesisValidatorsRoot,
    depositContract: getSpecValue(values, 'DEPOSIT_CONTRACT_ADDRESS'),
  }

  for (const name of POWERS_OF_TWO) {
    if (chain[name] > 0n && (chain[name] & (chain[name] - 1n)) === 0n) continue
    throw new DeployError(
      'BEACON_FACT_MISSING',
      `expected a power of two for ${name}, got ${chain[name]} from the beacon node`,
      { name },
    )
  }

  if (chain.epochsPerSlashingsVector < MIN_SLASHINGS_VECTOR) {
    throw new DeployError(
      'BEACON_FACT_MISSING',
      `expected at least ${MIN_SLASHINGS_VECTOR} for epochsPerSlashingsVector, got ${chain.epochsPerSlashingsVector} from the beacon node`,
      { name: 'epochsPerSlashingsVector' },
    )
  }

  return chain
}

/** The contracts measure time in whole seconds. */
function toWholeSeconds(slotMs: number): bigint {
  if (slotMs % 1_000 === 0) return BigInt(slotMs / 1_000)
  throw new DeployError('BEACON_FACT_MISSING', `expected a slot to last whole seconds, got ${slotMs} ms`, { slotMs })
}

type Values = Readonly<Record<string, string>>

function getSpecValue(values: Values, name: string): string {
  const value = values[name]
  if (value !== undefined) return value
  throw new DeployError(
    'BEACON_FACT_MISSING',
    `expected ${name} in the beacon node's spec, got nothing: use another node`,
    { name },
  )
}

function getSpecInteger(values: Values, name: string): bigint {
  const value = getSpecValue(values, name)
  if (/^\d+$/.test(value)) return BigInt(value)
  throw new DeployError('BEACON_FACT_MISSING', `expected ${name} to be a whole number, got ${value}`, { name, value })
}
