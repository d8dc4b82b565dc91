import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { toRoot } from '#common/parse.ts'
import { decryptWallet } from '#ethereum/keys/wallet-file.ts'
import { keccak256 } from '#ethereum/spec/keccak.ts'
import { signEcdsa } from '#operator/protocol/messages/ecdsa.ts'
import { FILES, SIGNER_DIR } from '#operator/signer/open.ts'
import type { DeploymentId } from '#operator/signer/verification.ts'

/**
 * Writes a verification record as version 0.4.0 did, into a data directory or a backup. The operator key signs it, but
 * it has no origin, so it says nothing about the contracts' addresses.
 */
export function writeRecordWithoutOrigin(dir: string, { chainId, registry }: DeploymentId, password: string): void {
  const path = join(dir, SIGNER_DIR, FILES.operatorKey)
  const operatorKey = decryptWallet({ text: readFileSync(path, 'utf8'), password, path })
  const digest = toRoot(keccak256(Buffer.from(`Open Pools verified deployment ${chainId} ${registry}`)))
  const record = { chainId, registry, signature: signEcdsa(digest, operatorKey) }
  writeFileSync(join(dir, SIGNER_DIR, FILES.verification), JSON.stringify(record))
}
