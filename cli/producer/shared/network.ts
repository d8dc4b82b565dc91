import { callAsKeysOwner } from '#cli/support/signer-user.ts'
import type { Address, ProducerId } from '#common/ids.ts'
import type { ChainSpec } from '#ethereum/ports/beacon.ts'
import { listProducerDirs } from '#operator/app/producer-dirs.ts'
import {
  assertNetworkMatches,
  bindKeysToNetwork,
  checkKeysNetwork,
  getBeaconNetwork,
  getDeploymentNetwork,
  type KeysNetwork,
  UnknownNetworkError,
} from '#operator/signer/network.ts'
import { type Chain, type ProducerChoice, readOperators, resolveProducerIds, withDeployment } from './producer.ts'

export const NETWORK_FLAGS = '--rpc-url and --registry'

/** A data directory, and perhaps a backup whose keys will replace its own. */
type KeyDirs = { readonly dataDir: string; readonly from?: string | undefined }

/** Where keys are registered. Needed only if they do not name their network. */
export type RegistrationSource = { readonly rpcUrl?: string | undefined; readonly registry?: Address | undefined }

/** Returns the network that an execution client and a registry are in. */
export const getChainNetwork = ({ chainId, deployment }: Chain): KeysNetwork =>
  getDeploymentNetwork({ chainId, ...deployment.chain, addresses: deployment.addresses })

/** Does `checkKeysNetwork` for all producers, as the user who owns the keys. */
export const checkDataDirNetwork = (
  { dataDir, from }: KeyDirs,
  found: Partial<KeysNetwork>,
  flags: string,
): Promise<KeysNetwork | undefined> =>
  callAsKeysOwner(import.meta.url, checkProducerDirs, { dataDir, from, found, flags })

/** Does `bindKeysToNetwork` for all producers, as the user who owns the keys. */
export const bindDataDirToNetwork = (dataDir: string, network: KeysNetwork): Promise<void> =>
  callAsKeysOwner(import.meta.url, bindProducerDirs, { dataDir, network })

/**
 * The part of `checkDataDirNetwork` that opens the directories.
 * @dynamicImport by `callAsKeysOwner`
 */
export function checkProducerDirs({
  dataDir,
  from = dataDir,
  found,
  flags,
}: KeyDirs & { readonly found: Partial<KeysNetwork>; readonly flags: string }): KeysNetwork | undefined {
  return checkKeysNetwork([...new Set([from, dataDir])].flatMap(listProducerDirs), found, flags)
}

/**
 * The part of `bindDataDirToNetwork` that opens the directories.
 * @dynamicImport by `callAsKeysOwner`
 */
export const bindProducerDirs = ({ dataDir, network }: KeyDirs & { readonly network: KeysNetwork }): Promise<void> =>
  bindKeysToNetwork(listProducerDirs(dataDir), network)

/**
 * Returns the network of the keys, after checking that a beacon node is in it. For commands that take the current slot
 * from that node. Keys from a recovery phrase do not name their network. It is then the one in which they are
 * registered, because a registration is signed for one chain and one contract.
 * @param request.from a backup whose keys will replace those of the data directory
 * @throws ChainError OTHER_CHAIN, UnknownNetworkError, or like `withDeployment`.
 */
export async function requireKeysNetwork(
  request: RegistrationSource & { readonly dataDir: string; readonly from?: string },
  spec: ChainSpec,
): Promise<KeysNetwork> {
  const { dataDir, from } = request
  const dir = from ?? dataDir
  const found = getBeaconNetwork(spec)
  const stored = await checkDataDirNetwork(request, found, '--beacon-url')
  if (stored !== undefined) return stored

  const network = await findRegistration(dir, request)
  assertNetworkMatches({ dir, network }, found, '--beacon-url')
  return network
}

async function findRegistration(dir: string, { rpcUrl, registry }: RegistrationSource): Promise<KeysNetwork> {
  const refuse = (advice: string) =>
    new UnknownNetworkError('UNKNOWN_NETWORK', `the keys in ${dir} do not name their network yet${advice}`, { dir })
  if (rpcUrl === undefined || registry === undefined)
    throw refuse(': pass the --rpc-url and --registry that they were registered with')
  return withDeployment({ rpcUrl, registry }, async (chain) => {
    const operators = await readOperators(dir, chain)
    if (operators.some(({ producer }) => producer !== undefined)) return getChainNetwork(chain)
    throw refuse(
      `, and are not registered in ${registry} on chain ${chain.chainId}: check --rpc-url and --registry, and that the client is synced. If they were never registered, create new keys in a different --data-dir`,
    )
  })
}

/**
 * Returns the ids of the chosen producers.
 * @throws AppError NOT_REGISTERED or OTHER_PRODUCER
 * @throws ChainError OTHER_CHAIN if the data directory's keys belong to another network.
 */
export async function findProducers(chain: Chain, choice: ProducerChoice): Promise<readonly ProducerId[]> {
  const { dataDir } = choice
  if (dataDir !== undefined) await checkDataDirNetwork({ dataDir }, getChainNetwork(chain), NETWORK_FLAGS)
  return resolveProducerIds(chain, choice)
}
