import assert from 'node:assert/strict'
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { it, type TestContext } from 'node:test'
import { runDoctor } from '#cli/producer/doctor/checks.ts'
import { toAddress } from '#common/parse.ts'
import { readFreeBytes } from '#operator/app/health/disk-space.ts'
import { createTempDir } from '#test/support/operator/signer.ts'

function reportFromStatfs(t: TestContext, stats: object): void {
  const { mock } = t.mock.method(fs, 'statfsSync', () => ({ bsize: 4_096, ...stats }))
  syncBuiltinESMExports()
  t.after(() => {
    mock.restore()
    syncBuiltinESMExports()
  })
}

for (const [condition, stats, expected] of [
  ['has room', { blocks: 100, bavail: 10 }, 40_960],
  ['is full', { blocks: 100, bavail: 0 }, 0],
  ['reports no size, as some FUSE mounts do', { blocks: 0, bavail: 0 }, null],
  ['reports no block size', { blocks: 100, bavail: 10, bsize: 0 }, null],
  ['reports more free blocks than it has', { blocks: 100, bavail: 2 ** 64 - 2 ** 20 }, null],
] as const) {
  it(`readFreeBytes returns ${expected} if the file system ${condition}`, (t) => {
    reportFromStatfs(t, stats)
    assert.equal(readFreeBytes('.'), expected)
  })
}

it('doctor does not call a disk full that reports no size', async (t) => {
  reportFromStatfs(t, { blocks: 0, bavail: 0 })

  const url = 'http://127.0.0.1:9'
  const registry = toAddress(`0x${'11'.repeat(20)}`)
  const findings = await runDoctor({ dataDir: createTempDir(t), beaconUrls: [url], rpcUrls: [url], url, registry })
  const { found = '', advice = '' } = findings.find(({ what }) => what === 'disk') ?? {}
  assert.match(found, /^does not report its free space, a synced write/)
  assert.doesNotMatch(advice, /free up disk space/)
})
