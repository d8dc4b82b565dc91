import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import type { Pool } from '#client/rules/network-state.ts'
import type { Address, Epoch, Hex, MemberIndex, PoolId, ProducerId, PublicKey } from '#common/ids.ts'
import { toPublicKey, toRoot } from '#common/parse.ts'
import { bytesToHex } from '#ethereum/spec/hex.ts'
import type { KnownTerms } from '#operator/ports/signer.ts'
import { blst } from '#operator/protocol/bls/backend.ts'
import { computeBoundPublicShares } from '#operator/protocol/bls/bound-key.ts'
import { deriveKey } from '#operator/signer/keys/keystore.ts'
import { openShareStore, type Share } from '#operator/signer/keys/share-store.ts'
import { createSigner, openSigner, type Signer } from '#operator/signer/open.ts'
import { createDatabase, openDatabase, type ProtectionDatabase } from '#operator/signer/protection/database.ts'
import { mockPool } from '../network-state.ts'
import { DOMAIN } from '../simulation/deposit/chain.ts'

export const password = 'correct horse battery staple'
/** Enough for a test: a real key directory takes a third of a second. */
export const scryptCost = 2 ** 10

export const filledRoot = (byte: number) => toRoot(`0x${byte.toString(16).padStart(2, '0').repeat(32)}`)

/** A directory of the test's own, removed after it. */
export function createTempDir(test: TestContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'open-pools-signer-'))
  test.after(() => rmSync(dir, { recursive: true, force: true }))
  return dir
}

/** An open database of slashing protection records, closed and removed after the test. */
export function openTestDatabase(test: TestContext): ProtectionDatabase {
  const path = join(createTempDir(test), 'protection.sqlite')
  createDatabase(path, 'test')

  const database = openDatabase(path, 'test')
  test.after(() => database.close())
  return database
}

/** A new key directory, opened. */
export async function newSigner(test: TestContext): Promise<{ readonly dataDir: string; readonly signer: Signer }> {
  const dataDir = createTempDir(test)
  await createSigner({ dataDir, password, scryptCost })
  return { dataDir, signer: await openSigner({ dataDir, password }) }
}

/** Returns the one share of a cluster of one, pool 1. Each attempt has another secret. */
export function createShare(attempt = 0): Share {
  const secret = blst.SecretKey.fromKeygen(new Uint8Array(32).fill(5 + attempt))
  const groupKey = toPublicKey(bytesToHex(secret.toPublicKey().toBytes()))
  const identity = {
    poolId: 1 as PoolId,
    drawId: 0,
    attempt,
    members: [1 as ProducerId],
    memberIndex: 1 as MemberIndex,
  }
  return { info: { ...identity, groupKey, publicShares: [groupKey] }, origin: 'generated', secret }
}

/** Puts the share of `createShare` into a closed key directory. Returns the group key. */
export async function withShare(dataDir: string): Promise<PublicKey> {
  const dir = join(dataDir, 'signer')
  const { databaseId } = JSON.parse(readFileSync(join(dir, 'manifest.json'), 'utf8'))
  const derivedKey = await deriveKey(password, scryptCost)
  const store = await openShareStore({ directory: join(dir, 'shares'), password, derivedKey, databaseId })
  const share = createShare()
  await store.add(share)
  return share.info.groupKey
}

export const TWEAK: Hex = `0x${'17'.repeat(32)}`

/** Returns the validator's key of a group key, or the bound form of a public share. */
export const bound = (key: PublicKey, tweak = TWEAK): PublicKey =>
  computeBoundPublicShares([key], BigInt(tweak))[0] as PublicKey

/** Returns the pool of `withShare` after its deposit. */
export const depositedPool = (changes: Partial<Pool> = {}): Pool =>
  mockPool({
    stage: 'indexed',
    clusterStage: 'serving',
    terms: [{ drawId: 0, from: 0 as Epoch }],
    tweak: TWEAK,
    ...changes,
  })

/** A deployment on which no epoch is too early. test/simulation/hostile has a signer with its own time. */
export const ANY_TIME = {
  domain: DOMAIN,
  feeRecipient: `0x${'fe'.repeat(20)}` as Address,
  nextEpoch: () => Number.POSITIVE_INFINITY,
}

/** Returns what the chain says, for good, of the pool of `withShare` after its deposit. */
export function deposited(changes: Partial<Pool> = {}, terms: Partial<KnownTerms> = {}): KnownTerms {
  const pool = depositedPool(changes)
  const pools = new Map([[pool.id, pool]])
  return { head: pools, finalized: pools, finalizedEpoch: 0 as Epoch, slotsPerEpoch: 32, ...ANY_TIME, ...terms }
}

/** Opens the key directory of `withShare`, and notifies it of the pool's deposit. */
export async function openDeposited(options: Parameters<typeof openSigner>[0]): Promise<Signer> {
  const signer = await openSigner(options)
  signer.shares.updateTerms(deposited())
  return signer
}

/** What a node has that reserves no attestations. */
export const unreserved = { coversAttestation: () => false }

/** For assert.throws and assert.rejects: an error with this code. */
export const withCode = (code: string) => (error: unknown) =>
  error instanceof Error && 'code' in error && error.code === code
