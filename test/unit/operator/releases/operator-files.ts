// All that an operator of two producers keeps on disk: its settings, keys, state and backup.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createKeys } from '#cli/producer/shared/keys.ts'
import { buildSettingsText } from '#cli/support/settings.ts'
import type { Epoch, Slot } from '#common/ids.ts'
import { toAddress, toPoolId } from '#common/parse.ts'
import { readOperatorPassword } from '#ethereum/keys/password.ts'
import { openStore } from '#operator/adapters/store/sqlite.ts'
import { STATE_FILE } from '#operator/app/config.ts'
import { getProducerDir, listProducerDirs, mapProducerDirs } from '#operator/app/producer-dirs.ts'
import { parseSettingsToMap, SETTINGS_FILE } from '#operator/app/settings-file.ts'
import { backUp, renewRecords, restoreBackup } from '#operator/signer/backup.ts'
import { ACCESS_KEY, readAccessKey } from '#operator/signer/keys/access-key.ts'
import { openPeerIdentity } from '#operator/signer/keys/peer-identity.ts'
import { parsePhrase } from '#operator/signer/keys/recovery-phrase.ts'
import { bindKeysToNetwork, getDeploymentNetwork, readKeysNetwork } from '#operator/signer/network.ts'
import { openSigner } from '#operator/signer/open.ts'
import { createShare, depositedPool } from '#test/support/operator/signer.ts'
import { DEPLOYMENT, FakeSignerChain } from '#test/support/signer-chain.ts'
import { writeState } from './state.ts'

export const PRODUCER_NUMBERS = [1, 2]

/** The phrase of 32 zero bytes, from the test vectors of BIP-39. */
const phrase = parsePhrase(`${'abandon '.repeat(23)}art`)
const SETTINGS = new Map([
  ['OPENPOOLS_RPC_URL', 'http://127.0.0.1:8545'],
  ['OPENPOOLS_BACKUP_DIR', '/mnt/Jürgen’s disk #2'],
])
const ACCESS_KEY_BYTES = Buffer.alloc(32, 0xac)
const NETWORK = getDeploymentNetwork(DEPLOYMENT)
const VERIFICATION = {
  chainId: NETWORK.chainId,
  registry: NETWORK.registry,
  origin: { creator: toAddress(`0x${'c7'.repeat(20)}`), nonce: 5 },
}
const POOL = depositedPool()
const BOOT = 'the boot of the release'
const scopeAt = (epoch: number) => ({
  slot: (epoch * 32) as Slot,
  vote: { sourceEpoch: (epoch - 1) as Epoch, targetEpoch: epoch as Epoch },
})
const [RESTORED, RESERVED] = [scopeAt(3), scopeAt(5)]

export const getDataDir = (dir: string): string => join(dir, 'data')
const getBackupDir = (dir: string): string => join(dir, 'backup')
const readPassword = (dir: string): string => readOperatorPassword(join(getDataDir(dir), 'password'))

/** Creates a data directory and its backup in `dir`. */
export async function createOperatorFiles(dir: string): Promise<void> {
  const dataDir = getDataDir(dir)
  await createKeys({ dataDir, passwordFile: join(dataDir, 'password'), count: PRODUCER_NUMBERS.length, phrase })
  // The access key is random, so put known digits into the file that this release has written.
  const accessKey = readFileSync(join(dataDir, ACCESS_KEY), 'utf8')
  writeFileSync(join(dataDir, ACCESS_KEY), accessKey.replace(/\w+/, ACCESS_KEY_BYTES.toString('hex')))
  writeFileSync(join(dataDir, SETTINGS_FILE), buildSettingsText(join(dataDir, SETTINGS_FILE), SETTINGS))
  await bindKeysToNetwork(listProducerDirs(dataDir), NETWORK)

  for (const number of PRODUCER_NUMBERS) {
    const chain = new FakeSignerChain({ finalized: [POOL], finalizedEpoch: 4 })
    const producerDir = getProducerDir(dataDir, number)
    const signer = await openSigner({ dataDir: producerDir, password: phrase.password, boot: BOOT, chain })
    await signer.inner.shareStore.add(createShare(number))
    await signer.shares.sync()
    await signer.recordVerification(VERIFICATION)
    signer.restore(RESTORED)
    await signer.operatorKey.reserveSlots(RESERVED)
    signer.close()
  }

  for (const paths of mapProducerDirs({ from: dataDir, to: getBackupDir(dir) })) await backUp(paths)

  const store = openStore(join(dataDir, STATE_FILE))
  await writeState(store)
  store.close()
}

export function assertSettingsKnown(dir: string): void {
  const file = join(getDataDir(dir), SETTINGS_FILE)
  assert.deepEqual(parseSettingsToMap(readFileSync(file, 'utf8'), file), SETTINGS)
  assert.equal(readPassword(dir), phrase.password)
  assert.deepEqual(readAccessKey(join(getDataDir(dir), ACCESS_KEY)), ACCESS_KEY_BYTES)
}

/** Checks what both a data directory and its backup hold of a producer. */
export async function assertKeysKnown(dir: string, number: number, dataDir = getDataDir(dir)): Promise<void> {
  const keys = { dataDir: getProducerDir(dataDir, number), password: readPassword(dir) }
  assert.deepEqual(Buffer.from(openPeerIdentity(keys)), phrase.derivePeerIdentity(number))
  assert.deepEqual(readKeysNetwork(keys.dataDir), NETWORK)

  const signer = await openSigner(keys)
  const { signature: _, ...verification } = { signature: undefined, ...signer.readVerification() }
  const shares = signer.inner.shareStore.list().map(({ info, secret }) => [info, secret.toHex()])
  signer.close()

  const { info, secret } = createShare(number)
  assert.equal(signer.operatorKey.address, phrase.deriveOperatorAddress(number))
  assert.equal(signer.signingKey.publicKey, phrase.deriveSecrets(number).signingKey.toPublicKey().toHex())
  assert.deepEqual(verification, VERIFICATION)
  assert.deepEqual(shares, [[info, secret.toHex()]])
}

/** Checks the chain state and the bounds in a producer's protection.sqlite. */
export async function assertBoundsKnown(dir: string, number: number): Promise<void> {
  const keys = { dataDir: getProducerDir(getDataDir(dir), number), password: readPassword(dir) }

  const sameBoot = await openSigner({ ...keys, boot: BOOT })
  sameBoot.close()
  assert.deepEqual(sameBoot.chainTracker.getState()?.deployment, DEPLOYMENT)
  assert.deepEqual(sameBoot.chainTracker.getState()?.finalized?.pools.get(toPoolId(1))?.terms, POOL.terms)
  assert.equal(sameBoot.restoredIn, RESTORED.slot)
  assert.equal(sameBoot.getAssumedSignedEpoch(), RESTORED.vote.targetEpoch)

  const rebooted = await openSigner({ ...keys, boot: 'a later boot' })
  rebooted.close()
  assert.equal(rebooted.getAssumedSignedEpoch(), RESERVED.vote.targetEpoch)
}

/** Restores the backup into a new directory, and returns that directory. */
export async function restoreOperatorFiles(dir: string): Promise<string> {
  const dataDir = join(dir, 'restored')

  for (const paths of mapProducerDirs({ from: getBackupDir(dir), to: dataDir })) {
    await restoreBackup(paths)
    renewRecords(paths.to, RESERVED)
  }

  return dataDir
}
