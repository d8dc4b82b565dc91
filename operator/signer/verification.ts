// The verification record says that a deployment has passed a full verification, which needs blocks that an execution
// client may prune later. The operator key signs the record, so that write access to a backup is not enough to forge it.
// A compromised signer can forge it, so no command that sends the owner's ETH may rely on it.
import { join } from 'node:path'
import type { Address, EcdsaSignature, Root } from '#common/ids.ts'
import { toRoot } from '#common/parse.ts'
import { hex, type Infer, integer, record, text } from '#common/schema.ts'
import { keccak256 } from '#ethereum/spec/keccak.ts'
import { signEcdsa, verifyEcdsa } from '../protocol/messages/ecdsa.ts'
import { readIfPresent, writeDurably } from './files.ts'

export const VERIFICATION_FILE = 'verification.json'

const recordFile = record({
  chainId: text(78, /^\d+$/),
  registry: hex<Address>(20),
  origin: record({ creator: hex<Address>(20), nonce: integer(0) }),
  signature: hex<EcdsaSignature>(65),
})
type SignedRecord = Infer<typeof recordFile>

/** All addresses of the deployment follow from `origin` (lib/client/deployment/origin.ts). */
export type VerificationRecord = Omit<SignedRecord, 'signature'>

/** Names a deployment. `chainId` is decimal. */
export type DeploymentId = Omit<VerificationRecord, 'origin'>

export const isSameDeployment = (first: DeploymentId | undefined, second: DeploymentId): boolean =>
  first?.chainId === second.chainId && first.registry === second.registry

/** The key's other signatures are of transactions and EIP-712 messages, and neither begins with a letter. */
function computeDigest({ chainId, registry, origin }: VerificationRecord): Root {
  const statement = `Open Pools verified deployment ${chainId} ${registry} ${origin.creator} ${origin.nonce}`
  return toRoot(keccak256(Buffer.from(statement)))
}

/** Returns whether a stored record equals a new one, so that nothing has to be written. */
export const isRecorded = (stored: VerificationRecord | undefined, wanted: VerificationRecord): boolean =>
  stored !== undefined && computeDigest(stored) === computeDigest(wanted)

/**
 * Reads the record in a directory of keys. Undefined if the record is missing, malformed, or not signed by `operator`:
 * the deployment then has to be verified again.
 */
export function readVerification(signerDir: string, operator: Address): SignedRecord | undefined {
  try {
    const content = readIfPresent(join(signerDir, VERIFICATION_FILE))
    if (content === undefined) return undefined

    const found = recordFile(JSON.parse(content.toString('utf8')), 'the file')
    return verifyEcdsa({ digest: computeDigest(found), signature: found.signature, address: operator })
      ? found
      : undefined
  } catch {
    return undefined
  }
}

/** Returns the content of the file. */
export const formatVerification = ({ chainId, registry, origin, signature }: SignedRecord): string =>
  `${JSON.stringify({ chainId, registry, origin, signature }, null, 2)}\n`

/**
 * Signs and stores the record. Call it only after a full verification.
 * @throws The file system's error.
 */
export function writeVerification(
  signerDir: string,
  { chainId, registry, origin }: VerificationRecord,
  operatorKey: Uint8Array,
): Promise<void> {
  const content = { chainId, registry, origin }
  const signature = signEcdsa(computeDigest(content), operatorKey)
  return writeDurably(join(signerDir, VERIFICATION_FILE), formatVerification({ signature, ...content }))
}
