// Real signers, each with an attacker as its operator. The attacker uses the signer's real wire protocol.
import { hash } from 'node:crypto'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { duplexPair } from 'node:stream'
import { computeThreshold } from '#client/rules/cluster.ts'
import type { Milliseconds, PublicKey } from '#common/ids.ts'
import { silentLog } from '#common/log.ts'
import { toPublicKey } from '#common/parse.ts'
import { bytesToHex, hexToBytes } from '#ethereum/spec/hex.ts'
import { GREETING_ID, type Response } from '#operator/adapters/remote-signer/calls.ts'
import { decodeLine, encodeLine } from '#operator/adapters/remote-signer/codec.ts'
import { serveKeys } from '#operator/adapters/remote-signer/serve.ts'
import { blst, GROUP_ORDER } from '#operator/protocol/bls/backend.ts'
import type { SignerChain } from '#operator/signer/chain/port.ts'
import { deriveKey, writeKeystore } from '#operator/signer/keys/keystore.ts'
import { createSigner, FILES, openSigner, readManifest, SIGNER_DIR } from '#operator/signer/open.ts'
import { password, scryptCost } from '#test/support/operator/signer.ts'
import { DEPLOYMENT } from '#test/support/signer-chain.ts'

export const SIZE = 16
export const QUORUM = computeThreshold(SIZE)

const scalar = (name: string): bigint => BigInt(`0x${hash('sha256', name)}`) % GROUP_ORDER

/** Returns one draw's sharing of a pool's key. All draws of a pool share the same key. */
export function createSharing(poolId: number, drawId: number, members: readonly number[]) {
  const coefficients = Array.from({ length: QUORUM }, (_, power) =>
    scalar(power === 0 ? `${poolId}` : `${poolId}/${drawId}/${power}`),
  )

  const secretAt = (index: number) => {
    const value = coefficients.reduceRight((sum, coefficient) => sum * BigInt(index) + coefficient, 0n) % GROUP_ORDER
    return blst.SecretKey.fromBytes(hexToBytes(`0x${value.toString(16).padStart(64, '0')}`))
  }

  const keyAt = (index: number): PublicKey => toPublicKey(bytesToHex(secretAt(index).toPublicKey().toBytes()))
  return { poolId, drawId, members, secretAt, groupKey: keyAt(0), publicShares: members.map((_, at) => keyAt(at + 1)) }
}

export type Sharing = ReturnType<typeof createSharing>

/**
 * Creates a producer's data directory with its shares. The keystores use a cheap scrypt cost, unlike the real share
 * store.
 */
export async function createDataDir(dataDir: string, producer: number, sharings: readonly Sharing[]): Promise<void> {
  mkdirSync(dataDir)
  await createSigner({ dataDir, password, scryptCost })

  const { databaseId } = readManifest(join(dataDir, SIGNER_DIR))
  const sharesDir = join(dataDir, SIGNER_DIR, FILES.shares)
  mkdirSync(sharesDir, { mode: 0o700 })

  const derived = await deriveKey(password, scryptCost)

  for (const { secretAt, ...info } of sharings.filter(({ members }) => members.includes(producer))) {
    const name = `pool-${info.poolId}-round-${info.drawId}`
    const memberIndex = info.members.indexOf(producer) + 1
    const keystore = `${name}.keystore.json`
    await writeKeystore({
      path: join(sharesDir, keystore),
      secret: secretAt(memberIndex),
      password: derived,
      description: name,
    })

    const origin = info.drawId === 0 ? 'generated' : 'rotated'
    writeFileSync(
      join(sharesDir, `${name}.json`),
      JSON.stringify({
        version: 1,
        ...info,
        round: info.drawId,
        attempt: 0,
        memberIndex,
        origin,
        databaseId,
        keystore,
      }),
    )
  }
}

/**
 * Starts a signer, and returns what its operator has: a connection that takes any call, one at a time. `signer` is for
 * assertions.
 */
export async function takeOver(options: {
  readonly dataDir: string
  readonly chain: SignerChain
  readonly boot: string
}) {
  const signer = await openSigner({ ...options, password, throttle: async () => {} })
  const [ours, theirs] = duplexPair()
  const noop = (): void => {}
  const host = {
    seed: new Uint8Array(32),
    lost: [],
    backups: () => ({ backedUpAt: 0 as Milliseconds, sharesWithoutBackup: 0, isBackupOnKeysDisk: false }),
    onSharesChanged: noop,
    log: silentLog,
    admit: noop,
    onError: noop,
  }
  serveKeys({ ...host, producers: new Map([[1, signer]]) })(theirs)

  const lines = createInterface({ input: ours })
  const answers = lines[Symbol.asyncIterator]()
  const read = async () => decodeLine((await answers.next()).value ?? '') as Response

  const next = async (): Promise<Response> => {
    const answer = await read()
    return answer.id === GREETING_ID ? next() : answer
  }

  const send = (request: object): Promise<Response> => {
    const answer = next()
    ours.write(`${encodeLine({ id: 1, ...request })}\n`)
    return answer
  }

  await send({
    call: 'claim',
    args: [1, { chainId: String(DEPLOYMENT.chainId), registry: DEPLOYMENT.addresses.registry }],
  })
  return {
    signer,
    call: (call: string, ...args: readonly unknown[]) => send({ producer: 1, call, args }),
    stop: () => signer.close(),
  }
}

export type HostileOperator = Awaited<ReturnType<typeof takeOver>>
