import { getAddress } from 'ethers'
import { ASK_STATUS_ADVICE } from '#client/operator/answers.ts'
import { formatEth } from '#common/amounts.ts'
import type { Address, ProducerId } from '#common/ids.ts'
import { capitalize, formatTime } from '#common/text.ts'
import { formatCommandFor, nameProducers } from '../shared/attempts.ts'
import type { ProducerChoice } from '../shared/producer.ts'
import type { ExitStatus } from './exit-status.ts'

const COLLECT_ADVICE =
  'Then run "openpools collect --to ADDRESS --include-eth" to claim the last pay and empty the operator key. See "Leave" in docs/producers.md.'
const PAUSE_NOTICE =
  'A slashing pause is active after a large slashing. No bond can be withdrawn until a balance proof ends it.'
const IZAR_ADVICE =
  'If "openpools status" says that Izar has ended the network, wait for the wind-down instead of leaving.'

/** Why the bond cannot be withdrawn yet, by the name of the contract's error. */
const REASONS: Readonly<Record<string, (exitStatus: ExitStatus) => string>> = {
  HasNotLeft: ({ bondUnlocksAt }) =>
    `It has not asked to leave. If it leaves now, its bond unlocks on ${formatTime(bondUnlocksAt)}. A wind-down would unlock it at once.`,
  BondLocked: ({ bondUnlocksAt }) =>
    `Its bond unlocks on ${formatTime(bondUnlocksAt)}, or at a wind-down. ${ASK_STATUS_ADVICE}.`,
  SlashingPauseActive: () => PAUSE_NOTICE,
}

/** Formats a producer's exit status for the terminal. */
export function formatExitStatus(exitStatus: ExitStatus): readonly string[] {
  const { producerId, owner, status, bond, refusal } = exitStatus
  if (status === 'gone')
    return [
      `Producer ${producerId} has left, and its owner ${owner} has the bond. ${ASK_STATUS_ADVICE}.`,
      COLLECT_ADVICE,
    ]
  return [
    `Producer ${producerId} is ${status}. Its bond is ${formatEth(bond)}.`,
    refusal === null
      ? `The bond is unlocked. Withdraw it with "openpools leave --take-bond --producer ${producerId}".`
      : (REASONS[refusal]?.(exitStatus) ?? `The bond cannot be withdrawn yet: ${refusal}.`),
  ]
}

function formatRow({ producerId, owner, status, bond, refusal, bondUnlocksAt }: ExitStatus): string {
  if (status === 'gone') return `Producer ${producerId} has left, and its owner ${owner} has the bond.`

  const start = `Producer ${producerId} is ${status}. Its bond of ${formatEth(bond)}`
  if (refusal === null) return `${start} is unlocked.`
  if (refusal === 'HasNotLeft') return `${start} would unlock on ${formatTime(bondUnlocksAt)} if it left now.`
  if (refusal === 'BondLocked') return `${start} unlocks on ${formatTime(bondUnlocksAt)}, or at a wind-down.`
  return `${start} cannot be withdrawn yet.`
}

/** Like `formatExitStatus`, with one line for each of several producers, and each piece of advice once. */
export function formatExitStatuses(statuses: readonly ExitStatus[], choice: ProducerChoice): readonly string[] {
  const lines = statuses.map(formatRow)
  const unlocked = statuses.filter(({ status, refusal }) => status !== 'gone' && refusal === null)

  if (unlocked.length > 0) {
    const command = formatCommandFor(
      'leave --take-bond',
      choice,
      unlocked.map(({ producerId }) => producerId),
    )
    lines.push(`Withdraw what is unlocked with "${command}".`)
  }

  if (statuses.some(({ refusal }) => refusal === 'SlashingPauseActive')) lines.push(PAUSE_NOTICE)
  if (statuses.some(({ status }) => status !== 'active')) lines.push(`${ASK_STATUS_ADVICE}.`)
  if (statuses.length > 0 && statuses.every(({ status }) => status === 'gone')) lines.push(COLLECT_ADVICE)
  return lines
}

const formatBonds = (statuses: readonly ExitStatus[]): string =>
  formatEth(statuses.reduce((sum, { bond }) => sum + bond, 0n))

/** Says what leaving means for these producers. */
export function summarizeLeaving(statuses: readonly ExitStatus[]): readonly string[] {
  const who = capitalize(nameProducers(statuses))
  const bonds = formatBonds(statuses)
  const date = formatTime(Math.max(...statuses.map(({ bondUnlocksAt }) => bondUnlocksAt)))
  // Only a wind-down unlocks the bond of a producer that has not left.
  const isWoundDown = statuses.every(({ refusal }) => refusal === null)

  const byOwner = Map.groupBy(statuses, ({ owner }) => owner)
  const senders = [...byOwner].map(([owner, owned]) => `Only ${owner} can send this for ${nameProducers(owned)}.`)

  if (statuses.length === 1)
    return [
      `${who} leaves. This is final. It still finishes its current terms.`,
      isWoundDown
        ? `The network is wound down, so its bond of ${bonds} is unlocked. "--take-bond" leaves and withdraws it in one step.`
        : `Its bond of ${bonds} unlocks on ${date}, or at a wind-down. Until it is withdrawn, it bears losses and penalties. ${IZAR_ADVICE}`,
    ]
  return [
    `${who} leave. This is final. They still finish their current terms.`,
    isWoundDown
      ? `The network is wound down, so their bonds of ${bonds} in all are unlocked. "--take-bond" leaves and withdraws them in one step.`
      : `Their bonds of ${bonds} in all unlock on ${date}, or at a wind-down. Until they are withdrawn, they bear losses and penalties. ${IZAR_ADVICE}`,
    ...(byOwner.size > 1 ? senders : []),
  ]
}

/** Says for each owner which bonds it gets. */
export function summarizeWithdrawals(statuses: readonly ExitStatus[]): readonly string[] {
  return [...Map.groupBy(statuses, ({ owner }) => owner)].map(([owner, owned]) => {
    const [bonds, whose] = owned.length === 1 ? ['bond', 'its'] : ['bonds', 'their']
    return `Withdraw the ${bonds} of ${nameProducers(owned)}, ${formatBonds(owned)} as bETH, to ${whose} owner ${owner}.`
  })
}

type Proposal = { readonly producerId: ProducerId; readonly proposed: Address }

/** Returns a warning for each account that can still accept a bond. */
export function formatProposals(proposals: readonly Proposal[], choice: ProducerChoice): readonly string[] {
  return [...Map.groupBy(proposals, ({ proposed }) => proposed)].map(([proposed, open]) => {
    const cancel = formatCommandFor(
      'change-owner --cancel',
      choice,
      open.map(({ producerId }) => producerId),
    )
    return `Warning: according to the node, ${getAddress(proposed)} is proposed as the new owner of ${nameProducers(open)}. It can still accept after you leave, and then gets the bond. To prevent that, run "${cancel}".`
  })
}
