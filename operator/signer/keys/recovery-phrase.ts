// Derives the keys of a data directory from one phrase (docs/decisions/0045-one-recovery-phrase.md).
import { randomBytes } from 'node:crypto'
import { getBytes, HDNodeWallet, Mnemonic, wordlists } from 'ethers'
import type { Address } from '#common/ids.ts'
import { KeyFileError } from '#ethereum/keys/errors.ts'
import { blst } from '#operator/protocol/bls/backend.ts'
import { privateKeyToAddress } from '#operator/protocol/messages/ecdsa.ts'
import type { NativeSecretKey } from './keystore.ts'

/** The first level of all paths: "OP" in ASCII. Wallets have 44 there, and validators 12381. */
const PURPOSE = 0x4f50
const USES = { operatorKey: 0, peerIdentity: 1, password: 2 } as const

/** A producer's long-lived secrets. Pool shares come from ceremonies, and cannot be derived. */
export type ProducerSecrets = { readonly operatorKey: Buffer; readonly signingKey: NativeSecretKey }

export type RecoveryPhrase = {
  readonly words: string
  /** A password for the key files. With it the phrase also opens their backups. */
  readonly password: string
  /** Returns the address of a producer's operator key. The first producer has the number 1. */
  deriveOperatorAddress(number: number): Address
  deriveSecrets(number: number): ProducerSecrets
  /** Returns the 32-byte seed of a peer id. */
  derivePeerIdentity(number: number): Buffer
}

/** Returns a new phrase of 24 words (BIP-39). */
export const createPhrase = (): RecoveryPhrase => deriveFromMnemonic(Mnemonic.fromEntropy(randomBytes(32)))

/** Four letters identify a word of BIP-39, so backups in steel have no more. Other text is returned as it is. */
function completeWord(start: string): string {
  const words = Array.from({ length: start.length < 4 ? 0 : 2_048 }, (_, index) => wordlists.en?.getWord(index))
  return words.find((word) => word?.startsWith(start)) ?? start
}

/**
 * Reads a phrase (BIP-39). The first four letters of each word are enough.
 * @throws KeyFileError BAD_PHRASE, which repeats none of its words.
 */
export function parsePhrase(text: string): RecoveryPhrase {
  const words = (text.toLowerCase().match(/\p{L}+/gu) ?? []).map(completeWord)
  const createError = (reason: string) =>
    new KeyFileError('BAD_PHRASE', `this is not a recovery phrase from "openpools init", because ${reason}`)
  if (words.length !== 24) throw createError(`it has ${words.length} words instead of 24`)

  const unknown = words.findIndex((word) => wordlists.en?.getWordIndex(word) === -1)
  if (unknown >= 0) throw createError(`word ${unknown + 1} is not a BIP-39 word: check for typos`)
  if (!Mnemonic.isValidMnemonic(words.join(' ')))
    throw createError('its checksum is wrong: check the words and their order')
  return deriveFromMnemonic(Mnemonic.fromPhrase(words.join(' ')))
}

function deriveFromMnemonic(mnemonic: Mnemonic): RecoveryPhrase {
  const seed = getBytes(mnemonic.computeSeed())
  const root = HDNodeWallet.fromSeed(seed).derivePath(`m/${PURPOSE}'`)
  // Each level is hardened (BIP-32), so no key tells anything about another.
  const derive = (number: number, use: number): Buffer =>
    Buffer.from(getBytes(root.derivePath(`${number}'/${use}'`).privateKey))
  return {
    words: mnemonic.phrase,
    password: derive(0, USES.password).toString('base64url'),
    deriveOperatorAddress: (number) => privateKeyToAddress(derive(number, USES.operatorKey)),
    deriveSecrets: (number) => ({
      operatorKey: derive(number, USES.operatorKey),
      signingKey: blst.SecretKey.deriveMasterEip2333(seed).deriveChildEip2333(PURPOSE).deriveChildEip2333(number),
    }),
    derivePeerIdentity: (number) => derive(number, USES.peerIdentity),
  }
}
