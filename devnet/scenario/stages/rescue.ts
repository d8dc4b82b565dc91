import { formatEther, parseEther } from 'ethers'
import { getNetworkFlags, getStakerFlags } from '../cli-flags.ts'
import type { Rescue, Stage, WithPools } from '../context.ts'

/** The staker withdraws this much more than the contract has at hand, so that a validator has to release ETH. */
const BEYOND_FREE = parseEther('5')

/** All operators stop for good. A staker withdraws without them, with `openpools rescue`. */
export const rescueStage: Stage<WithPools, Rescue> = {
  name: 'operators stop, a staker withdraws alone',
  timeoutSeconds: 300,
  async run(context) {
    const { operators, network, processes, contracts, stakers, screen, beacon, slotsPerEpoch, duties, pools } = context
    const epoch = Math.floor(((await beacon.header('head'))?.slot ?? 0) / slotsPerEpoch)
    for (const { validatorIndex } of pools) duties.unwatch(validatorIndex, epoch)

    for (const operator of operators) {
      operator.state = 'stopped'
      operator.process?.signal('SIGTERM')
    }

    await Promise.all(operators.map(({ process }) => process?.ended))

    const staker = stakers[2]
    if (staker === undefined) throw new Error('expected a third staker')

    const free = await contracts.stakingPool.freeEther()
    const balance = await contracts.stakingPool.balanceOf(staker.address)
    const wanted = (free > 0n ? free : 0n) + BEYOND_FREE
    const amount = wanted < balance ? wanted : balance
    screen.status(
      `${staker.name} proves balances, triggers validator withdrawals and claims ${Number(formatEther(amount)).toFixed(2)} ETH`,
    )

    const output = await processes.run('cli/main.ts', [
      'rescue',
      formatEther(amount),
      '--beacon-url',
      network.beaconUrl,
      ...getNetworkFlags(network),
      ...getStakerFlags(staker),
    ])
    const rescued = BigInt((JSON.parse(output) as { readonly paid: string }).paid)
    return { added: { rescued }, summary: `${Number(formatEther(rescued)).toFixed(2)} ETH, with no operator running` }
  },
}
