import assert from 'node:assert/strict'
import { it } from 'node:test'
import { rescueStage } from '#devnet/scenario/stages/rescue.ts'
import { coverStage, slashingStage } from '#devnet/scenario/stages/slashing.ts'
import { startChainStage } from '#devnet/scenario/stages/start-chain.ts'
import { createFullStory } from '#devnet/scenario/stories.ts'

for (const { canSlash, staysUp, ending } of [
  { canSlash: true, staysUp: true, ending: [slashingStage, coverStage] },
  { canSlash: true, staysUp: false, ending: [slashingStage, rescueStage, coverStage] },
  { canSlash: false, staysUp: true, ending: [] },
  { canSlash: false, staysUp: false, ending: [rescueStage] },
]) {
  it(`createFullStory chooses the last stages for canSlash ${canSlash} and staysUp ${staysUp}`, () => {
    const { plan } = createFullStory(startChainStage, { canWithdraw: true, canSlash, staysUp })

    const names = plan.map(({ name }) => name)
    assert.deepEqual(
      names.slice(names.indexOf('the accounting is checked') + 1),
      ending.map(({ name }) => name),
    )
  })
}
