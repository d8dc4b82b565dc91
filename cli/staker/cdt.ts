import { claimCdt, lockCdt, unlockCdt } from '#client/calls/actions.ts'
import { getReceiptEvents } from '#client/logs/events.ts'
import { explainCdtLock } from '#client/messages/notices.ts'
import { checkCdtLock } from '#client/messages/refusals.ts'
import { getLatestView, type Network } from '#client/network.ts'
import { type CdtPosition, getCdtPositions, getOverview } from '#client/reads/queries.ts'
import { formatEth, formatExactEth } from '#common/amounts.ts'
import type { Address } from '#common/ids.ts'
import { StakerError } from '#upkeep/staker/account.ts'
import { printResult } from '../support/print.ts'
import {
  confirmAndSend,
  connect,
  connectAccount,
  connectLeavingAccount,
  type ReadFlags,
  resolveAddress,
  type WalletFlags,
} from './connection.ts'
import { formatWarning, readWarnings } from './warnings.ts'

export async function lock(amount: bigint, flags: WalletFlags): Promise<void> {
  const account = await connectAccount(flags)
  const { network, address } = account
  const view = await getLatestView(network)
  const balance = await view.read('cdt', 'balanceOf', address)
  if (amount > balance)
    throw new StakerError(
      'INSUFFICIENT_BALANCE',
      `${address} holds only ${formatExactEth(balance)} CDT, and cannot lock more`,
    )

  const refusal = checkCdtLock(amount)
  if (refusal !== undefined) throw new StakerError('LOCK_TOO_SMALL', refusal)

  const summary = [
    `Lock ${formatExactEth(amount)} CDT. You receive a share of the fee. ${explainCdtLock(network)}`,
    ...(await readWarnings(network, await getOverview(network, view))).map(formatWarning),
  ]
  await confirmAndSend(
    'cdt lock',
    flags,
    account,
    { summary, transactions: lockCdt(network, amount), hasDependentTransaction: true },
    (receipt) => {
      const positionId = getReceiptEvents(network, receipt, 'cdtStaking', 'Locked')[0]?.positionId
      const message = `locked ${formatExactEth(amount)} CDT as position ${positionId}; "openpools cdt earned" shows its earnings`
      return { message, data: { positionId, amount } }
    },
  )
}

async function readPositions(network: Network, address: string): Promise<readonly CdtPosition[]> {
  const view = await getLatestView(network)
  return getCdtPositions(view, await getOverview(network, view), address)
}

export async function showEarned(owner: Address | undefined, flags: ReadFlags): Promise<void> {
  const address = await resolveAddress(owner, flags)
  const positions = await readPositions(await connect(flags), address)
  const text = positions.length === 0 ? [`${address} has locked no CDT`] : positions.map(formatPosition)
  printResult('cdt earned', flags, { text, data: { address, positions } })
}

const formatPosition = ({ id, amount, earned, unlockableAt }: CdtPosition): string =>
  `position ${id}: ${formatExactEth(amount)} CDT, has earned ${formatEth(earned)}, locked until ${new Date(unlockableAt * 1_000).toISOString()}`

async function describeEarnings(
  { network, address }: { readonly network: Network; readonly address: string },
  position: bigint,
): Promise<string> {
  return `${formatEth((await readPositions(network, address)).find(({ id }) => id === position)?.earned ?? 0n)} as bETH`
}

export async function claim(positionId: bigint, flags: WalletFlags): Promise<void> {
  const account = await connectLeavingAccount(flags)
  const summary = [
    `Claim what position ${positionId} has earned. You receive ${await describeEarnings(account, positionId)}.`,
  ]
  await confirmAndSend(
    'cdt claim',
    flags,
    account,
    { summary, transactions: [claimCdt(account.network, positionId)] },
    (receipt) => {
      const shares = getReceiptEvents(account.network, receipt, 'cdtStaking', 'Claimed')[0]?.shares ?? 0n
      const outcome = shares === 0n ? 'had earned nothing yet' : 'has paid what it had earned, in bETH'
      return { message: `position ${positionId} ${outcome}`, data: { positionId, shares } }
    },
  )
}

export async function unlock(positionId: bigint, amount: bigint, flags: WalletFlags): Promise<void> {
  const account = await connectLeavingAccount(flags)
  const what = `${formatExactEth(amount)} CDT of position ${positionId}`
  const summary = [`Unlock ${what}. You receive them, and ${await describeEarnings(account, positionId)}.`]
  const transactions = [unlockCdt(account.network, positionId, amount)]
  await confirmAndSend('cdt unlock', flags, account, { summary, transactions }, () => ({
    message: `unlocked ${what}`,
    data: { positionId, amount },
  }))
}
