import assert from 'node:assert/strict'
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it, type TestContext } from 'node:test'
import { Keystore } from '@chainsafe/bls-keystore'
import { decryptKeystoreJsonSync, encryptKeystoreJsonSync, Wallet } from 'ethers'
import { readOperatorPassword } from '#ethereum/keys/password.ts'
import { decryptWallet, encryptWallet } from '#ethereum/keys/wallet-file.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import { blst } from '#operator/protocol/bls/backend.ts'
import { deriveKey, readKeystore, writeKeystore } from '#operator/signer/keys/keystore.ts'
import { createTempDir, password, scryptCost } from '#test/support/operator/signer.ts'

const secret = blst.SecretKey.fromKeygen(new Uint8Array(32).fill(7))

// The two test vectors of EIP-2335.
const vectorPassword = '𝔱𝔢𝔰𝔱𝔭𝔞𝔰𝔰𝔴𝔬𝔯𝔡🔑'
const vectorSecret = '0x000000000019d6689c085ae165831e934ff763ae46a2a6c172b3f1b60a8ce26f'
const salt = 'd4e56740f876aef8c010b86a40d5f56745a118d0906a34e69aec8c0db1cb8fa3'
const vector = (kdf: object, checksum: string, cipher: string) =>
  JSON.stringify({
    crypto: {
      kdf: { ...kdf, message: '' },
      checksum: { function: 'sha256', params: {}, message: checksum },
      cipher: { function: 'aes-128-ctr', params: { iv: '264daa3f303d7259501c93d997d84fe6' }, message: cipher },
    },
    pubkey: '9612d7a727c9d0a22e185a1c768478dfe919cada9266988cb32359c11f2b7b27f4ae4040902382ae2910c15e2b420d07',
    path: 'm/12381/60/3141592653/589793238',
    uuid: '1d85ae20-35c5-4611-98e8-aa14a633906f',
    version: 4,
  })
const vectors = {
  scrypt: vector(
    { function: 'scrypt', params: { dklen: 32, n: 262144, p: 1, r: 8, salt } },
    'd2217fe5f3e9a1e34581ef8a78f7c9928e436d36dacc5e846690a5581e8ea484',
    '06ae90d55fe0a6e9c5c3bc5b170827b2e5cce3929ed3f116c2811e6366dfe20f',
  ),
  pbkdf2: vector(
    { function: 'pbkdf2', params: { dklen: 32, c: 262144, prf: 'hmac-sha256', salt } },
    '8a9f5d9912ed7e75ea794bc5a89bca5f193721d30868ade6f73043c6ea6febf1',
    'cee03fde2af33149775b7223e7845e4fb2c8ae1792e5f99fe9ecf474cc8c16ad',
  ),
}

function writeTempFile(test: TestContext, text: string): string {
  const path = join(createTempDir(test), 'file')
  writeFileSync(path, text)
  return path
}

describe('EIP-2335 keystores', () => {
  /** Writes `secret` to a new keystore with a scrypt cost of 16, and returns its path. */
  async function writeSecret(test: TestContext, keystorePassword = password): Promise<string> {
    const path = join(createTempDir(test), 'key.json')
    await writeKeystore({ path, secret, password: await deriveKey(keystorePassword, 16), description: 'a key' })
    return path
  }

  describe('readKeystore', () => {
    for (const [kdf, text] of Object.entries(vectors)) {
      it(`opens the official ${kdf} test vector`, async (test) => {
        const path = writeTempFile(test, text)

        const opened = await readKeystore(path, vectorPassword)

        assert.equal(bytesToHex(opened.toBytes()), vectorSecret)
      })

      it(`refuses a wrong password for the official ${kdf} test vector`, async (test) => {
        const path = writeTempFile(test, text)

        await assert.rejects(readKeystore(path, 'testpassword'), { code: 'WRONG_PASSWORD' })
      })
    }

    it('accepts a password that is equal after EIP-2335 normalization', async (test) => {
      const controlCharacters = '\u0007\u007f\u0085'
      const path = await writeSecret(test, `${vectorPassword}${controlCharacters} ﬁn`)

      const opened = await readKeystore(path, 'testpassword🔑 fin')

      assert.equal(opened.toHex(), secret.toHex())
    })

    it('refuses a missing file', async (test) => {
      const path = join(createTempDir(test), 'missing.json')

      await assert.rejects(readKeystore(path, password), { code: 'BAD_FILE' })
    })

    const otherPublicKey = blst.SecretKey.fromKeygen(new Uint8Array(32).fill(8)).toPublicKey().toHex().slice(2)

    for (const [flaw, corrupt] of Object.entries<(text: string) => string>({
      'no fields': () => '{}',
      'the public key of a different secret': (text) => JSON.stringify({ ...JSON.parse(text), pubkey: otherPublicKey }),
      'no public key': (text) => text.replace(/"pubkey":"\w+",/, ''),
      'an excessive scrypt cost': (text) => text.replace('"p":1', '"p":1000000'),
      'an excessive PBKDF2 cost': () => vectors.pbkdf2.replace('262144', '2000000000'),
      'a scrypt cost that is not a power of two': (text) => text.replace('"n":16', '"n":17'),
      'an IV that is too long': (text) => text.replace('"iv":"', '"iv":"00'),
    })) {
      it(`refuses a keystore with ${flaw}`, async (test) => {
        const path = await writeSecret(test)

        writeFileSync(path, corrupt(readFileSync(path, 'utf8')))

        await assert.rejects(readKeystore(path, password), { code: 'BAD_FILE' })
      })
    }
  })

  describe('writeKeystore', () => {
    it('writes a file that readKeystore opens', async (test) => {
      const path = await writeSecret(test)

      const opened = await readKeystore(path, password)

      assert.equal(opened.toHex(), secret.toHex())
    })

    it('writes a file that ChainSafe’s library opens', async (test) => {
      const path = await writeSecret(test)

      const opened = await Keystore.parse(readFileSync(path, 'utf8')).decrypt(password)

      assert.equal(bytesToHex(opened), secret.toHex())
    })

    it('lets only the owner read the file', async (test) => {
      const path = await writeSecret(test)

      assert.equal(statSync(path).mode & 0o777, 0o600)
    })

    it('does not write the secret in plain text', async (test) => {
      const path = await writeSecret(test)

      assert.ok(!readFileSync(path, 'utf8').includes(secret.toHex().slice(2)))
    })
  })
})

