import type { Activation, Funded, PoolInfo, Stage, ValidatorDeposits } from '../context.ts'
import { describeFinality, formatTimeUntil } from '../report/waits.ts'
import { until } from '../wait.ts'
import type { ValidatorRecord } from '../watch/beacon-api.ts'

/**
 * A validator's duties are counted only from this many epochs after its activation, because operators may learn of the
 * first duties too late to perform them.
 */
const GRACE_EPOCHS = 2

/** Says what a validator waits for. It is undefined until the beacon chain has processed its deposit. */
function describeWait(context: Funded & ValidatorDeposits, validator: ValidatorRecord | undefined): string {
  if (validator === undefined)
    return describeFinality(context, 'the deposit', context.depositEpoch) ?? 'the deposit waits in the entry queue'

  const { index, eligibilityEpoch, activationEpoch } = validator
  if (eligibilityEpoch === Infinity) return `validator ${index} becomes eligible at the end of this epoch`
  if (activationEpoch < Infinity)
    return `validator ${index} is active ${formatTimeUntil(context, activationEpoch) ?? 'now'}`

  const wait = describeFinality(context, `the eligibility of validator ${index}`, eligibilityEpoch - 1)
  return wait ?? `validator ${index} waits for its activation epoch`
}

/**
 * The stage of the devnet scenario that follows the pools' deposits. It waits until the beacon chain has activated
 * their validators, and starts counting each validator's duties.
 */
export const activationStage: Stage<Funded & ValidatorDeposits, Activation> = {
  name: 'the validator is activated',
  timeoutSeconds: 200,
  async run(context, signal) {
    const { beacon, slotsPerEpoch, contracts, screen } = context
    const keys = await Promise.all(context.profile.poolIds.map((id) => contracts.pools.publicKey(id)))
    const { validators, activeEpoch } = await until(async () => {
      const found = await beacon.validators('head', keys)
      const epoch = Math.floor(((await beacon.header('head'))?.slot ?? 0) / slotsPerEpoch)
      const active = found.filter(({ status }) => status === 'active_ongoing')
      for (const { index } of active) context.duties.watch(index, epoch + GRACE_EPOCHS)
      if (active.length === keys.length) return { validators: active, activeEpoch: epoch }

      const pending = found.find((validator) => !active.includes(validator))
      screen.status(describeWait(context, pending))
      return undefined
    }, signal)
    const pools = await Promise.all(
      validators.map(async ({ index, pubkey }): Promise<PoolInfo> => {
        const poolId = context.profile.poolIds[keys.indexOf(pubkey)] ?? 0
        const members = await contracts.clusters.getMembers(poolId)
        return { poolId, validatorIndex: index, publicKey: pubkey, members: members.map(Number) }
      }),
    )
    const summary = pools
      .map(({ poolId, validatorIndex }) => `pool ${poolId} is validator ${validatorIndex}`)
      .join('; ')
    return { added: { pools, activeEpoch }, summary }
  },
}
