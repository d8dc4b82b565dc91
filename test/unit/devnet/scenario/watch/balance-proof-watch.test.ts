import assert from 'node:assert/strict'
import { it } from 'node:test'
import { POOL_STAGES } from '#client/rules/stages.ts'
import { BalanceProofWatch } from '#devnet/scenario/watch/balance-proof-watch.ts'
import type { Header } from '#devnet/scenario/watch/beacon-api.ts'
import { partialMock } from '#test/support/mock.ts'

const ETH = 10n ** 18n
const SLOT = 10
const SNAPSHOT = { blockNumber: SLOT, index: 5, args: { snapshotId: 1n, timestamp: BigInt(SLOT) } }

/**
 * Checks a balance proof that found `assets`. Pool 1 had 1 ETH before the snapshot's block, and the contracts had 100
 * ETH at the snapshot.
 */
async function check(assets: bigint, extraEvents: Record<string, readonly object[]>): Promise<number> {
  const first = { blockNumber: 2, index: 9, args: { poolId: 1n, publicKey: '0x01' } }
  const events: Record<string, readonly object[]> = {
    ...extraEvents,
    PoolDeposited: [first, ...(extraEvents.PoolDeposited ?? [])],
    SnapshotTaken: [SNAPSHOT],
    BalanceProofCompleted: [{ args: { snapshotId: 1n, assets } }],
  }
  const contract = {
    filters: new Proxy({}, { get: (_, name) => () => name }),
    queryFilter: async (name: unknown) => events[String(name)] ?? [],
  }
  const watch = new BalanceProofWatch(
    partialMock<ConstructorParameters<typeof BalanceProofWatch>[0]>({
      beacon: {
        header: async () => ({}),
        validators: async (_: string, keys: readonly string[]) =>
          keys.includes('0x01') ? [{ balance: 10n ** 9n }] : [],
        pendingDeposits: async () => new Map(),
      },
      provider: { getBlockNumber: async () => 0 },
      contracts: {
        accounting: { ...contract, getSnapshot: async () => Object.assign([], { balance: 100n * ETH }) },
        pools: contract,
      },
      genesisTime: 0,
      slotSeconds: 1,
    }),
  )
  await watch.catchUp(partialMock<Header>({ slot: SLOT }))
  return (await watch.check()).length
}

it('BalanceProofWatch includes the events of a snapshot’s own block that come before the snapshot', async () => {
  for (const [name, args, change] of [
    ['PoolDeposited', { poolId: 2n, publicKey: '0x02', amount: 40n * ETH }, 40n * ETH],
    ['PoolReported', { poolId: 1n, stage: BigInt(POOL_STAGES.indexOf('closed')) }, -ETH],
  ] as const) {
    const [before, after] = [4, 6].map((index) => ({ [name]: [{ blockNumber: SLOT, index, args }] }))
    assert.equal(await check(101n * ETH + change, before ?? {}), 1, name)
    assert.equal(await check(101n * ETH, after ?? {}), 1, name)
    await assert.rejects(check(101n * ETH, before ?? {}), /the Beacon API implies/)
  }
})

it('BalanceProofWatch adds a deposit of the previous block, which a Gloas state still lacks, but no older one', async () => {
  const args = { poolId: 2n, publicKey: '0x02', amount: 40n * ETH }
  assert.equal(await check(141n * ETH, { PoolDeposited: [{ blockNumber: SLOT - 1, index: 0, args }] }), 1)
  await assert.rejects(
    check(141n * ETH, { PoolDeposited: [{ blockNumber: SLOT - 2, index: 0, args }] }),
    /the Beacon API implies/,
  )
})
