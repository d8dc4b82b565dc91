import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { type Conditions, GLOAS } from '#test/support/simulation/deposit/chain.ts'
import { FIRST_SLOT, type Plan, runDeposits, STALE_AFTER } from '#test/support/simulation/deposit/run.ts'

const seeds = (count: number): readonly number[] => Array.from({ length: count }, (_, at) => at + 1)
/** Gloas' times, on a chain where nothing else happens. */
const QUIET: Conditions = { revealedAfter: () => 6_000, empty: 0, orphaned: 0, foreignDeposits: 0 }

describe('a cluster of 16, with payloads as late as in Gloas', () => {
  it('deposits at the first or second try among other people’s deposits, in at least nine of ten runs', async () => {
    const tries: number[] = []
    for (const seed of seeds(10)) tries.push((await runDeposits({ seed })).deposits[0]?.tries ?? Number.NaN)
    assert.ok(tries.every((count) => count >= 1) && tries.filter((count) => count <= 2).length >= 9, tries.join())
  })

  it('needs one transaction in the very next block, if nothing is in the way', async () => {
    const { deposits, sent, reverted, warnings } = await runDeposits({ seed: 1, conditions: QUIET })
    assert.deepEqual(deposits, [{ tries: 1, slots: 1 }])
    assert.deepEqual(sent.filter(Boolean), [1])
    assert.deepEqual(reverted, { early: 0, late: 0 })
    assert.deepEqual([...warnings], [])
  })

  for (const behavior of ['silent', 'forges', 'shirks'] as const) {
    it(`loses at most one try if five Byzantine members have the first turns: ${behavior}`, async () => {
      const { deposits, reverted, warnings } = await runDeposits({
        seed: 1,
        conditions: QUIET,
        byzantine: Array(5).fill(behavior),
        areByzantineInTurn: true,
      })
      assert.deepEqual(deposits, [{ tries: 2, slots: 2 }])
      assert.equal(reverted.late, 0)
      assert.equal(warnings.has('a cluster member sent a bad partial signature'), behavior === 'forges')
    })
  }

  it('sends nothing and logs a warning if six members are down', async () => {
    const { sent, outcomes, warnings } = await runDeposits({
      seed: 1,
      conditions: QUIET,
      byzantine: Array(6).fill('silent'),
      slots: 4,
    })
    assert.deepEqual(sent.filter(Boolean), [])
    assert.equal(outcomes.includes('too few partials'), true)
    assert.deepEqual([...warnings], ['cannot send a pool’s deposit yet, will retry'])
  })
})

describe('pools that wait for their deposit', () => {
  it('take turns without invalidating each other’s deposits, even beside dead clusters', async () => {
    const { deposits, reverted } = await runDeposits({ seed: 1, size: 4, pools: 12, dead: 4, conditions: QUIET })
    assert.deepEqual(
      deposits.map(({ tries }) => tries),
      Array(12).fill(1),
    )
    assert.deepEqual(reverted, { early: 0, late: 0 })
  })

  it('back off if an attacker front-runs every deposit, and their transactions revert early', async () => {
    const { deposits, sent, signatures, reverted } = await runDeposits({
      seed: 1,
      size: 4,
      conditions: { ...QUIET, isAttacked: true },
    })
    assert.deepEqual(deposits, [])
    assert.equal(signatures, 64)
    assert.equal(reverted.late, 0)
    // Backoffs of 1, 2, 4 … slots.
    assert.ok(
      sent.every((count) => count >= 4 && count <= 7),
      sent.join(),
    )
  })

  it('deposit even if a payload that they signed for is orphaned', async () => {
    const { deposits, reverted } = await runDeposits({
      seed: 2,
      size: 4,
      pools: 6,
      conditions: { ...GLOAS, orphaned: 0.3 },
      slots: 128,
    })
    assert.equal(deposits.length, 6)
    assert.ok(reverted.early > 0)
  })

  const refusing: Readonly<Record<string, Partial<Plan>>> = {
    'during a slashing pause': { price: { isSlashingPaused: true } },
    'if the price is out of date in the next block': {
      price: { lastProofAt: BigInt((FIRST_SLOT - STALE_AFTER * 32) * 12) },
    },
    'after the wind-down': { price: { isWoundDown: true } },
    'after their deadline': { deadline: FIRST_SLOT / 32 - 1 },
  }

  for (const [condition, change] of Object.entries(refusing)) {
    it(`sign nothing ${condition}`, async () => {
      const { signatures, outcomes } = await runDeposits({ seed: 1, size: 4, conditions: QUIET, slots: 3, ...change })
      assert.equal(signatures, 0)
      assert.equal(outcomes.includes('price not current'), change.price !== undefined)
    })
  }

  it('sign nothing once an unknown fork is scheduled', async () => {
    const { signatures, outcomes } = await runDeposits({ seed: 1, conditions: QUIET, slots: 3, warnedOfFork: 16 })

    assert.equal(signatures, 0)
    assert.ok(outcomes.includes('unsafe fork'))
  })

  for (const [warnedOfFork, expected] of [
    [5, 1],
    [6, 0],
  ] as const) {
    it(`make ${expected} deposits if the nodes of ${warnedOfFork} of 16 members schedule an unknown fork`, async () => {
      const { deposits } = await runDeposits({ seed: 1, conditions: QUIET, slots: 6, warnedOfFork })

      assert.equal(deposits.length, expected)
    })
  }

  it('deposit in the last epoch before their deadline', async () => {
    assert.equal(
      (await runDeposits({ seed: 1, size: 4, conditions: QUIET, deadline: FIRST_SLOT / 32 })).deposits.length,
      1,
    )
  })
})
