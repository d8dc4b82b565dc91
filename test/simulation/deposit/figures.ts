// Prints the figures of docs/bound-key.md: `node test/simulation/deposit/figures.ts [seeds]`
import { FULU, GLOAS, SLOT_MS } from '#test/support/simulation/deposit/chain.ts'
import { BYZANTINE_BEHAVIORS, type Plan, runDeposits } from '#test/support/simulation/deposit/run.ts'

const SEEDS = Number(process.argv[2] ?? 300)
const fiveByzantine = (seed: number): Plan['byzantine'] & {} =>
  Array.from({ length: 5 }, (_, at) => BYZANTINE_BEHAVIORS[(seed + at) % BYZANTINE_BEHAVIORS.length] ?? 'silent')

const CASES: Readonly<Record<string, (seed: number) => Plan>> = {
  'before Gloas': (seed) => ({ seed, conditions: FULU }),
  Gloas: (seed) => ({ seed, conditions: GLOAS }),
  'Gloas, five Byzantine members': (seed) => ({ seed, conditions: GLOAS, byzantine: fiveByzantine(seed) }),
}

for (const [name, createPlan] of Object.entries(CASES)) {
  const tries: number[] = []
  let reverts = 0

  for (let seed = 1; seed <= SEEDS; seed++) {
    const { deposits, reverted } = await runDeposits(createPlan(seed))
    tries.push(deposits[0]?.tries ?? Number.POSITIVE_INFINITY)
    reverts += reverted.early + reverted.late
  }

  const within = (maxTries: number): string =>
    `${((100 * tries.filter((count) => count <= maxTries).length) / SEEDS).toFixed(1)} %`
  console.log(
    `${name}: first try ${within(1)}, first two ${within(2)}, at most ${Math.max(...tries)}, ${(reverts / SEEDS).toFixed(2)} reverts each`,
  )
}

for (const dead of [0, 50]) {
  const { deposits, signatures } = await runDeposits({ seed: 1, pools: 200, dead, slots: 3_000 })
  const minutes = Math.ceil((Math.max(...deposits.map(({ slots }) => slots)) * SLOT_MS) / 60_000)
  console.log(
    `200 pools beside ${dead} dead ones: ${deposits.length} are in after ${minutes} minutes, with ${signatures} tries`,
  )
}
