import assert from 'node:assert/strict'
import { createDecipheriv } from 'node:crypto'
import { linkSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, it } from 'node:test'
import { Mnemonic } from 'ethers'
import type { Epoch, ProducerId } from '#common/ids.ts'
import { blst } from '#operator/protocol/bls/backend.ts'
import { G, g1ToEip2537, multiply } from '#operator/protocol/bls/points.ts'
import { scalarFromBigInt } from '#operator/protocol/bls/scalars.ts'
import { privateKeyToAddress } from '#operator/protocol/messages/ecdsa.ts'
import { hashPublicShares } from '#operator/protocol/messages/public-shares.ts'
import { backUp } from '#operator/signer/backup.ts'
import { openSealedStates } from '#operator/signer/ceremonies/sealed-states.ts'
import { shredAsync, writeDurably } from '#operator/signer/files.ts'
import { openAccessKey } from '#operator/signer/keys/access-key.ts'
import { deriveKey, writeKeystore } from '#operator/signer/keys/keystore.ts'
import { randomOperatorKey } from '#operator/signer/keys/operator-key.ts'
import { createPeerIdentity } from '#operator/signer/keys/peer-identity.ts'
import { createPhrase } from '#operator/signer/keys/recovery-phrase.ts'
import { createSigningKey } from '#operator/signer/keys/signing-key.ts'
import { createSigner, FILES, SIGNER_DIR } from '#operator/signer/open.ts'
import { at } from '#test/support/at.ts'
import { mockPool } from '#test/support/network-state.ts'
import { createTempDir, openTestDatabase, password, scryptCost } from '#test/support/operator/signer.ts'
import { recordRandomBytes } from '#test/support/random-generator.ts'
import { DEPLOYMENT, FakeSignerChain } from '#test/support/signer-chain.ts'
import { createMember } from '#test/support/simulation/hostile/members.ts'
import { createInitialShares, deriveSecretKey } from '#test/support/simulation/rotation/crypto.ts'

const toHex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

/** Asserts that each value, in hex, has so many bytes and is an output of its own of the random generator. */
function assertFresh(outputs: readonly Buffer[], size: number, values: readonly string[]): void {
  const unused = new Set(outputs.filter(({ length }) => length === size).map(toHex))
  for (const [index, value] of values.entries()) assert.ok(unused.delete(value), `value ${index} is not fresh`)
}

