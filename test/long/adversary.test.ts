// All clocks and lines are simulated. `npm run bench -- blocks` has the same search for blocks.
import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { DEPOSIT_SPACE, KNOWN_DEPOSIT_ATTACKS } from '#test/support/simulation/adversary/deposit.ts'
import { KNOWN_PARTICIPATION_ATTACKS, PARTICIPATION_SPACE } from '#test/support/simulation/adversary/participation.ts'
import {
  describeStrategy,
  type Finding,
  type Space,
  type Strategy,
  search,
} from '#test/support/simulation/adversary/strategy.ts'
import { runDeposits } from '#test/support/simulation/deposit/run.ts'
import { runPay } from '#test/support/simulation/pay/run.ts'

const STEPS = 60
/** Runs with other seeds in which the worst strategy is tried again. */
const CONFIRMATIONS = 20

/** Returns the worst strategy that the search finds, with the most damage that it does in any run. */
async function findWorst(
  space: Space,
  known: readonly Strategy[],
  run: (strategy: Strategy, seed: number) => Promise<number>,
): Promise<Finding> {
  const [worst] = await search({ space, known, steps: STEPS, seed: 1, measure: (strategy) => run(strategy, 1) })
  assert.ok(worst)

  let { damage } = worst
  for (let seed = 2; seed < 2 + CONFIRMATIONS; seed++) damage = Math.max(damage, await run(worst.strategy, seed))
  return { strategy: worst.strategy, damage }
}

describe('five members of 16 that search for an attack', () => {
  async function countTries(strategy: Strategy, seed: number, faulty = 5): Promise<number> {
    const conditions = { revealedAfter: () => 6_000, empty: 0, orphaned: 0, foreignDeposits: 0 }
    const byzantine = Array(faulty).fill(strategy.traits.signature === 'of another block' ? 'forges' : 'shirks')
    const { deposits } = await runDeposits({
      seed,
      conditions,
      byzantine,
      areByzantineInTurn: true,
      strategy,
      slots: 4,
    })
    return deposits[0]?.tries ?? Number.POSITIVE_INFINITY
  }

  it('cost a deposit one try at most, while six can stop it', async (test) => {
    const { strategy, damage } = await findWorst(DEPOSIT_SPACE, KNOWN_DEPOSIT_ATTACKS, countTries)
    test.diagnostic(`${damage} tries: ${describeStrategy(strategy)}`)
    assert.ok(damage <= 2)
    for (const known of KNOWN_DEPOSIT_ATTACKS) assert.equal(await countTries(known, 1, 6), Number.POSITIVE_INFINITY)
  })

  it('change no honest member’s participation, and delay its signing by two epochs at most', async (test) => {
    const { strategy, damage } = await findWorst(
      PARTICIPATION_SPACE,
      KNOWN_PARTICIPATION_ATTACKS,
      async (tried, seed) => {
        const { violations, blocks } = await runPay({ seed, size: 16, strategy: tried })
        assert.deepEqual(violations, [], describeStrategy(tried))
        return blocks
      },
    )
    test.diagnostic(`${damage} slots: ${describeStrategy(strategy)}`)
    // Members wait for a missing report for 32 blocks. A shorter delay would show that no attack is carried out.
    assert.ok(damage > 32 && damage <= 64)
  })
})
