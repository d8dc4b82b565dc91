import assert from 'node:assert/strict'
import { readParameters } from '#deploy/parameters.ts'
import {
  computeOdds,
  type Gains,
  HONEST,
  play,
  type Scenario,
  type Strategy,
  search,
} from '#test/support/clusters/strategies.ts'

/** Random strategies from which the search climbs too. `STARTS=20` searches wider. */
const STARTS = Number(process.env.STARTS ?? 0)
const MEASURES = ['captures', 'capturesPerTerm', 'seats'] as const
const VETOES: Strategy = { ...HONEST, lapseBelow: 11, vetoBelow: 11 }

const parameters = readParameters('mainnet')
/** The search runs on a small scenario. Its results are evaluated on a large one with another seed, to rule out luck. */
const small = (part: number): Scenario => ({
  parameters,
  producers: 120,
  owned: 120 * part,
  pools: 28,
  days: 56 * 10,
  seed: 1,
})
const large = (part: number): Scenario => ({
  parameters,
  producers: 300,
  owned: 300 * part,
  pools: 280,
  days: 56 * 20,
  seed: 2,
})

/** Returns by how much a strategy beats the honest one, in each measure. */
function createEvaluator(scenario: Scenario): (strategy: Strategy) => Gains {
  const known = new Map<string, Gains>()

  const getGains = (strategy: Strategy): Gains => {
    const key = Object.values(strategy).join()
    const gains = known.get(key) ?? play(scenario, strategy)
    known.set(key, gains)
    return gains
  }

  return (strategy) =>
    Object.fromEntries(MEASURES.map((name) => [name, getGains(strategy)[name] / getGains(HONEST)[name]])) as Gains
}

describe('Strategies of an owner of many producers, with mainnet.json', () => {
  const owners = [
    { name: 'a fifth', part: 1 / 5, bound: 1.1, verifier: createEvaluator(large(1 / 5)) },
    { name: 'a third', part: 1 / 3, bound: 2, verifier: createEvaluator(large(1 / 3)) },
  ]

  for (const { name, part, bound, verifier } of owners) {
    it(`A63 A77 A79 A80 no vetoes, expires, gaps, leaving, timing or sieges of six days get an owner of ${name} more than ${bound} times its luck`, () => {
      const gains = createEvaluator(small(part))

      for (const measure of MEASURES) {
        const best = search((strategy) => gains(strategy)[measure], { starts: STARTS })
        const gain = verifier(best)[measure]
        if (process.env.STARTS !== undefined)
          console.log(`      ${measure}: ${gain.toFixed(3)} by ${JSON.stringify(best)}`)
        assert.ok(gain <= bound, `${measure}: ${gain} by ${JSON.stringify(best)}`)
        // The search finds what is known to gain something.
        if (measure !== 'seats') assert.ok(gain > 1.04, `${measure}: only ${gain}`)
      }
    })

    it(`an owner of ${name} gains by vetoes what the odds of six seats say`, () => {
      const blocked = computeOdds({ all: 300, owned: 300 * part, size: 16, least: 6 })
      const captured = computeOdds({ all: 300, owned: 300 * part, size: 16, least: 11 })
      const expected = 1 / (1 - blocked + captured)
      assert.ok(
        Math.abs(verifier(VETOES).capturesPerTerm / expected - 1) < 0.025,
        `expected ${expected}, got ${verifier(VETOES).capturesPerTerm}`,
      )
    })
  }

  it('a siege does win if it lasts a whole deadline: five members offline in every cluster buy a draw a week, and stop the network', () => {
    const gains = createEvaluator(small(1 / 5))({ ...VETOES, besieged: 5, siegeDays: 8 })
    // A term is eight deadlines.
    assert.ok(gains.captures > 5 && gains.captures < 9, `${gains.captures}`)
    assert.ok(gains.capturesPerTerm > 10)
  })
})
