// How commands read and write the verification record (operator/signer/verification.ts).
import { join } from 'node:path'
import { callAsKeysOwner } from '#cli/support/signer-user.ts'
import type { Address } from '#common/ids.ts'
import { readOperatorPassword } from '#ethereum/keys/password.ts'
import { listProducerDirs } from '#operator/app/producer-dirs.ts'
import { readPublicKeys, recordVerificationWithPassword, SIGNER_DIR } from '#operator/signer/open.ts'
import {
  type DeploymentId,
  isRecorded,
  isSameDeployment,
  readVerification,
  type VerificationRecord,
} from '#operator/signer/verification.ts'
import { hasKeys } from './keys.ts'

type Lookup = {
  readonly dataDir: string
  readonly deployment: DeploymentId
  /** For a recovery: the operators of the recovery phrase. What a backup says about its own keys proves nothing. */
  readonly recovery?: { readonly operators: readonly Address[]; readonly backupDir: string | undefined }
}
type Recording = { readonly dataDir: string; readonly passwordFile: string; readonly deployment: VerificationRecord }

/**
 * Returns the producers' records of an earlier verification of a deployment. Never use this in a command that sends
 * the owner's ETH, because a compromised signer can forge the answer.
 * @throws KeyFileError
 */
export const listVerifications = (lookup: Lookup): Promise<readonly VerificationRecord[]> =>
  callAsKeysOwner(import.meta.url, readRecords, lookup)

/**
 * Records for all producers that a deployment has passed a full verification. It works while their signer runs.
 * @param deployment the result of `toVerificationRecord`. If it is undefined, nothing is written
 * @throws KeyFileError
 */
export async function recordVerification(
  { dataDir, passwordFile }: Omit<Recording, 'deployment'>,
  deployment: VerificationRecord | undefined,
): Promise<void> {
  if (deployment !== undefined)
    await callAsKeysOwner(import.meta.url, writeRecords, { dataDir, passwordFile, deployment })
}

const readRecord = (producerDir: string, operator: Address) => readVerification(join(producerDir, SIGNER_DIR), operator)

/**
 * The part of `listVerifications` that opens the directories.
 * @dynamicImport by `callAsKeysOwner`
 */
export function readRecords({ dataDir, deployment, recovery }: Lookup): readonly VerificationRecord[] {
  const roots = recovery?.backupDir === undefined ? [dataDir] : [dataDir, recovery.backupDir]
  return roots
    .flatMap(listProducerDirs)
    .filter(hasKeys)
    .flatMap((dir) => {
      const operators = recovery?.operators ?? [readPublicKeys(dir).operatorAddress]
      return operators.flatMap((operator) => readRecord(dir, operator) ?? [])
    })
    .filter((found) => isSameDeployment(found, deployment))
}

/**
 * The part of `recordVerification` that opens the keys.
 * @dynamicImport by `callAsKeysOwner`
 */
export async function writeRecords({ dataDir, passwordFile, deployment }: Recording): Promise<void> {
  for (const dir of listProducerDirs(dataDir)) {
    if (isRecorded(readRecord(dir, readPublicKeys(dir).operatorAddress), deployment)) continue
    await recordVerificationWithPassword(dir, readOperatorPassword(passwordFile), deployment)
  }
}
