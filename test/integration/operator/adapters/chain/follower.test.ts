import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { network } from 'hardhat'
import type { NetworkState } from '#client/rules/network-state.ts'
import type { ChainView } from '#contracts/ports.ts'
import { startFollower } from '#operator/adapters/chain/follower.ts'
import { openStore } from '#operator/adapters/store/sqlite.ts'
import { ChainError } from '#rpc/errors.ts'
import { getSlotSchedule, SimulatedChain } from '#test/support/adapters/simulated-chain.ts'
import { startNetwork } from '#test/support/network/network.ts'

test('startFollower follows the chain through outages, and survives a listener that throws', async (t) => {
  const connection = await network.create()
  const dir = mkdtempSync(join(tmpdir(), 'open-pools-follower-'))
  const store = openStore(join(dir, 'state.sqlite'))
  const stop = new AbortController()
  t.after(async () => {
    stop.abort()
    await connection.close()
    store.close()
    rmSync(dir, { recursive: true, force: true })
  })

  const fixture = await startNetwork(connection)
  const chain = new SimulatedChain(connection, fixture.addresses.registry)
  let notify = (): void => {}
  const options = {
    rpc: chain.rpc,
    deployment: await chain.deployment(),
    store,
    log: chain.log,
    finalPayload: async () => undefined,
    spec: getSlotSchedule(await chain.deployment()),
    own: chain.own,
    pollMs: 5,
    subscribeToHeads(wake: () => void) {
      notify = wake
    },
  }
  const follower = await startFollower(options, stop.signal)
  assert.equal(follower.view().head.producers.size, 0)

  /** The first view with so many producers. */
  const until = (producers: number): Promise<ChainView> =>
    new Promise((resolve) => {
      const forget = follower.onChange((view) => {
        if (view.head.producers.size !== producers) return
        forget()
        resolve(view)
      })
    })
  follower.onChange(() => {
    throw new Error('a listener that fails')
  })

  const first = until(1)
  await fixture.register(1, { checksIn: false })
  notify()
  assert.equal((await first).head, follower.view().head)

  const second = until(2)
  let refused = 0

  chain.answer = () => {
    if (++refused === 3) chain.answer = () => undefined
    throw new ChainError('UNREACHABLE', 'nobody answers')
  }

  await fixture.register(1, { checksIn: false })

  const { headBlock, finalizedBlock } = await second
  assert.deepEqual(headBlock, await connection.networkHelpers.time.latestBlock())
  assert.equal(finalizedBlock, 0)
  assert.equal(
    chain.log.lines.filter((line) =>
      line.startsWith('cannot follow the execution client: new draws will not be seen until it responds again'),
    ).length,
    1,
  )
  assert.ok(
    chain.log.lines.some((line) =>
      line.startsWith('an operator component failed to process a new block: please report this bug'),
    ),
  )

  // It starts again while no client answers.
  chain.answer = () => {
    throw new ChainError('UNREACHABLE', 'nobody answers')
  }

  const restartOptions = { ...options, canStartFrom: ({ producers }: NetworkState) => producers.size === 2 }
  await assert.rejects(startFollower(restartOptions, stop.signal), { code: 'UNREACHABLE' })
  restartOptions.canStartFrom = () => true

  const restarted = await startFollower(restartOptions, stop.signal)
  assert.equal(restarted.view().headBlock, 0)

  const caughtUp = new Promise<ChainView>((resolve) => void restarted.onChange(resolve))
  chain.answer = () => undefined
  assert.equal((await caughtUp).head.producers.size, 2)
})
