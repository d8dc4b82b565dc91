import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { toAddress, toPoolId } from '../../../../../ethereum/core/parse.ts'
import { reportLostShare } from '../../../../../operator/app/account/lost-share.ts'
import { newSigner, password, withShare } from '../../signer/support.ts'

it('a share that is there is not reported as lost, nor any while the operator runs', async (t) => {
  const { dataDir, signer } = await newSigner(t)
  const passwordFile = join(dataDir, 'password')
  writeFileSync(passwordFile, password)
  const place = { dataDir, passwordFile, rpcUrl: 'http://127.0.0.1:9', directory: toAddress(`0x${'11'.repeat(20)}`) }
  await assert.rejects(
    reportLostShare({ ...place, pool: toPoolId(1) }, async () => assert.fail('asked')),
    { code: 'FOLDER_IN_USE' },
  )
  signer.close()
  await withShare(dataDir)
  await assert.rejects(
    reportLostShare({ ...place, pool: toPoolId(1) }, async () => assert.fail('asked')),
    { code: 'SHARE_THERE' },
  )
  await assert.rejects(
    reportLostShare({ ...place, pool: toPoolId(2) }, async () => assert.fail('asked')),
    { code: 'UNREACHABLE' },
  )
})
