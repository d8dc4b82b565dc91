import { formatEth } from '#common/amounts.ts'
import type { Stage, WithPools } from '../context.ts'
import { until } from '../wait.ts'
import { checkAccounting } from '../watch/accounting.ts'

/** The stage of the devnet scenario that waits until a balance proof has booked a reward, and bETH has grown by it. */
export const rewardStage: Stage<WithPools, object> = {
  name: 'a reward is proven, bETH grows',
  timeoutSeconds: 200,
  async run(context, signal) {
    const { provider, screen, slotSeconds } = context

    const readReward = async () => {
      const { profit, growth } = await checkAccounting(context, (await provider.getBlockNumber()) - 1)
      screen.status(profit > 0n ? 'bETH balances grow gradually' : 'waiting for the next balance proof')
      return profit > 0n && growth > 0 ? profit : undefined
    }

    const reward = await until(readReward, signal, slotSeconds * 1000)
    return { added: {}, summary: `${formatEth(reward)}, by Merkle proof` }
  },
}
