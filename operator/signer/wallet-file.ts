import { createCipheriv, createDecipheriv, pbkdf2Sync, randomBytes, randomUUID, scryptSync, timingSafeEqual } from 'node:crypto'
import { z } from 'zod'
import { hexToBytes } from '../core/parse.ts'
import { keccak256 } from '../protocol/keccak.ts'
import { SignerError } from './errors.ts'

// The format of Web3 Secret Storage, version 3. Every Ethereum wallet reads it.
const hex = z.string().regex(/^([0-9a-fA-F]{2})+$/)
const length = z.literal(32)
// Limits, so that a manipulated file cannot use up the machine's memory or time.
const whole = (most: number) => z.int().min(1).max(most)
/** Returns whether scrypt takes this cost (RFC 7914). */
const isScryptCost = ({ n, r }: { readonly n: number; readonly r: number }): boolean => n > 1 && (n & (n - 1)) === 0 && n < 2 ** (16 * r)
const walletFile = z.object({
  version: z.literal(3),
  crypto: z.object({ cipher: z.literal('aes-128-ctr'), ciphertext: hex, cipherparams: z.object({ iv: hex.length(32) }), mac: hex }).and(
    z.discriminatedUnion('kdf', [
      z.object({
        kdf: z.literal('scrypt'),
        kdfparams: z.object({ dklen: length, n: whole(2 ** 20), r: whole(16), p: whole(16), salt: hex }).refine(isScryptCost),
      }),
      z.object({
        kdf: z.literal('pbkdf2'),
        kdfparams: z.object({ dklen: length, c: whole(10 ** 7), prf: z.literal('hmac-sha256'), salt: hex }),
      }),
    ]),
  ),
})

type Crypto = z.infer<typeof walletFile>['crypto']

function derive(password: string, kdfparams: Crypto['kdfparams']): Buffer {
  const salt = Buffer.from(kdfparams.salt, 'hex')
  if ('c' in kdfparams) return pbkdf2Sync(password, salt, kdfparams.c, 32, 'sha256')
  const { n, r, p } = kdfparams
  return scryptSync(password, salt, 32, { N: n, r, p, maxmem: 129 * n * r + 1_000_000 })
}

const macOf = (key: Buffer, ciphertext: Buffer): Buffer =>
  Buffer.from(hexToBytes(keccak256(Buffer.concat([key.subarray(16, 32), ciphertext]))))

/** Returns the text of a key file for a secp256k1 key. `cost` is scrypt's, a power of two. */
export function sealWallet(options: {
  readonly privateKey: Uint8Array
  readonly address: string
  readonly password: string
  readonly cost: number
}): string {
  const kdfparams = { dklen: 32 as const, n: options.cost, r: 8, p: 1, salt: randomBytes(32).toString('hex') }
  const key = derive(options.password, kdfparams)
  const iv = randomBytes(16)
  const cipher = createCipheriv('aes-128-ctr', key.subarray(0, 16), iv)
  const ciphertext = Buffer.concat([cipher.update(options.privateKey), cipher.final()])
  return JSON.stringify({
    version: 3,
    id: randomUUID(),
    address: options.address.toLowerCase().replace(/^0x/, ''),
    crypto: {
      cipher: 'aes-128-ctr',
      ciphertext: ciphertext.toString('hex'),
      cipherparams: { iv: iv.toString('hex') },
      kdf: 'scrypt',
      kdfparams,
      mac: macOf(key, ciphertext).toString('hex'),
    },
  })
}

/**
 * Returns the private key of a key file. Throws `SignerError` BAD_FILE or WRONG_PASSWORD. `path` is
 * for messages.
 */
export function unsealWallet(options: { readonly text: string; readonly password: string; readonly path: string }): Buffer {
  const { path, password } = options
  const { crypto } = parseWallet(options.text, path)
  const ciphertext = Buffer.from(crypto.ciphertext, 'hex')
  const mac = Buffer.from(crypto.mac, 'hex')
  // The format takes the bytes of a password as they are. Wallets that use ethers normalize them
  // first.
  for (const written of new Set([password, password.normalize('NFKC')])) {
    const key = derive(written, crypto.kdfparams)
    if (mac.length !== 32 || !timingSafeEqual(mac, macOf(key, ciphertext))) continue
    const decipher = createDecipheriv('aes-128-ctr', key.subarray(0, 16), Buffer.from(crypto.cipherparams.iv, 'hex'))
    return Buffer.concat([decipher.update(ciphertext), decipher.final()])
  }
  throw new SignerError('WRONG_PASSWORD', `the password does not open ${path}`, { path })
}

function parseWallet(text: string, path: string): z.infer<typeof walletFile> {
  try {
    // Some wallets, ethers among them, write "Crypto".
    const file = z.record(z.string(), z.unknown()).parse(JSON.parse(text))
    return walletFile.parse({ ...file, crypto: file.crypto ?? file.Crypto })
  } catch (cause) {
    throw new SignerError(
      'BAD_FILE',
      `expected an encrypted key file (Web3 Secret Storage, version 3, as geth and most wallets write it) at ${path}`,
      { path },
      { cause },
    )
  }
}
