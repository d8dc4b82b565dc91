import { network } from 'hardhat'
import { deployMoney } from '../../support/network/money.ts'
import { scenarioName } from '../../support/network/money-attacks.ts'
import { PARAMETERS, Replay, type Scenario } from '../../support/network/money-replay.ts'
import vectors from '../../vectors/money.json' with { type: 'json' }

/** Agreement with an independent model of the accounting (protocol, sections 4, 5, 8, 9, 12 and 14), to the wei. */
describe('The money, beside the model', function () {
  this.timeout(600_000)
  const scenarios = vectors.scenarios as unknown as readonly Scenario[]
  const layouts = ['fixed', 'progressive'] as const
  for (const [i, scenario] of scenarios.entries()) {
    // The scenarios take turns with the two layouts, because proofs have tests of their own. `ALL_LAYOUTS` plays each in both.
    const played = process.env.ALL_LAYOUTS === undefined ? layouts.filter((_, place) => place === i % 2) : layouts
    for (const layout of played) {
      it(`${scenarioName(scenario)} (${layout} states)`, async () => {
        const values = { ...(vectors.parameters as Readonly<Record<string, string>>), ...scenario.parameters }
        const choices = Object.fromEntries(
          Object.entries(values).flatMap(([name, value]) => (PARAMETERS[name] === undefined ? [] : [[PARAMETERS[name], BigInt(value)]])),
        )
        const facts = { shardCommitteePeriod: Number(values.min_age), epochsPerSlashingsVector: Number(values.slashing_time) }
        const connection = await network.create({ override: { allowBlocksWithSameTimestamp: true } })
        const money = await deployMoney(connection, choices, facts)
        const credentials: string = await money.contractOf('stakingPool').getFunction('withdrawalCredentials')()
        const replay = new Replay(money, layout, credentials)
        let hasEnded = false
        for (const [i, step] of scenario.steps.entries()) {
          try {
            await replay.apply(step)
            hasEnded ||= step.do === 'wind_down' && step.refused === undefined
            if (!hasEnded) await replay.check(step.expect)
          } catch (error) {
            if (error instanceof Error) error.message = `step ${i}, ${step.do} in epoch ${step.epoch}: ${error.message}`
            throw error
          }
        }
        await connection.close()
      })
    }
  }
})
