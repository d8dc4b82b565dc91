// What wallet files (Web3 Secret Storage, version 3) and BLS keystores (EIP-2335) have in common.
// Node does all cryptography. Libraries for these formats would add their packages to the signer.
import { createCipheriv, pbkdf2, pbkdf2Sync, scrypt, scryptSync } from 'node:crypto'
import { promisify } from 'node:util'
import { integer, oneOf, record, type Schema, text } from '#common/schema.ts'
import { checkPbkdf2Rounds, toScryptOptions } from './scrypt.ts'

export const CIPHER = 'aes-128-ctr'
/** The length of the derived key. Its first half is the cipher key, and its second half goes into the checksum. */
const KEY_BYTES = 32

/**
 * A schema for a hex string of `minBytes` to `maxBytes` bytes. The 0x prefix is optional, since most keystores omit it.
 */
export const hexBytes =
  (minBytes: number, maxBytes = minBytes): Schema<Buffer> =>
  (value, path) =>
    Buffer.from(
      text(2 + 2 * maxBytes, new RegExp(`^(0x)?([0-9a-f]{2}){${minBytes},${maxBytes}}$`, 'i'))(value, path).replace(
        /^0x/i,
        '',
      ),
      'hex',
    )

const common = { dklen: oneOf(KEY_BYTES), salt: hexBytes(0, 256) }
const scryptSchema = record({ ...common, n: integer(2), r: integer(1), p: integer(1) })
const pbkdf2Schema = record({ ...common, c: integer(1), prf: oneOf('hmac-sha256', 'hmac-sha512') })

/** The parameters of a key derivation function. */
export type Kdf = ReturnType<typeof scryptSchema | typeof pbkdf2Schema>

/**
 * Reads the name and the parameters of a key derivation function.
 * @throws SchemaError
 */
export const parseKdf = (name: unknown, parameters: unknown): Kdf =>
  (oneOf('scrypt', 'pbkdf2')(name, 'the kdf') === 'scrypt' ? scryptSchema : pbkdf2Schema)(
    parameters,
    'the parameters of the kdf',
  )

/** Returns the name and the parameters of a key derivation function, as a keystore stores them. */
export const serializeKdf = (kdf: Kdf) => ({
  name: 'n' in kdf ? 'scrypt' : 'pbkdf2',
  parameters: { ...kdf, salt: kdf.salt.toString('hex') },
})

const getDigestName = (prf: string): string => prf.slice('hmac-'.length)

/**
 * Derives the key from a password.
 * @throws RangeError if the parameters exceed the work limits.
 */
export const deriveKey = (password: Uint8Array, kdf: Kdf): Buffer =>
  'n' in kdf
    ? scryptSync(password, kdf.salt, KEY_BYTES, toScryptOptions(kdf.n, kdf.r, kdf.p))
    : pbkdf2Sync(password, kdf.salt, checkPbkdf2Rounds(kdf.c), KEY_BYTES, getDigestName(kdf.prf))

/** Does the same as `deriveKey`, off the main thread. */
export async function deriveKeyAsync(password: Uint8Array, kdf: Kdf): Promise<Buffer> {
  if (!('n' in kdf))
    return promisify(pbkdf2)(password, kdf.salt, checkPbkdf2Rounds(kdf.c), KEY_BYTES, getDigestName(kdf.prf))

  const cost = toScryptOptions(kdf.n, kdf.r, kdf.p)
  return new Promise((resolve, reject) => {
    scrypt(password, kdf.salt, KEY_BYTES, cost, (error, key) => (error === null ? resolve(key) : reject(error)))
  })
}

/** Encrypts or decrypts: in counter mode that is the same. */
export const applyCipher = (key: Buffer, iv: Uint8Array, bytes: Uint8Array): Buffer =>
  createCipheriv(CIPHER, key.subarray(0, 16), iv).update(bytes)

/** Returns the input of the keystore's checksum, which verifies the password. */
export const getChecksumInput = (key: Buffer, ciphertext: Uint8Array): Buffer =>
  Buffer.concat([key.subarray(16), ciphertext])
