import { MIN_CLAIM_RATIO } from '#client/rules/gas.ts'
import type { Address } from '#common/ids.ts'
import type { Call } from '#contracts/ports.ts'
import { canAfford, fitBatch, read, type Task, type TaskContext } from '../task.ts'

/** How many balance proofs `claimableUpkeep` examines. */
const MAX_PROOFS_PER_CLAIM = 64

/**
 * Creates the task that claims this operator's pay for balance proofs, once it is worth `MIN_CLAIM_RATIO` times the
 * gas.
 */
export const createUpkeepPayTask = (payer: Address): Task => ({
  id: 'claimUpkeep',
  isExemptFromTurns: true,
  async run(context: TaskContext) {
    const { contracts, backoff, epoch } = context
    if (backoff.isDelayed('claimUpkeep', epoch)) return
    backoff.begin('claimUpkeep', epoch, contracts.parameters.balanceProofInterval)

    const { shares, snapshotIds } = await read(context, 'payroll', 'claimableUpkeep', payer, MAX_PROOFS_PER_CLAIM)
    if (shares === 0n) return

    const buildCall = (size: number): Call => ({
      contract: 'payroll',
      method: 'claimUpkeep',
      args: [snapshotIds.slice(0, size)],
    })
    const fitted = await fitBatch(context, { items: snapshotIds.length, buildCall })
    const gas = fitted && (await contracts.estimate(fitted.call, payer))
    if (fitted === undefined || gas === undefined) return

    const worth = await read(context, 'stakingPool', 'getPooledEthByShares', shares)
    if (worth < MIN_CLAIM_RATIO * gas * (await context.getGasPrice())) return
    if (await canAfford(context, fitted.call)) await context.send(fitted.call)
  },
})
