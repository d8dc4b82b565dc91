import type { Ethereum, Funded, Rescue, Setup, Stage } from './context.ts'
import type { Outcome } from './report/outcome.ts'
import { createAccountingStage } from './stages/accounting.ts'
import { activationStage } from './stages/activation.ts'
import { attestationStage } from './stages/attestation.ts'
import { bondStage, departureStage } from './stages/departure.ts'
import { deployAndRegisterStage } from './stages/deploy-and-register.ts'
import { depositsStage } from './stages/deposits.ts'
import { dkgStage, drawStage, operatorsStage, validatorDepositStage } from './stages/keys.ts'
import { outageStage } from './stages/outage.ts'
import { queueProofStage } from './stages/queue-proof.ts'
import { rescueStage } from './stages/rescue.ts'
import { rewardStage } from './stages/reward.ts'
import { coverStage, slashingStage } from './stages/slashing.ts'
import { termStage } from './stages/term.ts'
import { claimStage, exitStage, requestStage } from './stages/withdrawals.ts'
import { Story } from './story.ts'

type CompleteStory = Story<Funded & Partial<Rescue> & { readonly outcome: Outcome }>

/** Both stories begin alike, up to the validators' deposits. */
function createOpening(chainStage: Stage<Setup, Ethereum>) {
  return Story.empty()
    .add(chainStage, { epochs: 2 })
    .add(deployAndRegisterStage, { epochs: 2 })
    .add(depositsStage, { epochs: 1 })
    .add(operatorsStage, { epochs: 2 })
    .add(drawStage, { epochs: 7 })
    .add(dkgStage, { epochs: 4 })
    .add(validatorDepositStage, { epochs: 4 })
}

/** The story of `npm start`: from a stake to its withdrawal. One operator is down while the staker waits. */
export function createShortStory(chainStage: Stage<Setup, Ethereum>): CompleteStory {
  return createOpening(chainStage)
    .add(activationStage, { epochs: 7 })
    .add(attestationStage, { epochs: 1 })
    .add(requestStage, { epochs: 1 })
    .add(outageStage, { epochs: 5 })
    .add(rewardStage, { epochs: 4 })
    .add(claimStage, { epochs: 1 })
    .add(createAccountingStage({ isStrict: false }), { epochs: 0 })
}

/**
 * The story of `npm start -- --full`. It adds a producer that leaves, a rotation, a validator's exit, a slashing and a
 * rescue.
 * @param options.canWithdraw false on a chain whose young validators cannot withdraw
 * @param options.canSlash false on an external chain, whose correlation penalty we cannot turn off
 * @param options.staysUp leaves out the rescue, which stops all operators
 */
export function createFullStory(
  chainStage: Stage<Setup, Ethereum>,
  options: { readonly canWithdraw: boolean; readonly canSlash: boolean; readonly staysUp: boolean },
): CompleteStory {
  const accountingStage = createAccountingStage({ isStrict: true })
  const rotated = createOpening(chainStage)
    .add(queueProofStage, { epochs: 1 })
    .add(departureStage, { epochs: 1 })
    .add(activationStage, { epochs: 8 })
    .add(attestationStage, { epochs: 1 })
    .add(outageStage, { epochs: 10 })
    .add(rewardStage, { epochs: 0 })
    .add(termStage, { epochs: 11 })
  if (!options.canWithdraw) return rotated.add(accountingStage, { epochs: 0 })

  const checked = rotated
    .add(requestStage, { epochs: 1 })
    .add(claimStage, { epochs: 5 })
    .add(exitStage, { epochs: 6 })
    .add(bondStage, { epochs: 1 })
    .add(accountingStage, { epochs: 0 })
  if (!options.canSlash) return options.staysUp ? checked : checked.add(rescueStage, { epochs: 6 })

  const slashed = checked.add(slashingStage, { epochs: 2 })
  if (options.staysUp) return slashed.add(coverStage, { epochs: 4 })
  // The operators stop before the slashed pool's ETH returns. Otherwise they would set it aside for a new pool, and the
  // rescue would have to wait for that pool's deadline.
  return slashed.add(rescueStage, { epochs: 9 }).add(coverStage, { epochs: 0 })
}
