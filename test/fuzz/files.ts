import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { toSlot } from '#common/parse.ts'
import { decryptWallet, encryptWallet } from '#ethereum/keys/wallet-file.ts'
import { blst } from '#operator/protocol/bls/backend.ts'
import { InterchangeError } from '#operator/signer/errors.ts'
import { deriveKey, readKeystore, writeKeystore } from '#operator/signer/keys/keystore.ts'
import { createDatabase, openDatabase } from '#operator/signer/protection/database.ts'
import { createInterchange } from '#operator/signer/protection/interchange.ts'
import { createSlashingProtection } from '#operator/signer/protection/slashing-protection.ts'
import { createValidatorKeys } from '#operator/signer/protection/validator-keys.ts'
import { filledRoot, password, unreserved } from '#test/support/operator/signer.ts'
import { createTempDir } from './resources.ts'
import { type Target, toVerdict } from './target.ts'

/** The cost of scrypt. It is low, so that many files can be read. */
const COST = 16
const SECRET = Buffer.alloc(32, 7)

const interchange: Target = {
  name: 'files: slashing protection',
  async open(after) {
    const path = join(createTempDir(after), 'protection.sqlite')
    createDatabase(path, 'test')

    const database = openDatabase(path, 'test')
    after(() => database.close())

    const protection = createSlashingProtection(database, unreserved)
    const records = createInterchange(database, protection, createValidatorKeys(database, protection))
    const chain = { genesisValidatorsRoot: filledRoot(1), slot: toSlot(3_200), slotsPerEpoch: 32 }
    const block = { slot: '320' }
    const attestation = { source_epoch: '9', target_epoch: '10', signing_root: filledRoot(2) }
    const file = {
      metadata: { interchange_format_version: '5', genesis_validators_root: filledRoot(1) },
      data: [{ pubkey: `0x${'aa'.repeat(48)}`, signed_blocks: [block], signed_attestations: [attestation] }],
    }

    return async (noise) => {
      const before = records.export(filledRoot(1))

      try {
        records.import(String(noise.json(file)), chain)
      } catch (error) {
        if (!(error instanceof InterchangeError)) throw error
        assert.equal(records.export(filledRoot(1)), before, 'a refused file has left records')
        return 'refused'
      }

      // This throws if the file has left a record that no honest file can have.
      records.import(records.export(filledRoot(1)), chain)
      return 'read'
    }
  },
}

const keystores: Target = {
  name: 'files: BLS keys',
  async open(after) {
    const path = join(createTempDir(after), 'keystore.json')
    const stretched = await deriveKey(password, COST)
    await writeKeystore({ path, secret: blst.SecretKey.fromBytes(SECRET), password: stretched, description: '' })

    const file: unknown = JSON.parse(readFileSync(path, 'utf8'))

    return async (noise) => {
      writeFileSync(path, noise.json(file))

      try {
        assert.ok(SECRET.equals((await readKeystore(path, password)).toBytes()), 'the file gives another key')
        return 'read'
      } catch (error) {
        return toVerdict(error)
      }
    }
  },
}

const wallets: Target = {
  name: 'files: wallets',
  async open() {
    const file = JSON.parse(encryptWallet({ privateKey: SECRET, password, cost: COST }))

    return async (noise) => {
      const text = String(noise.json(file))

      try {
        const key = decryptWallet({ text, password, path: 'wallet.json' })
        // The checksum of this format does not cover the IV.
        assert.ok(key.equals(SECRET) || !text.includes(file.crypto.cipherparams.iv), 'the file gives another key')
        return 'read'
      } catch (error) {
        return toVerdict(error)
      }
    }
  },
}

export const FILES: readonly Target[] = [interchange, keystores, wallets]