describe('wallet files', () => {
  const wallet = new Wallet(`0x${'4c'.repeat(32)}`)
  const privateKey = Buffer.from('4c'.repeat(32), 'hex')
  const walletFile = encryptWallet({ privateKey, password, cost: scryptCost })
  const path = 'wallet.json'

  it('encryptWallet writes a file that ethers opens', () => {
    const opened = decryptKeystoreJsonSync(walletFile, password)

    assert.equal(opened.privateKey, wallet.privateKey)
  })

  it('decryptWallet opens a file that ethers has written', () => {
    const account = { address: wallet.address, privateKey: wallet.privateKey }
    const text = encryptKeystoreJsonSync(account, password, { scrypt: { N: scryptCost, r: 8, p: 1 } })

    assert.deepEqual(decryptWallet({ text, password, path }), privateKey)
  })

  it('decryptWallet opens the format’s PBKDF2 test vector', () => {
    const kdfparams = {
      c: 262_144,
      dklen: 32,
      prf: 'hmac-sha256',
      salt: 'ae3cd4e7013836a3df6bd7241b12db061dbe2c6785853cce422d148a624ce0bd',
    }
    const text = JSON.stringify({
      crypto: {
        cipher: 'aes-128-ctr',
        cipherparams: { iv: '6087dab2f9fdbbfaddc31a909735c1e6' },
        ciphertext: '5318b4d5bcd28de64ee5559e671353e16f075ecae9f99c7a79a38af5f869aa46',
        kdf: 'pbkdf2',
        kdfparams,
        mac: '517ead924a9d0dc3124507e3393d175ce3ff7c1e96529c6c555ce9e51205e9b2',
      },
      id: '3198bc9c-6672-5ab3-d995-4942343ae5b6',
      version: 3,
    })

    const opened = decryptWallet({ text, password: 'testpassword', path })

    assert.equal(opened.toString('hex'), '7a28b5ba57c53603b0b07b56bba752f7784bf506fa95edc395f5cf6c7514fe9d')
  })

  it('decryptWallet refuses a wrong password', () => {
    assert.throws(() => decryptWallet({ text: walletFile, password: 'another one', path }), { code: 'WRONG_PASSWORD' })
  })

  for (const [flaw, text] of Object.entries({
    'is empty': '',
    'has no fields': '{}',
    'is null': 'null',
    'has an excessive scrypt cost': walletFile.replace(`"n":${scryptCost}`, `"n":${2 ** 30}`),
    'has a scrypt cost that is not a power of two': walletFile.replace(`"n":${scryptCost}`, '"n":1000'),
    'hides an excessive cost under an upper-case name': walletFile.replace('"p":1', '"P":1000000,"p":1'),
    'has an IV that is too long': walletFile.replace('"iv":"', '"iv":"00'),
  })) {
    it(`decryptWallet refuses a file that ${flaw}`, () => {
      assert.throws(() => decryptWallet({ text, password, path }), { code: 'BAD_FILE' })
    })
  }
})

describe('readOperatorPassword', () => {
  it('refuses a file whose first line has fewer than 8 characters', (test) => {
    const path = writeTempFile(test, 'short\nnot this\n')

    assert.throws(() => readOperatorPassword(path), { code: 'BAD_PASSWORD' })
  })
})
