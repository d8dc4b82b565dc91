import { formatEther } from 'ethers'
import { getNetworkFlags, getStakerFlags } from '../cli-flags.ts'
import type { Deployed, Deposits, Stage } from '../context.ts'
import { mapWithProgress } from '../wait.ts'

/** ETH of each staker: odd amounts, enough for one full pool and a second one. */
export const STAKES = ['40.37', '37.5', '35.013', '28.25'] as const

/** All stakers deposit concurrently, with `openpools stake`. */
export const depositsStage: Stage<Deployed, Deposits> = {
  name: 'stakers deposit',
  timeoutSeconds: 60,
  async run(context) {
    const { network, processes, stakers } = context
    const outputs = await mapWithProgress({
      items: stakers.map((staker, index) => ({ ...staker, amount: STAKES[index] ?? '0' })),
      concurrency: stakers.length,
      work: (staker) =>
        processes.run('cli/main.ts', ['stake', staker.amount, ...getNetworkFlags(network), ...getStakerFlags(staker)]),
      onProgress: (done) => context.screen.status(`stakers that have deposited: ${done} of ${stakers.length}`),
    })
    const deposited = outputs.reduce(
      (sum, output) => sum + BigInt((JSON.parse(output) as { deposited: string }).deposited),
      0n,
    )
    return { added: { deposited }, summary: `${stakers.length} stakers, ${formatEther(deposited)} ETH` }
  },
}
