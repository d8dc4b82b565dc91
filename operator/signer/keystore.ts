import * as crypto from 'node:crypto'
import { createCipheriv, createDecipheriv, createHash, createSecretKey, randomBytes, randomUUID } from 'node:crypto'
import { promisify } from 'node:util'
import { Keystore } from '@chainsafe/bls-keystore'
import { reasonOf } from '../core/errors.ts'
import { bytesToHex } from '../core/parse.ts'
import { blst } from '../protocol/bls/backend.ts'
import { SignerError } from './errors.ts'
import { readIfPresent, writeDurably } from './files.ts'

const pbkdf2 = promisify(crypto.pbkdf2)
const scrypt = promisify<crypto.BinaryLike, crypto.BinaryLike, number, crypto.ScryptOptions, Buffer>(crypto.scrypt)

export type NativeSecretKey = ReturnType<typeof blst.SecretKey.fromBytes>

/**
 * How a keystore's password becomes a key. `cost` is a power of two. PBKDF2 runs 262,144 rounds
 * (EIP-2335).
 */
export type KeystoreKdf = { readonly kind: 'scrypt'; readonly cost: number } | { readonly kind: 'pbkdf2' }

const PBKDF2_ROUNDS = 262_144
/** Control characters, which EIP-2335 removes from passwords. */
const CONTROL_CODES = /\p{Cc}/gu

/**
 * A key made from a password, and how it was made. The second part is written into the keystore.
 */
export type StretchedPassword = { readonly key: Buffer; readonly kdf: object }

type Kdf = Keystore['crypto']['kdf']

/**
 * The keys that were made from one password, by how they were made. Most shares of a folder have
 * the same.
 */
export type StretchedKeys = Map<string, Promise<Buffer>>

/** Makes a key from a password, off the main thread. One key serves any number of keystores. */
export async function stretchPassword(password: string, way: KeystoreKdf): Promise<StretchedPassword> {
  const shared = { dklen: 32, salt: randomBytes(32).toString('hex') }
  const kdf: Kdf =
    way.kind === 'scrypt'
      ? { function: 'scrypt', params: { ...shared, n: way.cost, r: 8, p: 1 }, message: '' }
      : { function: 'pbkdf2', params: { ...shared, c: PBKDF2_ROUNDS, prf: 'hmac-sha256' }, message: '' }
  return { key: await stretch(password, kdf), kdf }
}

async function stretch(password: string, kdf: Kdf): Promise<Buffer> {
  const secret = Buffer.from(password.normalize('NFKD').replace(CONTROL_CODES, ''), 'utf8')
  const salt = Buffer.from(kdf.params.salt, 'hex')
  if (kdf.function === 'pbkdf2') return pbkdf2(secret, salt, kdf.params.c, kdf.params.dklen, 'sha256')
  const { n, r, p, dklen } = kdf.params
  return scrypt(secret, salt, dklen, { N: n, r, p, maxmem: 256 * n * r })
}

/** Writes a BLS key as an EIP-2335 file. On disk when it resolves. */
export async function writeKeystore(options: {
  readonly path: string
  readonly secret: NativeSecretKey
  readonly password: StretchedPassword
  readonly description: string
}): Promise<void> {
  const { path, secret, description } = options
  const { key, kdf } = options.password
  const iv = randomBytes(16)
  const bytes = secret.toBytes()
  const ciphertext = createCipheriv('aes-128-ctr', createSecretKey(key.subarray(0, 16)), iv).update(bytes)
  bytes.fill(0)
  const checksum = createHash('sha256').update(key.subarray(16)).update(ciphertext).digest('hex')
  const keystore = {
    version: 4,
    uuid: randomUUID(),
    description,
    path: '',
    pubkey: bytesToHex(secret.toPublicKey().toBytes()).slice(2),
    crypto: {
      kdf,
      checksum: { function: 'sha256', params: {}, message: checksum },
      cipher: { function: 'aes-128-ctr', params: { iv: iv.toString('hex') }, message: ciphertext.toString('hex') },
    },
  }
  await writeDurably(path, `${JSON.stringify(keystore)}\n`)
}

/**
 * Reads an EIP-2335 file. Throws `SignerError` BAD_FILE or WRONG_PASSWORD.
 * @param known is filled, and makes the next file of the same password quick
 */
export async function readKeystore(path: string, password: string, known: StretchedKeys = new Map()): Promise<NativeSecretKey> {
  const text = readIfPresent(path)?.toString('utf8')
  if (text === undefined) throw new SignerError('BAD_FILE', `expected an EIP-2335 keystore at ${path}, found none`, { path })
  const secret = await decryptKeystore({ text, password, path, known })
  const found = bytesToHex(secret.toPublicKey().toBytes())
  const named = `0x${String(Keystore.parse(text).pubkey).replace(/^0x/, '').toLowerCase()}`
  if (found !== named) throw new SignerError('BAD_FILE', `expected ${path} to hold the key of ${named}, it holds ${found}`, { path })
  return secret
}

/** Decrypts the text of an EIP-2335 keystore. `path` is for messages. */
export async function decryptKeystore(options: {
  readonly text: string
  readonly password: string
  readonly path: string
  readonly known?: StretchedKeys
}): Promise<NativeSecretKey> {
  const { path, password, known = new Map() } = options
  let keystore: Keystore
  try {
    keystore = Keystore.parse(options.text)
  } catch (cause) {
    throw new SignerError('BAD_FILE', `expected an EIP-2335 keystore in ${path}`, { path }, { cause })
  }
  const { kdf, checksum, cipher } = keystore.crypto
  const how = JSON.stringify(kdf)
  const stretching = known.get(how) ?? stretch(password, kdf)
  known.set(how, stretching)
  const key = await stretching.catch((cause: unknown) => {
    throw new SignerError('BAD_FILE', `cannot make a key from the password as ${path} says: ${reasonOf(cause)}`, { path }, { cause })
  })
  const ciphertext = Buffer.from(cipher.message, 'hex')
  if (createHash('sha256').update(key.subarray(16, 32)).update(ciphertext).digest('hex') !== checksum.message.toLowerCase()) {
    throw new SignerError('WRONG_PASSWORD', `the password does not open ${path}`, { path })
  }
  const iv = Buffer.from(cipher.params.iv, 'hex')
  if (iv.length !== 16 || key.length < 32)
    throw new SignerError('BAD_FILE', `expected an IV of 16 bytes and a key of 32 in ${path}`, { path })
  const bytes = createDecipheriv('aes-128-ctr', createSecretKey(key.subarray(0, 16)), iv).update(ciphertext)
  try {
    return blst.SecretKey.fromBytes(bytes)
  } catch (cause) {
    throw new SignerError('BAD_FILE', `expected a BLS12-381 secret key in ${path}`, { path }, { cause })
  } finally {
    bytes.fill(0)
  }
}
