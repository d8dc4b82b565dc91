import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import {
  chmodSync,
  copyFileSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { recoverAddress, TypedDataEncoder } from 'ethers'
import { toRoot } from '#common/parse.ts'
import { publicKeyToEip2537 } from '#operator/protocol/bls/points.ts'
import { verifySignature } from '#operator/protocol/bls/signatures.ts'
import { createSigner, openSigner, readPublicKeys } from '#operator/signer/open.ts'
import { createTempDir, filledRoot, newSigner, password, scryptCost, withCode } from '#test/support/operator/signer.ts'
import { DEPLOYMENT } from '#test/support/signer-chain.ts'

const signOnceKey = { domain: 'QbftMessage', instance: 'i', round: 1, type: 'commit' } as const

describe('createSigner and openSigner', () => {
  it('create a private directory once, and open it again with the same keys', async (test) => {
    const { dataDir, signer } = await newSigner(test)
    await assert.rejects(createSigner({ dataDir, password, scryptCost }), withCode('KEYS_EXIST'))

    const owner = DEPLOYMENT.addresses.cdt
    const operator = signer.operatorKey.address
    const signingKey = publicKeyToEip2537(signer.signingKey.publicKey)
    const { signature, possession } = signer.signRegistration(
      { chainId: 1n, contract: DEPLOYMENT.addresses.producers },
      owner,
    )
    const domain = { name: 'Open Pools', version: '1', chainId: 1n, verifyingContract: DEPLOYMENT.addresses.producers }
    const fields = [
      ['owner', 'address'],
      ['operator', 'address'],
      ['signingKey', 'bytes'],
    ] as const
    const types = { ProofOfPossession: fields.map(([name, type]) => ({ name, type })) }
    const digest = toRoot(TypedDataEncoder.hash(domain, types, { owner, operator, signingKey }))
    assert.ok(verifySignature(signer.signingKey.publicKey, digest, possession))
    assert.equal(recoverAddress(digest, signature).toLowerCase(), operator)
    assert.deepEqual(readPublicKeys(dataDir), {
      operatorAddress: signer.operatorKey.address,
      signingKey: signer.signingKey.publicKey,
    })
    assert.equal(signer.transactionSigner.address, signer.operatorKey.address)

    signer.close()

    const reopened = await openSigner({ dataDir, password })
    assert.equal(reopened.signingKey.publicKey, signer.signingKey.publicKey)

    reopened.close()

    const dir = join(dataDir, 'signer')
    assert.equal(statSync(dir).mode & 0o777, 0o700)

    for (const name of ['operator-key.json', 'signing-key.json', 'manifest.json', 'protection.sqlite']) {
      assert.equal(statSync(join(dir, name)).mode & 0o777, 0o600, name)
    }

    assert.deepEqual(
      readdirSync(dataDir).filter((name) => name !== 'signer'),
      [],
    )
  })

  it('make the slashing protection records private, even if their file was readable by others', async (test) => {
    const { dataDir, signer } = await newSigner(test)
    const database = join(dataDir, 'signer', 'protection.sqlite')
    const modes = () => [database, `${database}-wal`].map((file) => statSync(file).mode & 0o777)
    signer.inner.operatorKey.signOnce(signOnceKey, filledRoot(1))
    assert.deepEqual(modes(), [0o600, 0o600])

    signer.close()
    chmodSync(database, 0o644)

    const reopened = await openSigner({ dataDir, password })
    reopened.inner.operatorKey.signOnce({ ...signOnceKey, round: 2 }, filledRoot(1))
    assert.deepEqual(modes(), [0o600, 0o600])

    reopened.close()
  })

  it('shred temporary files with secrets that a crash has left', async (test) => {
    const { dataDir, signer } = await newSigner(test)
    signer.close()

    const left = ['shares/pool-3-round-0.keystore.json.0f.tmp', 'ceremonies/aa.key.0f.tmp'].map((file) =>
      join(dataDir, 'signer', file),
    )
    for (const file of left) writeFileSync(file, 'half a secret')

    const reopened = await openSigner({ dataDir, password })
    test.after(() => reopened.close())
    assert.deepEqual(left.filter(existsSync), [])
  })

  it('throw without the keys, or with a wrong password', async (test) => {
    await assert.rejects(openSigner({ dataDir: createTempDir(test), password }), withCode('NO_KEYS'))

    const { dataDir, signer } = await newSigner(test)
    signer.close()
    await assert.rejects(openSigner({ dataDir, password: 'not the password' }), withCode('WRONG_PASSWORD'))

    const reopened = await openSigner({ dataDir, password })
    reopened.close()
  })

  it('throw if a damaged key file decrypts to another operator key', async (test) => {
    const { dataDir, signer } = await newSigner(test)
    signer.close()

    const path = join(dataDir, 'signer', 'operator-key.json')
    writeFileSync(path, readFileSync(path, 'utf8').replace(/"iv":"\w+"/, `"iv":"${'00'.repeat(16)}"`))
    await assert.rejects(openSigner({ dataDir, password }), withCode('BAD_FILE'))
  })

  it('let only one process open the directory', async (test) => {
    const { dataDir, signer } = await newSigner(test)
    await assert.rejects(openSigner({ dataDir, password }), withCode('DATA_DIR_IN_USE'))

    const module = fileURLToPath(new URL('../../../../operator/signer/open.ts', import.meta.url))
    const script = `import { openSigner } from ${JSON.stringify(module)}
      await openSigner({ dataDir: ${JSON.stringify(dataDir)}, password: ${JSON.stringify(password)} }).then(() => console.log('opened'), error => console.log(error.code))`
    const run = () => promisify(execFile)(process.execPath, ['-e', script])
    assert.equal((await run()).stdout.trim(), 'DATA_DIR_IN_USE')

    signer.close()
    assert.equal((await run()).stdout.trim(), 'opened')
  })
})

describe('losing the slashing protection database', () => {
  it('stops the node from starting, and nothing makes a new one', async (test) => {
    const { dataDir, signer } = await newSigner(test)
    signer.inner.operatorKey.signOnce(signOnceKey, filledRoot(1))
    signer.close()

    const database = join(dataDir, 'signer', 'protection.sqlite')
    rmSync(database)
    await assert.rejects(openSigner({ dataDir, password }), withCode('PROTECTION_LOST'))
    await assert.rejects(openSigner({ dataDir, password }), withCode('PROTECTION_LOST'))
  })

  it('is not hidden by the database of another directory, or by a file that is no database', async (test) => {
    const one = await newSigner(test)
    const other = await newSigner(test)
    one.signer.close()
    other.signer.close()

    const database = join(one.dataDir, 'signer', 'protection.sqlite')
    copyFileSync(join(other.dataDir, 'signer', 'protection.sqlite'), database)
    await assert.rejects(openSigner({ dataDir: one.dataDir, password }), withCode('PROTECTION_LOST'))
    copyFileSync(join(one.dataDir, 'signer', 'manifest.json'), database)
    await assert.rejects(openSigner({ dataDir: one.dataDir, password }), withCode('PROTECTION_LOST'))
  })

  it('stops a running node from signing anything new', async (test) => {
    const { dataDir, signer } = await newSigner(test)
    test.after(() => signer.close())
    signer.inner.operatorKey.signOnce(signOnceKey, filledRoot(1))

    const database = join(dataDir, 'signer', 'protection.sqlite')
    renameSync(database, `${database}.moved`)
    assert.throws(
      () => signer.inner.operatorKey.signOnce({ ...signOnceKey, round: 2 }, filledRoot(1)),
      withCode('PROTECTION_LOST'),
    )

    copyFileSync(`${database}.moved`, database)
    assert.throws(
      () => signer.inner.operatorKey.signOnce({ ...signOnceKey, round: 2 }, filledRoot(1)),
      withCode('PROTECTION_LOST'),
    )

    rmSync(database)
    renameSync(`${database}.moved`, database)
    signer.inner.operatorKey.signOnce({ ...signOnceKey, round: 2 }, filledRoot(1))
  })
})
