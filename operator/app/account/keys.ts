import type { Address, PublicKey } from '../../../client/ids.ts'
import { KeyFileError } from '../../../ethereum/keys/errors.ts'
import { readOperatorPassword } from '../../../ethereum/keys/password.ts'
import { createPeerIdentity, openPeerIdentity } from '../../signer/keys/peer-identity.ts'
import { createSigner, publicKeysOf } from '../../signer/open.ts'
import { producerFolder, producerFolders } from '../folders.ts'

export type KeysRequest = {
  readonly dataDir: string
  readonly passwordFile: string
  /** How many producers the data folder is to have. */
  readonly count: number
  readonly lightKdf?: true
}

/** The cost of scrypt for test keys: a few milliseconds and 1 MiB. */
const LIGHT_COST = 2 ** 10
export type OperatorKeys = { readonly operator: Address; readonly signingKey: PublicKey }

/**
 * Makes the data folder of a new operator: the keys of its producers. Adds producers to a folder
 * that has fewer. Returns the new ones. Throws `KeyFileError` KEYS_EXIST, BAD_PASSWORD or
 * WRONG_PASSWORD.
 */
export async function makeKeys({ dataDir, passwordFile, count, lightKdf }: KeysRequest): Promise<readonly OperatorKeys[]> {
  const password = readOperatorPassword(passwordFile)
  const kdf = lightKdf ? { scryptCost: LIGHT_COST } : {}
  const folders = Array.from({ length: count }, (_, at) => producerFolder(dataDir, at + 1)).filter(hasNoKeys)
  if (folders.length === 0) {
    const { length } = producerFolders(dataDir)
    const has = length === 1 ? `the keys of operator ${publicKeysOf(dataDir).operatorAddress}` : `${length} producers`
    throw new KeyFileError('KEYS_EXIST', `${dataDir} holds ${has} already: use another folder, or a higher --count`, { dataDir })
  }
  if (!folders.includes(dataDir)) assertSamePassword(dataDir, password)
  const made: OperatorKeys[] = []
  for (const folder of folders) {
    // The identity comes first. If it is there without keys, the next try replaces it.
    await createPeerIdentity({ dataDir: folder, password, ...kdf })
    const { operatorAddress, signingKey } = await createSigner({ dataDir: folder, password, ...kdf })
    made.push({ operator: operatorAddress, signingKey })
  }
  return made
}

/** Throws `KeyFileError` WRONG_PASSWORD. All keys of a folder have one password. */
function assertSamePassword(dataDir: string, password: string): void {
  try {
    openPeerIdentity({ dataDir, password }).fill(0)
  } catch (error) {
    if (!(error instanceof KeyFileError) || error.code !== 'WRONG_PASSWORD') throw error
    const message = `${dataDir} has keys with another password: give the --password-file that they were made with`
    throw new KeyFileError('WRONG_PASSWORD', message, { dataDir }, { cause: error })
  }
}

function hasNoKeys(dataDir: string): boolean {
  try {
    publicKeysOf(dataDir)
    return false
  } catch (error) {
    if (error instanceof KeyFileError && error.code === 'NO_KEYS') return true
    throw error
  }
}
