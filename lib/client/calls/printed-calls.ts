// Reads and describes the transactions that a producer's command has printed, so that the page can send them.
import { type Result, ZeroAddress } from 'ethers'
import { formatEth } from '#common/amounts.ts'
import type { Hex } from '#common/ids.ts'
import { getInterface } from '../abi/contracts.ts'
import type { Network } from '../network.ts'
import { stripPeerId } from '../reads/producers.ts'
import { type Call, toChainFields } from './actions.ts'

/**
 * The limit in wei on plain transfers in a text for `parsePrintedCalls`. Such transfers fund an operator's gas. The
 * limit bounds the theft if the user pastes a text from an attacker, who has named its own key as the operator.
 */
export const MAX_PASTED_GAS = 10n ** 17n

/** A transaction that the command line has printed with `--print`, for another wallet to send. */
export type PrintedCall = {
  readonly call: Call
  /** What it does, in a few words for a button. */
  readonly title: string
  /** A sentence with its producer and its ETH. */
  readonly description: string
  /** The address that will get the bond back. Set only for a registration. */
  readonly owner?: string
  /** The producer and its new peer address. Only `setPeerAddress` has them. */
  readonly move?: { readonly producerId: number; readonly address: string }
  /** The producer, and the address that may then take its bond. Only a proposal of a new owner has them. */
  readonly proposal?: { readonly producerId: number; readonly newOwner: string }
  /** The producer that it makes leave for good. */
  readonly leaver?: number
}

/**
 * Describes a call of the producers' contract.
 * @throws TypeError if no command prints such a call.
 */
function describeCall(name: string, args: Result, value: bigint): Omit<PrintedCall, 'call'> {
  const { owner, operator, producerId: id, peerAddress, newOwner } = args.toObject()
  const producerId = Number(id)
  const producer = `producer ${producerId}`

  switch (name) {
    case 'register': {
      const description = `The operator ${operator} becomes a producer, with a bond of ${formatEth(value)}.`
      return { title: 'Register a producer', description, owner }
    }
    case 'setPeerAddress': {
      const address = stripPeerId(peerAddress)
      const description = `Others will reach ${producer} ${address ? `at ${address}` : 'through relays'}`
      return { title: 'Change the address', description, move: { producerId, address } }
    }
    case 'leaveNetwork':
      return {
        title: 'Leave the network',
        description: `Producer ${producerId} leaves. This is final.`,
        leaver: producerId,
      }
    case 'withdrawBond':
      return { title: 'Withdraw the bond', description: `The bond of ${producer} goes to its owner, as bETH.` }
    case 'addBond':
      return { title: 'Top up the bond', description: `The bond of ${producer} gets ${formatEth(value)}.` }
    case 'acceptOwner':
      return { title: 'Become the owner', description: `Your account becomes the owner of ${producer}.` }
    case 'proposeOwner': {
      if (newOwner === ZeroAddress)
        return { title: 'Cancel the proposal of a new owner', description: `No one can accept ${producer} any more.` }

      const description = `A new owner is proposed for ${producer}, and still has to accept.`
      return { title: 'Propose a new owner', description, proposal: { producerId, newOwner } }
    }
    default:
      throw new TypeError('not a call that a command prints')
  }
}

/**
 * Drops the lines that a terminal shows before the first transaction. Later text stays, and fails to parse: it may
 * separate this run from an earlier one in the scrollback, such as an irreversible `leave`.
 * @throws TypeError if a dropped line has the beginning or the end of a transaction. A summary may quote a client's
 *   JSON, but numbers are hexadecimal there.
 */
function skipSummary(text: string): string {
  const lines = text.split('\n').map((line) => line.trim())
  const first = lines.findIndex((line) => line.startsWith('{'))
  // Inside double quotes, a transaction's own quotes may be escaped or doubled.
  const skipped = lines.slice(0, first).map((line) => line.replaceAll('\\', ''))
  if (first === -1 || skipped.some((line) => /"(chainId|value)"+:\s*"+\d+"|}$/.test(line)))
    throw new TypeError('the first transaction is missing or incomplete')
  return lines.slice(first).join('\n')
}

/**
 * Parses the transactions that `register`, `leave`, `add-bond` or `change-owner` has printed with `--print`. Returns
 * undefined if one of them is for another network, or transfers ETH to an account that is neither among `operators` nor
 * registered earlier in the same text, or if the transfers add up to more than `MAX_PASTED_GAS`.
 * @param text The output of one run, with or without the summary that precedes its transactions.
 * @param operators The operator addresses of the user's producers.
 */
export function parsePrintedCalls(
  { addresses, chainId }: Network,
  text: string,
  operators: readonly string[] = [],
): readonly PrintedCall[] | undefined {
  const ownOperators = new Set(operators.map((operator) => operator.toLowerCase()))
  let transferred = 0n

  const parseCall = (json: string): PrintedCall => {
    const {
      chainId: callChainId,
      to,
      data,
      value,
    } = JSON.parse(json) as { readonly chainId: string; readonly to: Hex; readonly data: Hex; readonly value: string }
    const call = { ...toChainFields(chainId), to, data, value: BigInt(value) }

    if (data === '0x' && BigInt(callChainId) === chainId && ownOperators.has(to.toLowerCase())) {
      transferred += BigInt(value)
      if (BigInt(value) < 0n || transferred > MAX_PASTED_GAS) throw new TypeError('transfers more than gas needs')
      const description = `The operator ${to} gets ${formatEth(call.value)} for gas.`
      return { call, title: 'Send ETH for the operator’s gas', description }
    }

    const parsed = getInterface('producers').parseTransaction({ data })
    const isOurs = BigInt(callChainId) === chainId && to.toLowerCase() === addresses.producers.toLowerCase()
    if (parsed === null || !isOurs || call.value < 0n) throw new TypeError('not a known call of this network')
    if (parsed.name === 'register') ownOperators.add(parsed.args.operator.toLowerCase())
    return { call, ...describeCall(parsed.name, parsed.args, call.value) }
  }

  try {
    return skipSummary(text)
      .split(/(?<=})\s*(?={)/)
      .map(parseCall)
  } catch {
    return undefined
  }
}
