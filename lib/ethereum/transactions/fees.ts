import { max, min } from '#common/amounts.ts'
import { ChainError } from '#rpc/errors.ts'
import { parseQuantity } from '#rpc/quantity.ts'
import type { BlockRef } from '../execution/blocks.ts'
import type { Rpc } from '../execution/rpc.ts'
import { MAX_PRIORITY_FEE } from '../ports/transaction-signer.ts'

// The fee policy of everything that signs a transaction (docs/decisions/0040-gas-ceiling.md). The client's suggestion
// has a floor, and no version of a transaction is signed above a ceiling that its payer has set or approved.

/** Fees of EIP-1559, in wei per gas. */
export type Fees = { readonly maxFeePerGas: bigint; readonly maxPriorityFeePerGas: bigint }

const GWEI = 10n ** 9n
const DEFAULT_PRIORITY_FEE = GWEI
/** A client suggests 0 after empty blocks, but block builders skip a transaction that pays them nothing. */
const MIN_PRIORITY_FEE = GWEI / 100n
/**
 * Caps the priority fee that a client suggests, so that replacements still have room to raise it up to
 * `MAX_PRIORITY_FEE`. Replacements stop there, because a client that hides new blocks could otherwise make the fee rise
 * without end.
 */
const MAX_SUGGESTED_PRIORITY_FEE = MAX_PRIORITY_FEE / 4n
// Clients accept a replacement only if its fees are at least 10 % higher.
const MIN_BUMP_PERCENT = 110n
const BUMP_PERCENT = 125n

/**
 * Returns fees for the next block, given the current base fee and the client's suggestion in wei per gas. Twice the
 * base fee is enough for six full blocks in a row.
 */
export function computeFees(baseFeePerGas: bigint, suggestedPriorityFee = DEFAULT_PRIORITY_FEE): Fees {
  const priorityFee = min(max(suggestedPriorityFee, MIN_PRIORITY_FEE), MAX_SUGGESTED_PRIORITY_FEE)
  return { maxFeePerGas: baseFeePerGas * 2n + priorityFee, maxPriorityFeePerGas: priorityFee }
}

/**
 * Asks the client for a priority fee, and returns fees for the block after `head`.
 * @throws ChainError
 */
export async function suggestFees(rpc: Rpc, head: BlockRef, signal?: AbortSignal): Promise<Fees> {
  return computeFees(head.baseFeePerGas, await suggestPriorityFee(rpc, signal))
}

/**
 * Returns the fees to aim for once blocks have passed a transaction over: the priority fee is at least 1 gwei. Every
 * replacement has to raise `maxFeePerGas` too, so small steps would reach the ceiling before they reach a useful tip.
 */
export function toOverdueFees({ maxFeePerGas, maxPriorityFeePerGas }: Fees): Fees {
  const surcharge = max(DEFAULT_PRIORITY_FEE - maxPriorityFeePerGas, 0n)
  return { maxFeePerGas: maxFeePerGas + surcharge, maxPriorityFeePerGas: maxPriorityFeePerGas + surcharge }
}

/** Returns fees for a transaction that must get into the very next block: twice the priority fee, plus 1 gwei. */
export function toNextBlockFees({ maxFeePerGas, maxPriorityFeePerGas }: Fees): Fees {
  const surcharge = maxPriorityFeePerGas + DEFAULT_PRIORITY_FEE
  return { maxFeePerGas: maxFeePerGas + surcharge, maxPriorityFeePerGas: maxPriorityFeePerGas + surcharge }
}

/**
 * Returns higher fees that clients accept for a replacement. Undefined if the priority fee would exceed
 * `MAX_PRIORITY_FEE`. The result exceeds `ceiling` (wei per gas) only if clients would accept nothing up to it.
 */