describe('the signer draws fresh randomness', () => {
  const members = Array.from({ length: 16 }, (_, index) => (index + 1) as ProducerId)
  const threshold = 11

  /** Returns the public point of the scalar that an output of the generator stands for. */
  const toPoint = (bytes: Buffer): string =>
    g1ToEip2537(multiply(G, scalarFromBigInt(BigInt.asUintN(255, BigInt(`0x${toHex(bytes)}`)))))

  for (const isRotation of [false, true]) {
    it(`for the join key and each coefficient, in each attempt at a ${isRotation ? 'rotation' : 'key generation'}`, async (test) => {
      const share = at(createInitialShares(1, { members, threshold }), 0)
      const { poolId, groupKey, publicShares } = share.info
      const term = {
        members,
        groupKey,
        publicSharesHash: hashPublicShares(publicShares),
        terms: [{ drawId: 0, from: 0 as Epoch }],
      }
      const ceremony = { drawId: 1, isRotation, members, since: 0 as Epoch }
      const pool = mockPool({ id: poolId, clusterStage: 'ceremony', ceremony, ...(isRotation && term) })
      const chain = new FakeSignerChain()
      const member = await createMember(test, chain, 1)
      if (isRotation) await member.signer.inner.shareStore.add(share)

      const outputs = recordRandomBytes(test)

      const points: string[] = []

      for (const attempt of [1, 2]) {
        chain.show({ finalized: [pool], finalizedEpoch: (attempt - 1) * DEPLOYMENT.attemptLength })

        const attemptId = { chainId: 1n, contract: DEPLOYMENT.addresses.ceremonies, poolId, drawId: 1, attempt }
        const { joinKey } = await member.ceremony.join(attemptId)
        const { commitments } = await member.ceremony.deal(
          attemptId,
          members.map(() => null),
        )
        assert.equal(commitments.length, threshold)

        // The constant term of a rotation is the dealer's share.
        points.push(joinKey, ...commitments.slice(isRotation ? 1 : 0))
      }

      const unused = new Set(outputs.filter(({ length }) => length === 32).map(toPoint))
      for (const [index, point] of points.entries()) assert.ok(unused.delete(point), `secret ${index} is not fresh`)
    })
  }

  it('for the key of each ceremony state, and the nonce of each encryption', async (test) => {
    const outputs = recordRandomBytes(test)
    const database = openTestDatabase(test)
    const directory = createTempDir(test)
    const storageKey = Buffer.alloc(32, 1)
    const states = openSealedStates({ database, directory, storageKey })
    const rows: Uint8Array[] = []

    for (const id of ['a', 'a', 'b']) {
      await states.save(id, Uint8Array.of(1))
      rows.push(database.prepare('SELECT sealed FROM states WHERE id = ?').get(id)?.sealed as Uint8Array)
    }

    const keyFiles = ['a', 'b'].map((id) => readFileSync(join(directory, `${id}.key`)))
    const nonces = [...rows, ...keyFiles].map((sealed) => toHex(sealed.subarray(0, 12)))
    assertFresh(outputs, 12, nonces)

    const decrypt = (key: Uint8Array, sealed: Uint8Array): Buffer =>
      createDecipheriv('aes-256-gcm', key, sealed.subarray(0, 12)).update(sealed.subarray(12, -16))
    const keys = keyFiles.map((sealed) => decrypt(storageKey, sealed))
    assertFresh(outputs, 32, keys.map(toHex))
    assert.equal(toHex(decrypt(at(keys, 0), at(rows, 0))), '01')
  })

  it('for the IV and the UUID of each keystore, although shares have one derived key', async (test) => {
    const outputs = recordRandomBytes(test)
    const derived = await deriveKey(password, scryptCost)
    const path = join(createTempDir(test), 'keystore.json')

    async function write() {
      await writeKeystore({ path, secret: deriveSecretKey(1), password: derived, description: '' })
      return JSON.parse(readFileSync(path, 'utf8'))
    }

    const first = await write()
    const second = await write()
    assertFresh(outputs, 16, [first.crypto.cipher.params.iv, second.crypto.cipher.params.iv])
    assert.notEqual(first.uuid, second.uuid)
  })

  it('for the keys, salts and database id of a new signer', async (test) => {
    const outputs = recordRandomBytes(test)
    const dataDir = createTempDir(test)
    const { operatorAddress, signingKey } = await createSigner({ dataDir, password, scryptCost })
    const read = (name: string) => JSON.parse(readFileSync(join(dataDir, SIGNER_DIR, name), 'utf8'))
    const wallet = read(FILES.operatorKey).crypto
    const keystore = read(FILES.signingKey).crypto
    const findSeed = (isSeed: (bytes: Buffer) => boolean): string =>
      toHex(outputs.find((bytes) => bytes.length === 32 && isSeed(bytes)) ?? assert.fail('a key is not random'))
    assertFresh(outputs, 32, [
      findSeed((bytes) => privateKeyToAddress(bytes) === operatorAddress),
      findSeed((bytes) => createSigningKey(blst.SecretKey.fromKeygen(bytes)).publicKey === signingKey),
      wallet.kdfparams.salt,
      keystore.kdf.params.salt,
    ])
    assertFresh(outputs, 16, [wallet.cipherparams.iv, keystore.cipher.params.iv, read(FILES.manifest).databaseId])
  })

  it('for a recovery phrase, an access key and a peer identity', async (test) => {
    const outputs = recordRandomBytes(test)
    const dataDir = createTempDir(test)
    assertFresh(outputs, 32, [
      Mnemonic.phraseToEntropy(createPhrase().words).slice(2),
      toHex(await openAccessKey(dataDir)),
      toHex(await createPeerIdentity({ dataDir, password, scryptCost })),
    ])
  })

  it('until an operator key is valid', (test) => {
    const fills = [0, 0xff, 1]
    recordRandomBytes(test, (size) => Buffer.alloc(size, fills.shift()))
    assert.deepEqual(randomOperatorKey(), Buffer.alloc(32, 1))
  })

  it('for temporary names, so that concurrent writers do not mix their files', async (test) => {
    const dataDir = createTempDir(test)
    const path = join(dataDir, 'file')
    await Promise.all([writeDurably(path, 'first'), writeDurably(path, 'second')])
    assert.match(readFileSync(path, 'utf8'), /^(first|second)$/)

    const creating = [1, 2].map(() => createSigner({ dataDir, password, scryptCost }))
    const directories = readdirSync(dataDir).filter((name) => name.startsWith(SIGNER_DIR))
    await Promise.allSettled(creating)
    assert.equal(directories.length, 2)
  })

  it('to overwrite a file that it shreds', async (test) => {
    const outputs = recordRandomBytes(test)
    const path = join(createTempDir(test), 'secret')
    writeFileSync(path, Buffer.alloc(100))

    const shredding = shredAsync(path)
    const content = readFileSync(path)
    await shredding
    assertFresh(outputs, 100, [toHex(content)])
  })

  it('to overwrite an erased share in a backup', async (test) => {
    const outputs = recordRandomBytes(test)
    const directories = { from: createTempDir(test), to: createTempDir(test) }
    await createSigner({ dataDir: directories.from, password, scryptCost })
    await createPeerIdentity({ dataDir: directories.from, password, scryptCost })

    const name = 'pool-1-round-0'
    await backUp(directories, undefined, [{ name, description: Buffer.from('{}'), keystore: Buffer.alloc(100) }])

    // A second link shows what stays on the disk.
    const link = join(directories.to, 'link')
    linkSync(join(directories.to, SIGNER_DIR, FILES.shares, `${name}.keystore.json`), link)
    await backUp(directories, undefined, [])
    assertFresh(outputs, 100, [toHex(readFileSync(link))])
  })
})
