import { ROUNDING_TOLERANCE } from '#common/amounts.ts'
import type { ProducerId } from '#common/ids.ts'
import type { Contracts } from '#contracts/ports.ts'

/**
 * A producer's bond: the collateral that it has staked, from which its penalties are paid. Amounts are wei, as decimal
 * strings.
 */
export type Bond = {
  /** What the bond is worth now. It is held as bETH, the staking token, so it earns staking rewards. */
  readonly held: string
  /** The top-up that `Producers.addBond` accepts (see `computeBondShortfall`). 0 after the producer has left. */
  readonly missing: string
  /** The producer's own penalties, less what it has paid in since. */
  readonly penalties: string
}

type Sources = { readonly contracts: Pick<Contracts, 'read' | 'parameters'>; readonly self: ProducerId }
/** Fields of `Producers.producer`. */
type ProducerRecord = { readonly leftAt: bigint; readonly penalties: bigint }

/**
 * Returns the wei that `Producers.addBond` accepts: the shortfall to a full bond, or the producer's own penalties if
 * they are higher. Rewards can fill up a bond, but they do not pay off penalties. A gap that rounding has left counts
 * as none, because so few wei may buy no share.
 */
export function computeBondShortfall(
  { leftAt, penalties }: ProducerRecord,
  { held, full }: { readonly held: bigint; readonly full: bigint },
): bigint {
  if (leftAt !== 0n) return 0n

  const gap = full - held > ROUNDING_TOLERANCE ? full - held : 0n
  return gap > penalties ? gap : penalties
}

/**
 * Reads the bond.
 * @throws ChainError
 */
export async function readBond({ contracts, self }: Sources): Promise<Bond> {
  const producer = await contracts.read({ contract: 'producers', method: 'producer', args: [self] })
  const held = await contracts.read({
    contract: 'stakingPool',
    method: 'getPooledEthByShares',
    args: [producer.shares],
  })
  const missing = computeBondShortfall(producer, { held, full: contracts.parameters.bond })
  return { held: String(held), missing: String(missing), penalties: String(producer.penalties) }
}
