import '#devnet/chain/preset.ts'

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { JsonRpcProvider, type NonceManager } from 'ethers'
import type { NetworkState } from '#client/rules/network-state.ts'
import type { ChainFollower } from '#contracts/ports.ts'
import { loadBeaconSpec } from '#ethereum/beacon/api/spec.ts'
import { createBeaconNode } from '#ethereum/beacon/node.ts'
import { startFollower } from '#operator/adapters/chain/follower.ts'
import { openStore, type SqliteStore } from '#operator/adapters/store/sqlite.ts'
import { createBeaconHub } from '#operator/app/node/beacon-hub.ts'
import { connectExecution } from '#operator/app/node/execution.ts'
import { createFinalPayload } from '#operator/app/node/final-payload.ts'
import { recordingLog } from '#test/support/adapters/log.ts'
import { until } from '#test/support/adapters/wait.ts'
import { ForkingChain } from '#test/support/chain/forking-chain.ts'
import { deployLive } from '#test/support/network/live-network.ts'

const TIMEOUT_MS = 180_000

// A real execution client and real beacon states, both driven to another branch.
it('the network through a reorganization', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'open-pools-reorg-'))
  const stop = new AbortController()
  let chain: ForkingChain
  let provider: JsonRpcProvider
  let live: Awaited<ReturnType<typeof deployLive>>
  let store: SqliteStore
  let follower: ChainFollower

  async function follow(signal: AbortSignal): Promise<ChainFollower> {
    const log = recordingLog()
    const spec = await loadBeaconSpec(chain.beaconUrl, signal)
    const beacon = createBeaconHub({ node: await createBeaconNode({ url: chain.beaconUrl, spec, log }), log }, signal)
    const connected = await connectExecution(
      { urls: [chain.executionUrl], registry: live.addresses.registry as never, spec, store, log },
      signal,
    )
    const subscribeToHeads = (onChange: () => void): void =>
      beacon.follow({ onHead: onChange, onFinalized: onChange }, signal)
    return startFollower(
      {
        ...connected,
        spec,
        store,
        own: { operators: [] },
        finalPayload: createFinalPayload(beacon, connected.rpc),
        pollMs: 300,
        subscribeToHeads,
        log,
      },
      signal,
    )
  }

  const listOperators = ({ producers }: NetworkState): readonly string[] =>
    [...producers.values()].map(({ operator }) => operator)
  const register = async (): Promise<string> => (await live.register()).operator.toLowerCase()

  t.before(async () => {
    chain = await ForkingChain.start({ slotsBehind: 400, paceMs: 150 })
    provider = new JsonRpcProvider(chain.executionUrl, undefined, { pollingInterval: 100, cacheTimeout: -1 })
    live = await deployLive({ provider, beaconUrl: chain.beaconUrl })
    store = openStore(join(dir, 'state.sqlite'))
    follower = await follow(stop.signal)
  })
  t.after(async () => {
    stop.abort()
    provider?.destroy()
    await chain?.stop()
    store?.close()
    rmSync(dir, { recursive: true, force: true })
  })

  await t.test(
    'forgets a producer of the abandoned branch, and has the one that took its number, final too',
    async () => {
      const first = await register()
      await until('the first', () => listOperators(follower.view().head).includes(first), TIMEOUT_MS)

      const common = chain.slot
      chain.attests = false

      const orphaned = await register()
      await until('the second on branch A', () => listOperators(follower.view().head).includes(orphaned), TIMEOUT_MS)
      assert.ok(!listOperators(follower.view().finalized).includes(orphaned))

      await chain.leaveAfter(common)
      chain.attests = true
      await until('branch B', () => !listOperators(follower.view().head).includes(orphaned), TIMEOUT_MS)
      // What the branch took away, its nonces are free again.
      ;(live.producers.runner as NonceManager).reset()

      const second = await register()
      await until(
        'the second on branch B is final',
        () => listOperators(follower.view().finalized).includes(second),
        TIMEOUT_MS,
      )
      assert.deepEqual(listOperators(follower.view().head), [first, second])
      assert.deepEqual(listOperators(follower.view().finalized), [first, second])
    },
  )

  await t.test('starts again with what is final', async () => {
    const restarted = await follow(stop.signal)
    assert.deepEqual(listOperators(restarted.view().finalized), listOperators(follower.view().finalized))
    assert.deepEqual(listOperators(restarted.view().head), listOperators(follower.view().head))
  })
})
