import { formatEther } from 'ethers'
import { getNetworkFlags, getStakerFlags } from '../cli-flags.ts'
import type { Funded, Stage } from '../context.ts'
import { until } from '../wait.ts'

/**
 * From this many blocks after a deposit, the beacon state has it in `pending_deposits`, where a balance proof must find
 * it.
 */
const BLOCKS_TO_QUEUE = 2

/**
 * The stage of the devnet scenario that tests a balance proof (a Merkle proof of all pools' ETH) while the deposits are
 * still in `pending_deposits`. A staker sends it, because the operators would send theirs only later.
 */
export const queueProofStage: Stage<Funded, object> = {
  name: 'a staker proves the pending deposits',
  timeoutSeconds: 90,
  async run({ stakers, network, processes, provider, contracts, screen }, signal) {
    const staker = stakers.at(-1)
    if (staker === undefined) throw new Error('expected a staker')

    const firstBlock = (await provider.getBlockNumber()) + BLOCKS_TO_QUEUE
    await until(async () => ((await provider.getBlockNumber()) + 1 >= firstBlock ? true : undefined), signal)
    screen.status(`${staker.name} proves the deposits of the pools`)

    const { accounting } = contracts
    // The command sends nothing if an operator has just proven the balances. That proof can be from before `firstBlock`,
    // and then the command has to run again.
    const completed = await until(async () => {
      await processes.run('cli/main.ts', [
        'prove-balances',
        '--beacon-url',
        network.beaconUrl,
        ...getNetworkFlags(network),
        ...getStakerFlags(staker),
      ])

      const proofs = await accounting.queryFilter(accounting.filters.BalanceProofCompleted(), 0)
      return proofs.findLast(({ blockNumber }) => blockNumber >= firstBlock)
    }, signal)
    return { added: {}, summary: `${Number(formatEther(completed.args.assets)).toFixed(3)} ETH are proven` }
  },
}
