import * as node from 'node:crypto'
import { computeAddress, decryptKeystoreJsonSync, encryptKeystoreJsonSync, isError, isKeystoreJson, pbkdf2, scryptSync } from 'ethers'
import { bytesToHex } from '../core/parse.ts'
import { KeyFileError } from './errors.ts'
import { boundedRounds, boundedScrypt } from './scrypt.ts'

// The format is Web3 Secret Storage, version 3. Every Ethereum wallet reads it.
// ethers would do any amount of work that a file asks for.
scryptSync.register((password, salt, N, r, p, length) => node.scryptSync(password, salt, length, boundedScrypt(N, r, p)))
pbkdf2.register((password, salt, rounds, length, hash) => node.pbkdf2Sync(password, salt, boundedRounds(rounds), length, hash))

/** Returns the text of a key file for a secp256k1 key. `cost` is scrypt's, a power of two. */
export function sealWallet(options: { readonly privateKey: Uint8Array; readonly password: string; readonly cost: number }): string {
  const privateKey = bytesToHex(options.privateKey)
  const account = { privateKey, address: computeAddress(privateKey) }
  return encryptKeystoreJsonSync(account, Buffer.from(options.password), { scrypt: { N: options.cost } })
}

/**
 * Returns the private key of a key file. Throws `KeyFileError` BAD_FILE or WRONG_PASSWORD. `path`
 * is for messages.
 */
export function unsealWallet({
  text,
  password,
  path,
}: {
  readonly text: string
  readonly password: string
  readonly path: string
}): Buffer {
  // The format takes the bytes of a password as they are. Wallets that use ethers normalize them
  // first.
  for (const written of new Set([password, password.normalize('NFKC')])) {
    try {
      if (!isKeystoreJson(text)) throw new TypeError('expected JSON with version 3')
      return Buffer.from(decryptKeystoreJsonSync(text, Buffer.from(written)).privateKey.slice(2), 'hex')
    } catch (cause) {
      if (isError(cause, 'INVALID_ARGUMENT') && cause.argument === 'password') continue
      const expected = 'an encrypted key file (Web3 Secret Storage, version 3, as geth and most wallets write it)'
      throw new KeyFileError('BAD_FILE', `expected ${expected} at ${path}`, { path }, { cause })
    }
  }
  throw new KeyFileError('WRONG_PASSWORD', `the password does not open ${path}`, { path })
}
