import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { toAddress } from '#common/parse.ts'
import { TaskMonitor } from '#common/tasks.ts'
import { DEFAULT_GAS_LIMITS } from '#operator/app/config.ts'
import { startOperator } from '#operator/app/node/wiring.ts'
import { createPeerIdentity } from '#operator/signer/keys/peer-identity.ts'
import { createSigner } from '#operator/signer/open.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { attestationRequest } from '#test/support/duty-messages.ts'
import { startMainnet } from '#test/support/operator/commands.ts'
import { openDeposited, password, scryptCost, withShare } from '#test/support/operator/signer.ts'

it('startOperator requires --single-user on mainnet, and sets no watermark before it has verified the chain', async (t) => {
  const { folder, passwordFile, beaconUrl } = await startMainnet(t)
  writeFileSync(passwordFile, password)

  const dataDir = join(folder, 'operator')
  await createSigner({ dataDir, password, scryptCost })
  await createPeerIdentity({ dataDir, password, scryptCost })
  await withShare(dataDir)

  const ended = new AbortController()
  const closers: (() => unknown)[] = []
  const lifecycle = {
    signal: ended.signal,
    onStop: (_: string, close: () => unknown) => void closers.unshift(close),
    stop: async () => {},
    fail: assert.fail,
  }
  const recorded = recordingLog()
  const log = {
    ...recorded,
    fatal: assert.fail,
    tasks: new TaskMonitor(Date.now),
    flush: async () => {},
    foldWarnings() {},
    toggleDebug: () => 'info' as const,
    // Only the execution client could detect that the beacon node is of another chain.
    warn: (message: string) => message === 'waiting for the execution client' && ended.abort(new Error('enough')),
  }
  const config = {
    dataDir,
    keys: { passwordFile },
    registry: toAddress(`0x${'11'.repeat(20)}`),
    beaconUrls: [beaconUrl],
    rpcUrls: ['http://127.0.0.1:9'],
    listen: '/ip4/127.0.0.1/tcp/0',
    ...DEFAULT_GAS_LIMITS,
    httpHost: '127.0.0.1',
    httpPort: 0,
    maxExitFee: 0n,
    builderUrls: [],
    logLevel: 'info' as const,
  }

  try {
    const shell = { page: () => assert.fail(), verifyDeployment: () => assert.fail(), log, lifecycle }
    await assert.rejects(startOperator({ ...shell, config }), { code: 'SINGLE_USER' })
    for (const close of closers.splice(0)) await close()
    await assert.rejects(startOperator({ ...shell, config: { ...config, singleUser: true } }), { name: 'AbortError' })
  } finally {
    for (const close of closers) await close()
  }

  const signer = await openDeposited({ dataDir, password })
  t.after(() => signer.close())
  assert.match(signer.shares.sign(attestationRequest(1, 2)), /^0x/)
})
