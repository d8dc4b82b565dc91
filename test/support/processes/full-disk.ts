// Fills the disk under a signer process, and makes room again. Prints what each signature came to.

import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { OpenPoolsError } from '#common/errors.ts'
import { connectSigner } from '#operator/adapters/remote-signer/connect.ts'
import { readAccessKey } from '#operator/signer/keys/access-key.ts'
import { attestationRequest } from '../duty-messages.ts'
import { NETWORK, startSigner } from './signer-process.ts'

const [folder = ''] = process.argv.slice(2)
const signer = await startSigner(join(folder, 'operator'))
const remote = await connectSigner({ ...signer, accessKey: readAccessKey(signer.accessKeyFile) }, { onLost() {} })
await remote.claim(1, NETWORK)

const attestation = async (targetEpoch: number): Promise<void> => {
  try {
    await remote.producers[0]?.shares.sign(attestationRequest(0, targetEpoch))
    console.log('signed')
  } catch (error) {
    console.log(error instanceof OpenPoolsError && error.code)
  }
}

await attestation(1)

const ballast = join(folder, 'ballast')

try {
  for (;;) writeFileSync(ballast, new Uint8Array(4096), { flag: 'a' })
} catch {
  await attestation(2)
}

rmSync(ballast)
await attestation(2)
await remote.close()
signer.child.kill('SIGKILL')