export function bumpFees(before: Fees, suggested: Fees, ceiling: bigint): Fees | undefined {
  const bumped = (fee: bigint): bigint => (fee * BUMP_PERCENT) / 100n + 1n
  const maxPriorityFeePerGas = max(bumped(before.maxPriorityFeePerGas), suggested.maxPriorityFeePerGas)
  if (maxPriorityFeePerGas > MAX_PRIORITY_FEE) return undefined

  const wanted = max(bumped(before.maxFeePerGas), suggested.maxFeePerGas)
  const maxFeePerGas = isReplaceable(before, ceiling) ? min(wanted, ceiling) : wanted
  return { maxFeePerGas, maxPriorityFeePerGas: min(maxPriorityFeePerGas, maxFeePerGas) }
}

function isReplaceable({ maxFeePerGas }: Fees, ceiling: bigint): boolean {
  return (maxFeePerGas * MIN_BUMP_PERCENT) / 100n < ceiling
}

/**
 * Returns what a replacement should offer. It tips more only if the base fee does not explain why `before` is pending,
 * or if it is the last version that the ceiling allows.
 */
export function getReplacementTarget(
  before: Fees,
  { baseFee, fees }: { readonly baseFee: bigint; readonly fees: Fees },
  ceiling: bigint,
): Fees {
  return capFirstFees(before.maxFeePerGas >= baseFee ? toOverdueFees(fees) : fees, ceiling)
}

/** Caps fees at a ceiling in wei per gas. The priority fee may take at most a quarter of it. */
function capFees({ maxFeePerGas, maxPriorityFeePerGas }: Fees, ceiling: bigint): Fees {
  return {
    maxFeePerGas: min(maxFeePerGas, ceiling),
    maxPriorityFeePerGas: min(maxPriorityFeePerGas, ceiling / 4n),
  }
}

/**
 * Caps the fees of a transaction's first version. If the ceiling leaves no room to replace it, it does not try a
 * low priority fee, with which it could be stuck for good.
 */
export function capFirstFees(fees: Fees, ceiling: bigint): Fees {
  return capFees(isReplaceable(fees, ceiling) ? fees : { ...toOverdueFees(fees), maxFeePerGas: ceiling }, ceiling)
}

/**
 * Returns the lowest `maxFeePerGas` that is sure to be enough for the next block. The base fee rises by at most an
 * eighth per block (EIP-1559).
 */
export const getMinFeePerGas = (head: Pick<BlockRef, 'baseFeePerGas'>, { maxPriorityFeePerGas }: Fees): bigint =>
  (head.baseFeePerGas * 9n) / 8n + maxPriorityFeePerGas

/**
 * Returns the next fees to try against a transaction whose fees are unknown. Undefined if they
 * would be no higher than before.
 */
export function getOutbiddingFees(before: Fees, ceiling: bigint): Fees | undefined {
  const priorityFee = min(2n * before.maxPriorityFeePerGas + DEFAULT_PRIORITY_FEE, MAX_PRIORITY_FEE)
  const fees = capFees({ maxFeePerGas: ceiling, maxPriorityFeePerGas: priorityFee }, ceiling)
  return fees.maxFeePerGas > before.maxFeePerGas || fees.maxPriorityFeePerGas > before.maxPriorityFeePerGas
    ? fees
    : undefined
}

/** Returns whether a client refuses a transaction because another one of its nonce pays more. */
export const isOutbid = (message: string): boolean =>
  /replace.*(underpriced|not allowed|too low)|ReplacementNotAllowed|could not replace|replacement fee/i.test(message)

async function suggestPriorityFee(rpc: Rpc, signal?: AbortSignal): Promise<bigint> {
  try {
    return parseQuantity('eth_maxPriorityFeePerGas', await rpc.request('eth_maxPriorityFeePerGas', [], signal))
  } catch (error) {
    // Some clients do not have this method.
    if (error instanceof ChainError && error.code === 'REFUSED') return DEFAULT_PRIORITY_FEE
    throw error
  }
}
