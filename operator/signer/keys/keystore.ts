import * as crypto from 'node:crypto'
import { promisify } from 'node:util'
import { defaultAes128CtrModule, defaultPbkdfModule, defaultScryptModule, defaultSha256Module, Keystore } from '@chainsafe/bls-keystore'
import { checksum, verifyChecksum } from '@chainsafe/bls-keystore/lib/checksum/index.js'
import { cipherDecrypt, cipherEncrypt } from '@chainsafe/bls-keystore/lib/cipher/index.js'
import { normalizePassword } from '@chainsafe/bls-keystore/lib/password.js'
import { reasonOf } from '../../../client/errors.ts'
import { KeyFileError } from '../../../ethereum/keys/errors.ts'
import { boundedRounds, boundedScrypt } from '../../../ethereum/keys/scrypt.ts'
import { blst } from '../../protocol/bls/backend.ts'
import { readIfPresent, writeDurably } from '../files.ts'

// The library does all of EIP-2335 but the step from a password to a key. It would do that step for
// each file, on the main thread: 60 ms in which no duty moves, and 12 s to open 200 shares.

const pbkdf2 = promisify(crypto.pbkdf2)
const scrypt = promisify<crypto.BinaryLike, crypto.BinaryLike, number, crypto.ScryptOptions, Buffer>(crypto.scrypt)

export type NativeSecretKey = ReturnType<typeof blst.SecretKey.fromBytes>

/** How a keystore's password becomes a key. `cost` is a power of two. */
export type KeystoreKdf = { readonly kind: 'scrypt'; readonly cost: number } | { readonly kind: 'pbkdf2' }

type Kdf = Keystore['crypto']['kdf']

/** A key made from a password, and how it was made. The keystore tells the second part. */
export type DerivedKey = { readonly key: Buffer; readonly kdf: Kdf }

/** The keys of one password, by how they were made. Most shares of a folder have the same. */
export type DerivedKeys = Map<string, Promise<Buffer>>

/** Makes a key from a password, off the main thread. One key serves any number of keystores. */
export async function deriveKey(password: string, way: KeystoreKdf): Promise<DerivedKey> {
  const { function: name, params } = way.kind === 'scrypt' ? defaultScryptModule() : defaultPbkdfModule()
  const kdf = { function: name, params: { ...params, ...(way.kind === 'scrypt' && { n: way.cost }) }, message: '' } as Kdf
  return { key: await stretch(password, kdf), kdf }
}

async function stretch(password: string, kdf: Kdf): Promise<Buffer> {
  const [secret, salt] = [normalizePassword(password), Buffer.from(kdf.params.salt, 'hex')]
  if (kdf.function === 'pbkdf2') return pbkdf2(secret, salt, boundedRounds(kdf.params.c), 32, 'sha256')
  return scrypt(secret, salt, 32, boundedScrypt(kdf.params.n, kdf.params.r, kdf.params.p))
}

const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

/** Writes a BLS key as an EIP-2335 file. On disk when it resolves. */
export async function writeKeystore(options: {
  readonly path: string
  readonly secret: NativeSecretKey
  readonly password: DerivedKey
  readonly description: string
}): Promise<void> {
  const { path, secret, description } = options
  const { key, kdf } = options.password
  const cipher = { ...defaultAes128CtrModule(), message: '' }
  const sum = { ...defaultSha256Module(), params: {}, message: '' }
  const bytes = secret.toBytes()
  const ciphertext = await cipherEncrypt(cipher, key.subarray(0, 16), bytes).finally(() => bytes.fill(0))
  const modules = {
    kdf,
    checksum: { ...sum, message: hexOf(await checksum(sum, key, ciphertext)) },
    cipher: { ...cipher, message: hexOf(ciphertext) },
  }
  const pubkey = hexOf(secret.toPublicKey().toBytes())
  await writeDurably(path, `${JSON.stringify({ version: 4, uuid: crypto.randomUUID(), description, path: '', pubkey, crypto: modules })}\n`)
}

/**
 * Reads an EIP-2335 file. Throws `KeyFileError` BAD_FILE or WRONG_PASSWORD.
 * @param known is filled, and makes the next file of the same password quick
 */
export async function readKeystore(path: string, password: string, known: DerivedKeys = new Map()): Promise<NativeSecretKey> {
  const text = readIfPresent(path)?.toString('utf8')
  if (text === undefined) throw new KeyFileError('BAD_FILE', `expected an EIP-2335 keystore at ${path}, found none`, { path })
  try {
    const { crypto: modules, pubkey } = Keystore.parse(text)
    const how = JSON.stringify(modules.kdf)
    const stretching = known.get(how) ?? stretch(password, modules.kdf)
    known.set(how, stretching)
    const key = await stretching
    if (await verifyChecksum(modules.checksum, key, Buffer.from(modules.cipher.message, 'hex'))) {
      return secretOf(await cipherDecrypt(modules.cipher, key.subarray(0, 16)), pubkey)
    }
  } catch (cause) {
    throw new KeyFileError('BAD_FILE', `expected an EIP-2335 keystore in ${path}: ${reasonOf(cause)}`, { path }, { cause })
  }
  throw new KeyFileError('WRONG_PASSWORD', `the password does not open ${path}`, { path })
}

/** Wipes the bytes. Throws unless they are the key that the file names. */
function secretOf(bytes: Uint8Array, pubkey: string): NativeSecretKey {
  try {
    const secret = blst.SecretKey.fromBytes(bytes)
    const found = hexOf(secret.toPublicKey().toBytes())
    if (found !== String(pubkey).replace(/^0x/, '').toLowerCase()) throw new Error(`it names the key ${pubkey}, and holds ${found}`)
    return secret
  } finally {
    bytes.fill(0)
  }
}
