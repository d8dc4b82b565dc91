import { at } from '../support/at.ts'
import { Life, type Step } from '../support/network/lives/life.ts'
import { ETH, GWEI, World } from '../support/network/lives/world.ts'
import { randomInt, useSeed } from '../support/randomness.ts'

const LIVES = Number(process.env.MONEY_LIVES ?? 4)
const FIRST = Number(process.env.MONEY_SEED ?? 0)

const pick = <T>(items: readonly T[]): T => at(items, randomInt(items.length))
const AMOUNTS = [ETH / 100n, ETH, 4n * ETH, 20n * ETH, 31n * ETH, 60n * ETH, 100n * ETH, 300n * ETH]
const GIFTS = [ETH, 15n * ETH, 31n * ETH, 47n * ETH, 48n * ETH, 90n * ETH]

/** Something that somebody tries, and how often compared with the others. */
function randomStep(pools: number): Step {
  const pool = randomInt(1, pools + 1)
  const who = pick(['thief', 'thief', 'thief', 'thief', 'alice', 'bob'])
  const age = pick([0, 0, 1, 2])
  const steps: readonly (readonly [number, Step])[] = [
    [18, ['tick', pick([1, 1, 1, 2, 4, 10])]],
    [8, ['deposit', who, pick(AMOUNTS)]],
    [8, ['request', who, pick([...AMOUNTS, GWEI, 10n ** 27n])]],
    [2, ['register', who, pick([1, 1, 5])]],
    [2, ['leave', who]],
    [6, ['ask', age]],
    [4, ['create', randomInt(10) < 6, randomInt(20) === 0]],
    [4, ['prove', pool, age]],
    [8, ['fill', pool, age]],
    [8, ['snapshot']],
    [8, ['count', pick([0, 0, -1, 1]), pick([1, 1_000, 1_000])]],
    [4, ['report', pool, age]],
    [4, ['close', pool, age]],
    [3, ['gift', pick([0, pool, pool, pool]), pick(GIFTS)]],
    [3, ['slash', pool]],
    [3, ['exit', pool]],
    [2, ['suffer', pool, pick([50, 10_000, 200_000])]],
    [2, ['claim', who]],
    [2, ['show', pool, age]],
    [1, ['finalize']],
    [2, ['merge', pool, pick(GIFTS)]],
  ]
  let place = randomInt(steps.reduce((sum, [weight]) => sum + weight, 0))
  for (const [weight, step] of steps) {
    if (place < weight) return step
    place -= weight
  }
  throw new Error('expected a step')
}

/** The beginning: some pools run already, and the thief has the keys of most. */
function beginning(pools: number, depositWait: number): Step[] {
  const steps: Step[] = [['register', 'others', pick([2, 4])]]
  for (let pool = 1; pool <= pools; pool++) {
    steps.push(['deposit', 'alice', 20n * ETH], ['create', randomInt(10) < 7], ['tick', depositWait + 2], ['prove', pool])
    steps.push(['deposit', pick(['alice', 'bob']), 400n * ETH])
    if (randomInt(5) > 0) steps.push(['tick', 2], ['fill', pool], ['snapshot'], ['count'], ['tick', pick([1, 3, 6, 12])])
    if (randomInt(10) < 7) steps.push(['snapshot'], ['count'])
  }
  return steps
}

/** Another beginning: the thief's pool is filled late or with gifts, and ends at a moment that no count expects. */
function trick(depositWait: number): Step[] {
  const steps: Step[] = [
    ['register', 'others', 4],
    ['deposit', 'alice', 20n * ETH],
    ['create', true],
    ['tick', depositWait + 2],
    ['prove', 1],
  ]
  if (randomInt(3) === 0) steps.push(['gift', 1, pick([31n, 47n, 48n, 90n]) * ETH])
  steps.push(['deposit', 'alice', 400n * ETH], ['tick', pick([1, 2, 4])], ['fill', 1, pick([0, 1, 2])], ...storm(pick([0, 2])))
  steps.push(['tick', pick([1, 3, 6])], [pick(['exit', 'slash']), 1], ...storm(pick([4, 8, 16])))
  return steps
}

/** Block after block of what may matter around a count. */
function storm(blocks: number): Step[] {
  const steps: Step[] = []
  for (let block = 0; block < blocks; block++) {
    steps.push(['tick', 1, randomInt(20) === 0])
    for (let i = pick([0, 1, 1, 2, 3]); i > 0; i--) {
      const age = pick([0, 1, 2])
      const acts: readonly Step[][] = [
        [['snapshot']],
        [['snapshot'], ['count']],
        [['snapshot'], ['count']],
        [['count', pick([0, 1, -1]), pick([1, 1_000])]],
        [['close', 1, age]],
        [['report', 1, age]],
        [['fill', 1, age]],
        [['ask', age]],
        [['register', 'thief', 10]],
        [['deposit', 'thief', 300n * ETH]],
        [['request', 'thief', 10n ** 27n]],
      ]
      steps.push(...pick(acts))
    }
  }
  return steps
}

/** `MONEY_LIVES=200` for the long run, `MONEY_SEED=17 MONEY_LIVES=1` to play one life again. */
describe('The money in random lives', function () {
  this.timeout(3_600_000)
  let start: Awaited<ReturnType<typeof World.repeatable>>
  before(async () => {
    // Gains flow fast, so that a false gain soon pays.
    start = await World.repeatable({ maxGrowth: 50_000n })
  })

  for (let seed = FIRST; seed < FIRST + LIVES; seed++) {
    it(`A09 A54 A58 A67 A74 nobody takes what is others', and all requests are paid: life ${seed}`, async () => {
      const reset = useSeed(`money ${seed}`)
      const rules = {
        depositWait: pick([0, 0, 3]),
        depositChurn: pick([32e9, 64e9, 500e9]),
        exitDelay: pick([1, 2, 6]),
        sweepTime: pick([4, 3, 2, 1]),
        others: pick([0, 500e9, 1e14]),
        reward: pick([0, 0, 100]),
      }
      const life = new Life(await start({ rules, layout: seed % 2 === 0 ? 'fixed' : 'progressive' }))
      try {
        const pools = pick([1, 2, 3, 4])
        const steps = randomInt(2) === 0 ? trick(rules.depositWait) : beginning(pools, rules.depositWait)
        for (const step of steps) await life.do(...step)
        for (let i = pick([0, 5, 10, 30]); i > 0; i--) await life.do(...randomStep(pools))
        await life.finish(randomInt(2) === 0 ? ['thief', 'alice', 'bob'] : ['alice', 'bob', 'thief'])
      } catch (error) {
        const told = life.steps.map((step) => step.join(' ')).join('\n')
        if (error instanceof Error) error.message += `\nMONEY_SEED=${seed}, rules ${JSON.stringify(rules)}, after these steps:\n${told}`
        throw error
      } finally {
        reset()
      }
    })
  }
})
