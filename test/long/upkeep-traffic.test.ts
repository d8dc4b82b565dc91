// What one turn of each upkeep task reads from an operator's nodes, on the real contracts at three sizes. The tasks come
// from the code, so a new one has to stay within the same bound.
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { addPools, HIGH_CAPACITY } from '#test/support/clusters/crowds.ts'
import { ETH } from '#test/support/network/checks.ts'
import { shared } from '#test/support/network/fixtures.ts'
import { type Network, NO_QUEUE } from '#test/support/network/network.ts'
import { createUpkeep, type Traffic } from '#test/support/network/upkeep.ts'
import { balanceProofTask } from '#upkeep/tasks/balance-proofs.ts'

const BOUND: Traffic = { requests: 50, bytes: 400_000 }
/** A balance proof has to look at every pool, so only this task may read more in a larger network. */
const getProofBound = (pools: number): Traffic => ({
  requests: BOUND.requests + pools / 50,
  bytes: BOUND.bytes + 1_500 * pools,
})

const SITUATIONS: Readonly<Record<string, (net: Network) => Promise<unknown>>> = {
  'nothing is due': async () => {},
  'a balance proof is due': (net) => net.wait({ days: 2.1 }),
  'half of all ETH is requested': async (net) => net.request((await net.stakingPool.balanceOf(net.staker)) / 2n + ETH),
  async 'the network is wound down'(net) {
    await net.wait({ days: 30 })
    await net.windDown.declare()
  },
}

/** Gives each task one turn, in which it may send two calls. Of the lanes, which are all alike, only the first runs. */
async function measureTurn(net: Network): Promise<ReadonlyMap<string, Traffic>> {
  const upkeep = await createUpkeep(net)
  const { traffic, sent } = upkeep
  const measured = new Map<string, Traffic>()

  await upkeep.turn(async (task, context) => {
    if (task.id.startsWith('pools/') && task.id !== 'pools/1') return

    const before = { ...traffic, calls: sent.length }
    await task.run({ ...context, hasSent: () => sent.length >= before.calls + 2 || context.hasSent?.() === true })
    measured.set(task.id, { requests: traffic.requests - before.requests, bytes: traffic.bytes - before.bytes })
  })
  return measured
}

for (const pools of [10, 1_250, 18_750]) {
  describe(`Among ${pools} pools, each upkeep task stays within its bound on requests and bytes`, () => {
    const network = shared({ parameters: HIGH_CAPACITY, rules: NO_QUEUE }, async (net) => {
      await net.launch()
      await addPools(net, { active: pools })
    })

    for (const [situation, arrange] of Object.entries(SITUATIONS)) {
      it(`if ${situation}`, async (t) => {
        const net = await network()
        await arrange(net)

        const measured = await measureTurn(net)

        t.diagnostic([...measured].map(([id, { requests, bytes }]) => `${id} ${requests}/${bytes}`).join(', '))
        for (const [id, { requests, bytes }] of measured) {
          const bound = id === balanceProofTask.id ? getProofBound(pools) : BOUND
          assert.ok(requests <= bound.requests, `${id} made ${requests} requests`)
          assert.ok(bytes <= bound.bytes, `${id} read ${bytes} bytes`)
        }
      })
    }
  })
}
