import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { decryptWallet, encryptWallet } from '#ethereum/keys/wallet-file.ts'
import { createPrivateDirectory, isPresent, writeDurably } from '../files.ts'
import { createNoKeysError, readKeyFile, SIGNER_DIR } from './key-file.ts'
import { SCRYPT_COSTS } from './keystore.ts'

/** Name of the file in the data directory. */
export const PEER_IDENTITY = 'peer-identity.json'

/**
 * Makes the 32-byte ed25519 seed of the node's peer id, and writes it encrypted. Replaces an
 * existing one. The file has the same password as the other keys, so a lower `scryptCost` would weaken them too.
 */
export async function createPeerIdentity({
  dataDir,
  password,
  scryptCost = SCRYPT_COSTS.full,
  seed = randomBytes(32),
}: {
  readonly dataDir: string
  readonly password: string
  readonly scryptCost?: number
  readonly seed?: Buffer
}): Promise<Uint8Array> {
  createPrivateDirectory(dataDir)
  await writeDurably(join(dataDir, PEER_IDENTITY), encryptWallet({ privateKey: seed, password, cost: scryptCost }))
  return seed
}

/**
 * Returns the seed.
 * @throws KeyFileError NO_KEYS, BAD_FILE or WRONG_PASSWORD
 */
export function openPeerIdentity({
  dataDir,
  password,
}: {
  readonly dataDir: string
  readonly password: string
}): Uint8Array {
  const path = join(dataDir, PEER_IDENTITY)
  const signerDir = join(dataDir, SIGNER_DIR)
  if (!isPresent(path) && !isPresent(signerDir)) throw createNoKeysError(signerDir)
  return decryptWallet({ text: readKeyFile(path).toString('utf8'), password, path })
}
