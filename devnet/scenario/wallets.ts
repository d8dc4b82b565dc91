import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { encryptKeystoreJson, HDNodeWallet, Mnemonic } from 'ethers'

export type Account = {
  readonly name: string
  readonly address: string
  readonly keyFile: string
  readonly passwordFile: string
}

const PASSWORD = 'a local network keeps no secrets'
/** Weak on purpose: these keys protect nothing, and dozens are created. */
const SCRYPT = { N: 1024, r: 8, p: 1 } as const

/** Derives the wallet with this address index from a mnemonic. */
export function deriveWallet(mnemonic: string, index: number): HDNodeWallet {
  return HDNodeWallet.fromMnemonic(Mnemonic.fromPhrase(mnemonic), `m/44'/60'/0'/0/${index}`)
}

/** Derives an account, and writes its encrypted keystore and its password file to `dataDir`. */
export async function createAccount(input: {
  readonly name: string
  readonly mnemonic: string
  readonly index: number
  readonly dataDir: string
}): Promise<Account> {
  const wallet = deriveWallet(input.mnemonic, input.index)
  const keyFile = join(input.dataDir, `${input.name}.json`)
  const passwordFile = join(input.dataDir, 'password.txt')
  writeFileSync(passwordFile, PASSWORD, { mode: 0o600 })

  const json = await encryptKeystoreJson({ address: wallet.address, privateKey: wallet.privateKey }, PASSWORD, {
    scrypt: SCRYPT,
  })
  writeFileSync(keyFile, json, { mode: 0o600 })
  return { name: input.name, address: wallet.address, keyFile, passwordFile }
}
