import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { replacePeerKey } from '#cli/producer/replace-peer-key/peer-key.ts'
import { createPeerIdentity, openPeerIdentity } from '#operator/signer/keys/peer-identity.ts'
import { derivePeerId } from '#test/support/adapters/peers.ts'
import { createTempDir } from '#test/support/operator/signer.ts'

it("replacePeerKey requires the data directory's password and the user's approval", async (t) => {
  const dataDir = createTempDir(t)
  const password = 'correct horse battery'
  const request = { dataDir, passwordFile: join(dataDir, 'password') }
  const present = (): Promise<string> => derivePeerId(openPeerIdentity({ dataDir, password }))
  writeFileSync(request.passwordFile, 'another password', { mode: 0o600 })
  await assert.rejects(replacePeerKey(request), { code: 'NO_KEYS' })

  const stolen = await derivePeerId(await createPeerIdentity({ dataDir, password, scryptCost: 1_024 }))
  await assert.rejects(replacePeerKey(request), { code: 'WRONG_PASSWORD' })
  writeFileSync(request.passwordFile, password)
  await assert.rejects(
    replacePeerKey(request, () => Promise.reject(new Error('no'))),
    { message: 'no' },
  )
  assert.equal(await present(), stolen)

  const peerId = await replacePeerKey(request)
  assert.notEqual(peerId, stolen)
  assert.equal(await present(), peerId)
})
