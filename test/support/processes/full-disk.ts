// Fills the disk under a signer process, and makes room again. Prints what each signature came to.
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { OpenPoolsError } from '../../../client/errors.ts'
import type { Epoch, PoolId, Slot } from '../../../client/ids.ts'
import { connectSigner } from '../../../operator/adapters/remote-signer/connect.ts'
import { readAccessKey } from '../../../operator/signer/keys/access-key.ts'
import { deposited, rootOf } from '../../operator/unit/signer/support.ts'
import { NETWORK, startSigner } from './signer-process.ts'

const [folder = ''] = process.argv.slice(2)
const signer = await startSigner(join(folder, 'operator'))
const remote = await connectSigner({ ...signer, accessKey: readAccessKey(signer.accessKeyFile) }, { onLost() {} })
remote.claim(1, NETWORK)
remote.producers[0]?.shares.learn(deposited())
const attestation = (targetEpoch: number): void => {
  const epochs = { slot: (32 * targetEpoch) as Slot, sourceEpoch: 0 as Epoch, targetEpoch: targetEpoch as Epoch }
  try {
    remote.producers[0]?.shares.signAttestation({ poolId: 1 as PoolId, round: 0, ...epochs, signingRoot: rootOf(1) })
    console.log('signed')
  } catch (error) {
    console.log(error instanceof OpenPoolsError && error.code)
  }
}
attestation(1)
const ballast = join(folder, 'ballast')
try {
  for (;;) writeFileSync(ballast, new Uint8Array(4096), { flag: 'a' })
} catch {
  attestation(2)
}
rmSync(ballast)
attestation(2)
await remote.close()
signer.child.kill('SIGKILL')
