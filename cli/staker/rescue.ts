import { setTimeout as sleep } from 'node:timers/promises'
import type { Command } from 'commander'
import { unwrap } from '../../client/actions.ts'
import { ethText, exactEth } from '../../client/amounts.ts'
import { latest, type Network } from '../../client/network.ts'
import { overview, position, requests, valueOfShares } from '../../client/queries.ts'
import { WalletError } from '../../ethereum/execution/provider.ts'
import { ReceiptError } from '../../ethereum/transactions/receipt.ts'
import { explain } from '../../upkeep/contracts/revert.ts'
import { ProofsError } from '../../upkeep/core/ports/proofs.ts'
import { isEnded, type Work } from '../../upkeep/task.ts'
import { endingTask } from '../../upkeep/tasks/ending.ts'
import { connectWallet, exampleOf, receiptData, StakerError, say, send } from './connection.ts'
import { redeemPart } from './ending.ts'
import { claimAll, Journal, type Person, type Step } from './journal.ts'
import { Needs } from './needs.ts'
import { ALL, parseAmountOrAll } from './request-text.ts'
import { ask, openRequests } from './withdrawals.ts'
import { type BeaconFlags, openWork, withBeacon } from './work.ts'

type RescueFlags = BeaconFlags & { readonly amount: bigint | typeof ALL }

const LOOK_MS = 2_000

/** Adds `rescue`. */
export function addRescueCommand(program: Command): void {
  withBeacon(program.command('rescue').summary('get your ETH out with nobody’s help').description(DESCRIPTION))
    .option('--amount <eth>', 'amount in ETH, or "all"; an amount is not used while a request is open', parseAmountOrAll, ALL)
    .addHelpText('after', exampleOf('rescue --beacon-url http://127.0.0.1:5052'))
    .action(rescue)
}

const DESCRIPTION = [
  'get your ETH out with nobody’s help, even if all operators are gone',
  '',
  'It asks for the ETH that you have staked, and then does what your requests need, and no other upkeep. It takes the ETH out of',
  'pools, proves their balances, and claims what is paid. You pay the gas. It goes on until all open requests of the account are paid.',
  'Stop it whenever you like: the next start goes on where the network stands.',
].join('\n')

async function rescue(flags: RescueFlags): Promise<void> {
  const { network, wallet } = await connectWallet(flags)
  const journal = new Journal(flags)
  const ended = new AbortController()
  const look = await openWork(flags, { network, wallet, onSent: journal.note }, ended.signal)
  const person = { network, wallet, journal }
  await afterEarlierTransactions(person)
  const first = await look()
  let paid = 0n
  if (flags.amount === ALL) await unwrapAll(person)
  if (!(await isEnded(first)) && hasToAsk(network, { amount: flags.amount, ...(await holdingOf(network, wallet.address)) })) {
    const { requestId, amount, receipt } = await ask(person, flags.amount)
    journal.note('withdrawalQueue.requestWithdrawal', receipt, `asked for ${ethText(amount)} with request ${requestId}`)
  }
  const needs = new Needs()
  let refusal = ''
  for (let isOver = false; !isOver; ) {
    try {
      const work = await look()
      const step = (await isEnded(work)) ? await redeemPart(person, work) : await advanceOrEnd(person, work, needs)
      paid += step.paid
      isOver = step.isOver
      refusal = ''
    } catch (error) {
      if (isFinal(error, refusal)) throw error
      refusal = explain(error)
      journal.tell(`${refusal}; trying again`)
    }
    if (!isOver) await sleep(first.beacon.spec.slotDurationMs)
  }
  ended.abort()
  const cost = journal.steps.reduce((sum, { receipt }) => sum + receipt.fee, 0n)
  const steps = journal.steps.map(({ call, receipt }) => ({ call, ...receiptData(receipt) }))
  say(flags, `${ethText(paid)} paid to ${wallet.address}; all steps together cost ${ethText(cost)} of gas`, { paid, cost, steps })
}

/** Waits for what the account has sent before. An earlier rescue may have asked for the amount. */
async function afterEarlierTransactions({ wallet, journal }: Person): Promise<void> {
  const sent = await wallet.getNonce('pending')
  while ((await wallet.getNonce('latest')) < Math.min(sent, await wallet.getNonce('pending'))) {
    journal.tell('an earlier transaction of this account is in no block yet: waiting for it')
    await sleep(LOOK_MS)
  }
}

type Holding = { readonly amount: RescueFlags['amount']; readonly held: bigint; readonly open: number }

/**
 * Returns whether a rescue of `amount` has to ask for ETH first. It asks for all that the account
 * holds also beside open requests. It asks for an amount once: a rescue that goes on has open
 * requests.
 */
export const hasToAsk = ({ minRequest }: Pick<Network, 'minRequest'>, { amount, held, open }: Holding): boolean =>
  open === 0 || (amount === ALL && held >= minRequest)

/** Returns the bETH (wei) of an account, and the number of its open requests. */
async function holdingOf(network: Network, account: string): Promise<Omit<Holding, 'amount'>> {
  const moment = await latest(network)
  const seen = await overview(network, moment)
  const [{ shares }, open] = await Promise.all([position(network, moment, account), requests(moment, seen, account)])
  return { held: valueOfShares(seen, shares), open: open.length }
}

/**
 * Returns whether a failure ends a rescue. Waiting takes days, so a client that does not answer
 * ends nothing. A failure that costs gas each time does.
 * @param last What the look before failed with. A refusal ends the rescue only if it comes again:
 * the step may have been done elsewhere.
 */
export const isFinal = (error: unknown, last: string): boolean =>
  error instanceof WalletError || error instanceof ReceiptError || (error instanceof StakerError && explain(error) === last)

/** Turns all wbETH into bETH, which the contracts take back for ETH. */
async function unwrapAll({ network, wallet, journal }: Person): Promise<void> {
  const { wrapped } = await position(network, await latest(network), wallet.address)
  if (wrapped === 0n) return
  const receipt = await send(wallet, unwrap(network, wrapped, wallet.address))
  journal.note('wrappedBondEther.redeem', receipt, `unwrapped ${exactEth(wrapped)} wbETH`)
}

/** Ends the network if nothing can be proven any more. The contract allows that after weeks. */
async function advanceOrEnd(person: Person, work: Work, needs: Needs): Promise<Step> {
  try {
    return await advance(person, work, needs)
  } catch (error) {
    if (error instanceof ProofsError) await endingTask.run(work)
    throw error
  }
}

/** Does what is due for the person's requests. */
async function advance(person: Person, work: Work, needs: Needs): Promise<Step> {
  const paid = await claimAll(person, await openRequests(person.network, person.wallet.address))
  const open = await openRequests(person.network, person.wallet.address)
  const unpaid = open.filter(({ stage }) => stage !== 'ready')
  const [first, last] = [unpaid[0]?.id, unpaid.at(-1)?.id]
  const waiting = first === undefined || last === undefined ? undefined : await needs.advance(work, { first, last })
  if (waiting !== undefined) person.journal.tell(waiting)
  return { paid, isOver: open.length === 0 }
}
