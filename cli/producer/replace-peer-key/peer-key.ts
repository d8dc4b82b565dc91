import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { readOperatorPassword } from '#ethereum/keys/password.ts'
import { privateKeyFromSeed } from '#operator/adapters/p2p/identity.ts'
import { createPeerIdentity, openPeerIdentity } from '#operator/signer/keys/peer-identity.ts'
import type { Approve } from '../shared/producer.ts'

/**
 * Replaces the data directory's peer key with a random one, and returns the new peer id. The operator registers it at
 * its next start (`updatePeerAddresses`).
 * @throws KeyFileError
 */
export async function replacePeerKey(
  { dataDir, passwordFile }: { readonly dataDir: string; readonly passwordFile: string },
  approve?: Approve,
): Promise<string> {
  const password = readOperatorPassword(passwordFile)
  // Verify the password first: all keys in the directory must share one.
  openPeerIdentity({ dataDir, password }).fill(0)
  await approve?.([
    `Replace the peer key in ${dataDir}. No other machine of yours may run these keys, now or later.`,
    'The operator will no longer detect a copy that uses the old key.',
  ])
  return peerIdFromPrivateKey(await privateKeyFromSeed(await createPeerIdentity({ dataDir, password }))).toString()
}
