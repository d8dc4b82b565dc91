import type { Command } from 'commander'
import type { TransactionReceipt } from 'ethers'
import { ethText } from '../../client/amounts.ts'
import { latest } from '../../client/network.ts'
import { overview } from '../../client/queries.ts'
import { span } from '../../client/text.ts'
import { refusalSentence } from '../../upkeep/contracts/refusals.ts'
import { read, type Work } from '../../upkeep/task.ts'
import { type Need, nextCountCall } from '../../upkeep/tasks/counts.ts'
import { connectWallet, exampleOf, receiptData, StakerError, say } from './connection.ts'
import { type BeaconFlags, openWork, withBeacon } from './work.ts'

/** Adds `count`. */
export function addCountCommand(program: Command): void {
  withBeacon(program.command('count').description('count the balances of all pools now: the price follows, and requests are paid'))
    .addHelpText('after', exampleOf('count --beacon-url http://127.0.0.1:5052'))
    .action(count)
}

async function count(flags: BeaconFlags): Promise<void> {
  const { network, wallet } = await connectWallet(flags)
  const before = await overview(network, await latest(network))
  const sent: TransactionReceipt[] = []
  const ended = new AbortController()
  const look = await openWork(flags, { network, wallet, onSent: (_, receipt) => sent.push(receipt) }, ended.signal)
  const work = await look()
  const { lastRequestId } = await read<{ readonly lastRequestId: bigint }>(work, 'stakingPool', 'moment')
  await completeCount(work, { since: work.epoch, request: lastRequestId })
  ended.abort()
  const after = await overview(network, await latest(network))
  const cost = sent.reduce((sum, { fee }) => sum + fee, 0n)
  const sentences = [
    sent.length === 0
      ? 'somebody else has just counted all pools'
      : `counted all pools in ${sent.length} ${sent.length === 1 ? 'transaction' : 'transactions'}, for ${ethText(cost)} of gas`,
    `the network holds ${ethText(after.pooled)}; the count before was made ${span(after.time - before.countedAt)} ago`,
  ]
  say(flags, sentences, {
    cost,
    pooled: after.pooled,
    shares: after.shares,
    countedAt: after.countedAt,
    transactions: sent.map(receiptData),
  })
}

/**
 * Counts all pools. Others may do a step first, so the chain tells what is next after each. Throws
 * `StakerError` REFUSED if the chain still needs a step that it refuses.
 */
export async function completeCount(work: Work, need: Need): Promise<void> {
  for (let last = ''; ; ) {
    const call = await nextCountCall(work, need)
    if (call === undefined) return
    const [snapshotId, firstPool] = call.args
    const step = [call.method, snapshotId, firstPool].join('/')
    const outcome = await work.send(call)
    if (outcome.status === 'refused' && step === last) {
      throw new StakerError('REFUSED', refusalSentence({ name: outcome.error, args: outcome.args }))
    }
    last = outcome.status === 'refused' ? step : ''
  }
}
