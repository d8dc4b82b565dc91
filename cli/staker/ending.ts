import { redeem, takeBack } from '../../client/actions.ts'
import { ethText } from '../../client/amounts.ts'
import { latest } from '../../client/network.ts'
import { FIRST_DEPOSIT } from '../../upkeep/core/network.ts'
import type { Work } from '../../upkeep/task.ts'
import { endingTask } from '../../upkeep/tasks/ending.ts'
import { livePools } from '../../upkeep/tasks/pools.ts'
import { send } from './connection.ts'
import { claimAll, type Person, type Step } from './journal.ts'
import { openRequests } from './withdrawals.ts'

/** Wei. Less is left for a later payment, as long as more comes. */
const LEAST_PAYMENT = 10n ** 17n

/**
 * After the end of the network: makes validators exit, and takes the person's part of all ETH that
 * has arrived.
 */
export async function redeemPart(person: Person, work: Work): Promise<Step> {
  const { network, wallet, journal } = person
  const open = await openRequests(network, wallet.address)
  let paid = await claimAll(person, open)
  for (const { id, stage } of open) {
    if (stage !== 'ready') journal.note('withdrawalQueue.takeBack', await send(wallet, takeBack(network, id)), `took request ${id} back`)
  }
  await endingTask.run(work)
  const isAll = await isEmpty(work)
  const due = await (await latest(network)).ask<bigint>('windDown', 'redeemable', wallet.address)
  if (due >= LEAST_PAYMENT || (isAll && due > 0n)) {
    journal.note('windDown.redeem', await send(wallet, redeem(network)), `took ${ethText(due)}, your part of what has arrived`)
    paid += due
  }
  if (!isAll) journal.tell('the network has ended: its validators exit, and their ETH comes within days or weeks')
  return { paid, isOver: isAll }
}

async function isEmpty(work: Work): Promise<boolean> {
  const indices = livePools(work).map(({ validatorIndex }) => validatorIndex)
  if (indices.length === 0) return true
  const validators = await work.beacon.validators(indices, 'head', work.signal)
  return validators.every(({ balance }) => balance < FIRST_DEPOSIT)
}
