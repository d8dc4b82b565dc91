import { getAddress } from 'ethers'
import { formatEth, formatExactEth, formatGwei, formatShortfall } from '#common/amounts.ts'
import { formatIds } from '#common/text.ts'
import { findKeysChainId, formatStartHint } from '../start-hint.ts'
import { type BondEther, type Holdings, hasPay, isCollected, listProducers, type PaidProducer } from './holdings.ts'
import type { CollectOutcome, CollectRequest, TopUp } from './types.ts'

export const formatBondEther = ({ value }: BondEther): string => `${formatEth(value)} as bETH`

export const formatPay = ({ id, pay }: PaidProducer): string =>
  `the pay of producer ${id}, ${formatBondEther(pay)} and ${formatExactEth(pay.cdt)} CDT`

/** Warns unless the recipient owns all producers. */
export function formatOwnerWarning(holdings: readonly Holdings[]): readonly string[] {
  const advice = 'Compare --to with the address in your wallet, because a transfer cannot be undone.'
  const producers = listProducers(holdings)
  if (producers.length === 0) return [`Warning: these keys are not registered, so their owner is unknown. ${advice}`]

  const ids = producers.filter(({ isOwnedByRecipient }) => !isOwnedByRecipient).map(({ id }) => id)
  return ids.length === 0 ? [] : [`Warning: --to is not the owner of ${formatIds('producer', ids)}. ${advice}`]
}

/** Warns against taking the gas of these producers, which are active or have a seat. */
export function formatGasWarning(workingIds: readonly number[]): readonly string[] {
  if (workingIds.length === 0) return []

  const state = workingIds.length === 1 ? 'is still active or has a seat' : 'are still active or have seats'
  return [
    `Warning: ${formatIds('producer', workingIds)} ${state}. Without ETH, the operator cannot check in or send any other transaction. Unless "openpools status" has told you to stop it, omit --include-eth to keep its gas.`,
  ]
}

/** Says which keys lack gas, and what to do about it. */
export function formatTopUps(topUps: readonly TopUp[], { includeEth }: CollectRequest): readonly string[] {
  const lines = topUps.map(({ operator, amount, gasPrice }) => {
    const [, needed] = formatShortfall(0n, amount)
    return `The operator key ${getAddress(operator)} has too little ETH for gas at ${formatGwei(gasPrice)}. Wait for cheaper gas or send it ${needed}, and run this command again.`
  })
  return includeEth && lines.length > 0 ? [...lines, 'Until then, all ETH stays on the keys.'] : lines
}

/** Reminds the producer to start the operator again. A producer who takes the ETH for gas is not staying. */
export async function formatRestartReminder({ dataDir, includeEth }: CollectRequest): Promise<readonly string[]> {
  if (includeEth) return []
  return [
    'If you are staying, start the operator again when you are done:',
    ...formatStartHint(dataDir, await findKeysChainId(dataDir)),
  ]
}

function listLeftovers({ operator, bEth, upkeep, producer }: Holdings): readonly string[] {
  const key = `the operator key ${getAddress(operator)}`
  const lines: string[] = []
  if (bEth.shares > 0n) lines.push(`${formatBondEther(bEth)} on ${key}`)
  if (upkeep.shares > 0n) lines.push(`the upkeep pay of ${key}, ${formatBondEther(upkeep)}`)
  if (producer !== undefined && hasPay(producer)) lines.push(formatPay(producer))
  return lines
}

/** Formats the result of `collect` for the terminal. */
export function formatOutcome(
  { transactions, remaining, topUps }: CollectOutcome,
  request: CollectRequest,
): readonly string[] {
  const leftovers = remaining.flatMap(listLeftovers)
  const eth = remaining.reduce((sum, key) => sum + key.eth, 0n)
  const isDone = remaining.every(isCollected)
  const lines: string[] = []

  if (leftovers.length > 0) lines.push('Left behind:', ...leftovers.map((line) => `  ${line}`))
  else lines.push(transactions.length === 0 ? 'There is no pay or bETH to collect.' : 'Collected all pay and bETH.')

  const keys = remaining.length === 1 ? 'key' : 'keys'
  const isTooLittle = request.includeEth && isDone && transactions.length === 0
  const reason = isTooLittle ? ', because it is too little to send at the current gas price' : ''
  if (eth > 0n) lines.push(`${formatEth(eth)} stays on the operator ${keys}${reason}.`)

  if (topUps.length > 0) lines.push(...formatTopUps(topUps, request))
  else if (!isDone) lines.push('Run this command again to collect the rest.')
  return lines
}
