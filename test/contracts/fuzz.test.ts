import assert from 'node:assert/strict'
import { DAY } from '../support/ethereum/beacon-rules.ts'
import { assertAtMost, ETH } from '../support/network/checks.ts'
import { getSharePrice, shared } from '../support/network/fixtures.ts'
import { FuzzRun, pick } from '../support/network/fuzz/run.ts'
import { type Network, NO_QUEUE, SMALL } from '../support/network/network.ts'
import { randomInt, useSeed } from '../support/randomness.ts'

const LIVES = Number(process.env.MONEY_RUNS ?? 3)
const FIRST = Number(process.env.MONEY_SEED ?? 0)

async function prepare(net: Network): Promise<void> {
  await net.launch({ pools: 5, producers: 32 })
  await net.stakingPool.connect(net.staker).transfer(net.thief, 500n * ETH)
}

const afterGloas = shared({ parameters: SMALL, rules: NO_QUEUE }, prepare)
const beforeGloas = shared({ parameters: SMALL, rules: { ...NO_QUEUE, layout: 'fixed' } }, prepare)

/** Plays one fuzz run from its seed. A failure lists the calls that led to it. */
async function play(seed: number, net: Network, plot: (run: FuzzRun) => Promise<void>): Promise<FuzzRun> {
  const reset = useSeed(`money ${seed}`)
  const run = new FuzzRun(net)

  try {
    await run.invariants.check()
    await plot(run)
    return run
  } catch (error) {
    if (error instanceof Error) error.message += `\nMONEY_SEED=${seed}, after these steps:\n${run.history.join('\n')}`
    throw error
  } finally {
    reset()
  }
}

/**
 * `MONEY_RUNS=200` searches longer, and `MONEY_SEED=17 MONEY_RUNS=1` repeats one run. The invariants are in
 * test/support/network/fuzz/invariants.ts.
 */
describe('Fuzzing of deposits, withdrawals, bonds and penalties', () => {
  for (let seed = FIRST; seed < FIRST + LIVES; seed++) {
    it(`A09 A27 A54 A58 A67 A68 A74 the books add up, nobody takes what is others', and all get out in time: seed ${seed}`, async () => {
      const net = await (seed % 3 === 2 ? beforeGloas() : afterGloas())
      const { invariants } = await play(seed, net, async (run) => {
        const rules = { entryQueueDays: pick([0, 10, 51]), exitQueueDays: pick([0, 0, 20]) }
        net.beacon.change(rules)
        run.history.push(JSON.stringify(rules))

        for (let round = 0; round < 14; round++) {
          for (let steps = randomInt(7); steps > 0; steps--) await run.step()
          await run.pass(pick([0.05, 1, 6, 6, 6, 15]))
        }

        await (seed % 2 === 0 ? run.dissolve() : run.windDown())
      })
      if (process.env.MONEY_RUNS !== undefined)
        console.log(`      ${[...invariants.seen].map((entry) => entry.join(' ')).join(', ')}`)
    })
  }

  for (let seed = FIRST; seed < FIRST + Math.ceil(LIVES / 3); seed++) {
    it(`A67 A73 A84 a thief that sends working ETH to the back of the queue costs others at most ten times what it pays: seed ${seed}`, async () => {
      const net = await afterGloas()
      const { stakingPool, withdrawalQueue, stranger, ethereum } = net
      net.beacon.change({ entryQueueDays: 51 })

      const start = ethereum.now
      const first = await getSharePrice(net)
      const shares = await stakingPool.totalShares()
      const restore = await net.save()
      /** Wei that the thief has not got back, and its wei × seconds in the network. */
      let lost = 0n
      let lent = 0n
      await play(seed, net, async (run) => {
        for (let round = randomInt(1, 4); round > 0; round--) {
          const amount = pick([350n, 400n, 480n]) * ETH
          const from = ethereum.now
          await run.keeper.act(() => net.stake(amount, stranger))
          await run.pass(pick([0, 0, 3]))

          const requestId = (await run.keeper.act(() => net.request(undefined, stranger))) ?? 0n
          await run.keeper.withdrawFromPools()
          while (!(await withdrawalQueue.request(requestId)).isPaid) await run.pass(1.5)
          lost += amount - (await withdrawalQueue.request(requestId)).claimable
          lent += amount * BigInt(ethereum.now - from)
        }

        for (let i = 0; i < 4; i++) await run.pass(15)
        await run.pass(2)
      })

      const price = await getSharePrice(net)
      const seconds = ethereum.now - start

      await restore()
      await net.advance({ seconds: seconds - 62 * DAY })
      for (const days of [15, 15, 15, 15, 2]) await net.wait({ days }).then(() => net.proveBalances())

      const undisturbed = await getSharePrice(net)
      const harm = ((undisturbed - price) * shares) / ETH
      const paid = lost + (lent * (undisturbed - first)) / first / BigInt(seconds)
      if (process.env.MONEY_RUNS !== undefined)
        console.log(`      harm ${harm}, paid ${paid}: ${Number(harm) / Number(paid)} times`)
      assert.ok(harm > 0n, 'the thief has done no harm')

      assertAtMost(harm, 10n * paid, 'a harm')
    })
  }
})
