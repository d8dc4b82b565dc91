import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, it } from 'node:test'
import { inspect } from 'node:util'
import { encryptKeystoreJson, Wallet } from 'ethers'
import { readOperatorPassword } from '#ethereum/keys/password.ts'
import { type KeyFiles, openWallet } from '#ethereum/keys/wallet.ts'
import { createTempDir } from '#test/support/operator/signer.ts'

const directory = mkdtempSync(join(tmpdir(), 'open-pools-wallet-'))
after(() => rmSync(directory, { recursive: true }))

const { address, privateKey } = Wallet.createRandom()

const createFile = (name: string, content: string | Uint8Array): string => {
  writeFileSync(join(directory, name), content)
  return join(directory, name)
}

/** A key file of an account. Geth takes a password's bytes as they are; ethers normalizes a string first. */
const readKeyFile = async (name: string, password: string | Uint8Array): Promise<string> =>
  createFile(name, await encryptKeystoreJson({ address, privateKey }, password, { scrypt: { N: 1_024 } }))

it('openWallet reports a key or password file that is missing or a directory', () => {
  const file = createFile('braces', '{}')
  const absent = join(directory, 'absent')
  const cases: readonly (readonly [files: KeyFiles, code: string, message: string])[] = [
    [{ keyFile: directory, passwordFile: file }, 'BAD_FILE', `${directory} is a directory, not a key file`],
    [{ keyFile: absent, passwordFile: file }, 'BAD_FILE', `cannot find a key file at ${absent}`],
    [{ keyFile: file, passwordFile: directory }, 'BAD_PASSWORD', `${directory} is a directory, not a password file`],
  ]
  for (const [files, code, message] of cases) assert.throws(() => openWallet(files), { code, message })
  assert.throws(() => readOperatorPassword(absent), {
    code: 'BAD_PASSWORD',
    message: `cannot find a password file at ${absent}`,
  })
})

it('openWallet opens an encrypted file or a plain key, and never echoes a malformed key', async () => {
  const passwordFile = createFile('password', 'a password\n')
  const encrypted = await readKeyFile('key.json', 'a password')
  const files: readonly KeyFiles[] = [
    { keyFile: encrypted, passwordFile },
    { keyFile: createFile('bare', `${privateKey}\n`) },
    { keyFile: createFile('bare-without-0x', privateKey.slice(2)), passwordFile },
  ]
  for (const keyFiles of files) assert.equal(openWallet(keyFiles).address, address)
  assert.throws(() => openWallet({ keyFile: encrypted }), {
    code: 'BAD_PASSWORD',
    message: /is encrypted: pass its password file/,
  })

  const mistyped = createFile('mistyped', privateKey.slice(0, -1))
  assert.throws(
    () => openWallet({ keyFile: mistyped }),
    (error: Error) => {
      assert.match(error.message, /^\S+mistyped is not an encrypted key file .* or a private key of 32 bytes in hex$/)
      assert.ok(!inspect(error).includes(privateKey.slice(2, 20)))
      return true
    },
  )
})

it('openWallet uses only the first line of a password file', async () => {
  const keyFile = await readKeyFile('lines.json', 'a password')
  const contents = [
    'a password',
    'a password\n',
    'a password\r\n',
    'a password\n\n',
    'a password\nanother\n',
    '\uFEFFa password\n',
  ]

  for (const content of contents) {
    const passwordFile = createFile('lines', content)
    assert.equal(openWallet({ keyFile, passwordFile }).address, address, JSON.stringify(content))
    assert.equal(readOperatorPassword(passwordFile), 'a password')
  }

  const empty = createFile('empty', '\na password')
  assert.throws(() => openWallet({ keyFile, passwordFile: empty }), {
    code: 'WRONG_PASSWORD',
    message: /is empty/,
  })

  const latin = createFile('latin', Buffer.from('größer als alles', 'latin1'))
  assert.throws(() => openWallet({ keyFile, passwordFile: latin }), {
    code: 'BAD_PASSWORD',
    message: /is not UTF-8 text/,
  })
})

it('openWallet opens files that geth and ethers wrote with a non-ASCII password', async () => {
  const password = 'Preis² ½'
  const passwordFile = createFile('price', password)

  for (const written of [Buffer.from(password, 'utf8'), password]) {
    assert.equal(openWallet({ keyFile: await readKeyFile('price.json', written), passwordFile }).address, address)
  }
})

it('openWallet names UTF-16 without a byte order mark, unless the key was encrypted with those bytes', async () => {
  const bytes = Buffer.from('correct horse', 'utf16le')
  const passwordFile = createFile('unmarked', bytes)
  const keyFile = await readKeyFile('for-utf8', 'correct horse')
  assert.throws(() => openWallet({ keyFile, passwordFile }), { code: 'BAD_PASSWORD', message: /UTF-16/ })
  assert.equal(openWallet({ keyFile: await readKeyFile('for-utf16', bytes), passwordFile }).address, address)
})

it('openWallet opens a file with scrypt’s r = 1 and p = 8, as eth-keyfile 0.6.1 writes it', (t) => {
  const crypto = {
    cipher: 'aes-128-ctr',
    cipherparams: { iv: '12b192739409efbc1548232cb17b9326' },
    ciphertext: 'f0f351fffbb36739fc6a4de4f21fb177715eee2a206ef4c25591390aae968583',
    kdf: 'scrypt',
    kdfparams: { dklen: 32, n: 262_144, r: 1, p: 8, salt: '8539b6715ba268c48c9c9d22b9ac8927' },
    mac: '44db349bbb392db81b0a86825565915feba0928ae43a0d78eebd76e9970a4437',
  }
  const keyFile = join(createTempDir(t), 'key.json')
  writeFileSync(keyFile, JSON.stringify({ version: 3, crypto }))
  assert.equal(openWallet({ keyFile, password: 'correct horse 1' }).privateKey, `0x${'42'.repeat(32)}`)
})
