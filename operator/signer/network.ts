// The network that a producer's keys belong to. It is stored next to them and in their backup, so that every command
// finds it, whichever layout is in use. Pool ids and slots mean something else in another network: a watermark taken
// there could stop the keys from signing for years, and a pool that is closed there would get its share erased.
import { join } from 'node:path'
import { OpenPoolsError } from '#common/errors.ts'
import type { Address, Root } from '#common/ids.ts'
import { hex, type Infer, integer, record, text } from '#common/schema.ts'
import { KeyFileError } from '#ethereum/keys/errors.ts'
import type { ChainSpec } from '#ethereum/ports/beacon.ts'
import { ChainError } from '#rpc/errors.ts'
import type { SignerDeployment } from './chain/port.ts'
import { readIfPresent, writeDurably } from './files.ts'
import { FILES, SIGNER_DIR } from './open.ts'

/**
 * A command cannot tell whether its nodes are those of the keys' network, so it changes nothing.
 * - UNKNOWN_NETWORK: the keys do not name their network yet: give the --rpc-url and --registry where they are registered
 */
export class UnknownNetworkError extends OpenPoolsError<'UNKNOWN_NETWORK'> {}

const networkFile = record({
  chainId: text(78, /^\d+$/),
  genesisValidatorsRoot: hex<Root>(32),
  genesisTime: integer(0),
  registry: hex<Address>(20),
})

/** A chain, and a deployment on it. `chainId` is decimal, and `genesisTime` is in seconds since 1970. */
export type KeysNetwork = Infer<typeof networkFile>

const FIELD_NAMES: Readonly<Record<keyof KeysNetwork, string>> = {
  chainId: 'chain',
  genesisValidatorsRoot: 'genesis validators root',
  genesisTime: 'genesis time',
  registry: 'registry',
}

type DeploymentFacts = Pick<SignerDeployment, 'chainId' | 'genesisValidatorsRoot' | 'genesisTime'> & {
  readonly addresses: { readonly registry: Address }
}

/** Returns the network that a deployment is in. */
export const getDeploymentNetwork = (deployment: DeploymentFacts): KeysNetwork => ({
  chainId: String(deployment.chainId),
  genesisValidatorsRoot: deployment.genesisValidatorsRoot,
  genesisTime: deployment.genesisTime,
  registry: deployment.addresses.registry,
})

/** Returns what a beacon node knows of its network. */
export const getBeaconNetwork = (spec: ChainSpec): Omit<KeysNetwork, 'registry'> => ({
  chainId: String(spec.depositChainId),
  genesisValidatorsRoot: spec.genesisValidatorsRoot,
  genesisTime: spec.genesisTimeMs / 1_000,
})

const getPath = (producerDir: string): string => join(producerDir, SIGNER_DIR, FILES.network)

/**
 * Returns the network of the keys in a producer's directory, or in its backup. Undefined for keys that were not used
 * yet, such as those from a recovery phrase.
 * @throws KeyFileError BAD_FILE
 */
export function readKeysNetwork(producerDir: string): KeysNetwork | undefined {
  const path = getPath(producerDir)
  const content = readIfPresent(path)

  try {
    return content && networkFile(JSON.parse(content.toString('utf8')), 'the file')
  } catch (cause) {
    const message = `${path} is damaged: copy it from the backup, or check your settings and delete it`
    throw new KeyFileError('BAD_FILE', message, { path }, { cause })
  }
}

/**
 * Compares the network of some keys with what is known of another. Every check of the keys' network ends here.
 * @param flags the settings that `found` comes from, for the message
 * @throws ChainError OTHER_CHAIN
 */
export function assertNetworkMatches(
  { dir, network }: { readonly dir: string; readonly network: KeysNetwork },
  found: Partial<KeysNetwork>,
  flags: string,
): void {
  for (const field of Object.keys(FIELD_NAMES) as (keyof KeysNetwork)[]) {
    if (!(field in found) || found[field] === network[field]) continue

    const message = `the keys in ${dir} belong to the ${FIELD_NAMES[field]} ${network[field]}, not ${found[field]}: check ${flags}. Another network needs new keys, in another --data-dir`
    throw new ChainError('OTHER_CHAIN', message, { field })
  }
}

/**
 * Checks `found` against each of the directories that names its network, and returns that network. Undefined if none
 * names one: the caller must then establish it, or do nothing that depends on it.
 * @throws ChainError OTHER_CHAIN, or KeyFileError BAD_FILE
 */
export function checkKeysNetwork(
  producerDirs: readonly string[],
  found: Partial<KeysNetwork>,
  flags: string,
): KeysNetwork | undefined {
  let known: KeysNetwork | undefined

  for (const dir of producerDirs) {
    const network = readKeysNetwork(dir)
    if (network === undefined) continue
    assertNetworkMatches({ dir, network }, { ...known, ...found }, flags)
    known = network
  }

  return known
}

/**
 * Stores the network with the keys that do not name one yet. That is final.
 * @throws ChainError OTHER_CHAIN if any of them names another.
 */
export async function bindKeysToNetwork(producerDirs: readonly string[], network: KeysNetwork): Promise<void> {
  checkKeysNetwork(producerDirs, network, '--rpc-url and --registry')

  for (const dir of producerDirs) {
    if (readKeysNetwork(dir) === undefined) await writeDurably(getPath(dir), formatKeysNetwork(network))
  }
}

/** Returns the content of the file. */
export const formatKeysNetwork = (network: KeysNetwork): string => `${JSON.stringify(network, null, 2)}\n`
