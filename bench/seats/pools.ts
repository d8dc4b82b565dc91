import { hash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { computeThreshold } from '#client/rules/cluster.ts'
import type { MemberIndex, PoolId, ProducerId, PublicKey } from '#common/ids.ts'
import { toPoolId, toProducerId, toPublicKey } from '#common/parse.ts'
import { decryptWallet } from '#ethereum/keys/wallet-file.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { listProducerDirs } from '#operator/app/producer-dirs.ts'
import { blst, GROUP_ORDER } from '#operator/protocol/bls/backend.ts'
import { deriveKey, SCRYPT_COSTS } from '#operator/signer/keys/keystore.ts'
import { openShareStore } from '#operator/signer/keys/share-store.ts'
import { FILES, readManifest, SIGNER_DIR } from '#operator/signer/open.ts'
import { DRAW_ID } from './names.ts'

const SEATS = 200
/** The producers of the operator that is measured: as many as 100 ETH pay for. */
export const OWN = Array.from({ length: 25 }, (_, at) => toProducerId(at + 1))
/** All other producers. Each has a node of its own. */
export const OTHERS: readonly ProducerId[] = Array.from({ length: 30 }, (_, at) => toProducerId(OWN.length + at + 1))
const CLUSTER_SIZE = 16

/** A pool whose key the bench has made. So it can sign for all members. Its keys are bound. */
export type BenchPool = {
  readonly id: PoolId
  readonly members: readonly ProducerId[]
  readonly publicKey: PublicKey
  readonly publicShares: readonly PublicKey[]
  readonly secretAt: (position: number) => InstanceType<typeof blst.SecretKey>
  readonly tweak: bigint
  /** The same without the tweak, as members store it. */
  readonly group: Pick<BenchPool, 'publicKey' | 'publicShares' | 'secretAt'>
}

const scalar = (name: string): bigint => BigInt(`0x${hash('sha256', name)}`) % GROUP_ORDER

/** Returns one member of the measured operator, and 15 others. */
function getMembers(at: number): readonly ProducerId[] {
  const others = Array.from(
    { length: CLUSTER_SIZE - 1 },
    (_, position) => OTHERS[(at * 7 + position) % OTHERS.length] as ProducerId,
  )
  return others.toSpliced(at % CLUSTER_SIZE, 0, OWN[at % OWN.length] as ProducerId)
}

/** Makes the keys of the pool with the id `at + 1`. */
export function createBenchPool(at: number, members = getMembers(at)): BenchPool {
  const coefficients = Array.from({ length: computeThreshold(CLUSTER_SIZE) }, (_, power) => scalar(`${at}/${power}`))

  const createKeys = (offset: bigint): BenchPool['group'] => {
    const secretAt: BenchPool['secretAt'] = (position) => {
      const value = coefficients.reduceRight((sum, coefficient) => sum * BigInt(position) + coefficient, 0n) + offset
      return blst.SecretKey.fromBytes(hexToBytes(`0x${(value % GROUP_ORDER).toString(16).padStart(64, '0')}`))
    }

    const publicKeyAt = (position: number): PublicKey =>
      toPublicKey(bytesToHex(secretAt(position).toPublicKey().toBytes()))
    return {
      secretAt,
      publicKey: publicKeyAt(0),
      publicShares: members.map((_, position) => publicKeyAt(position + 1)),
    }
  }

  const tweak = scalar(`${at}/tweak`)
  return { id: toPoolId(at + 1), members, tweak, group: createKeys(0n), ...createKeys(tweak) }
}

export const createPools = (): readonly BenchPool[] => Array.from({ length: SEATS }, (_, at) => createBenchPool(at))

type DataFolder = { readonly dataDir: string; readonly password: string }

/** Gives the producers of a data folder their shares, as if they had made the keys. */
export async function storeShares(
  pools: readonly BenchPool[],
  { dataDir, password }: DataFolder,
  own: readonly ProducerId[] = OWN,
) {
  for (const [at, folder] of listProducerDirs(dataDir).entries()) {
    const signer = join(folder, 'signer')
    const store = await openShareStore({
      derivedKey: await deriveKey(password, SCRYPT_COSTS.light),
      directory: join(signer, 'shares'),
      password,
      databaseId: readManifest(signer).databaseId,
    })

    for (const { id: poolId, members, group } of pools) {
      const { publicKey: groupKey, publicShares, secretAt } = group
      const position = members.indexOf(own[at] as ProducerId) + 1
      if (position === 0) continue

      const info = {
        poolId,
        drawId: DRAW_ID,
        attempt: 1,
        members,
        memberIndex: position as MemberIndex,
        groupKey,
        publicShares,
      }
      await store.add({ info, origin: 'generated', secret: secretAt(position) })
    }
  }
}

/** Returns the operator key of one of the other producers. */
export const getOtherOperatorKey = (producer: ProducerId): Uint8Array =>
  hash('sha256', `operator ${producer}`, 'buffer')

/**
 * Returns the operator keys of all producers. Members quote the signatures of each other, so the
 * recording needs the real keys of the data folder.
 */
export function operatorKeys({ dataDir, password }: DataFolder): ReadonlyMap<ProducerId, Uint8Array> {
  const keys = new Map(OTHERS.map((producer) => [producer, getOtherOperatorKey(producer)]))

  for (const [at, folder] of listProducerDirs(dataDir).entries()) {
    const path = join(folder, SIGNER_DIR, FILES.operatorKey)
    keys.set(OWN[at] as ProducerId, decryptWallet({ text: readFileSync(path, 'utf8'), password, path }))
  }

  return keys
}
