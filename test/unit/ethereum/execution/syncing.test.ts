import assert from 'node:assert/strict'
import { it } from 'node:test'
import type { JsonRpcProvider } from 'ethers'
import { warnIfSyncing } from '#ethereum/execution/syncing.ts'
import { partialMock } from '#test/support/mock.ts'

const CASES = [
  ['is synced', false, 0, 0],
  ['only indexes', { currentBlock: '0x64', highestBlock: '0x64' }, 0, 0],
  ['is syncing', { currentBlock: '0x1', highestBlock: '0x64' }, 0, 1],
  ['has stood still for a day', false, 86_400, 1],
] as const

for (const [condition, syncing, age, warnings] of CASES) {
  it(`warnIfSyncing ${warnings === 0 ? 'is silent' : 'warns'} if the client ${condition}`, async (t) => {
    const warn = t.mock.method(console, 'error', () => {})
    const provider = partialMock<JsonRpcProvider>({
      send: async () => syncing,
      getNetwork: async () => ({ chainId: 1n }),
      getBlock: async () => ({ timestamp: Date.now() / 1_000 - age }),
    })
    await warnIfSyncing(provider)
    assert.equal(warn.mock.callCount(), warnings)
    assert.equal(/clock is ahead/.test(String(warn.mock.calls[0]?.arguments)), age > 0)
  })
}
