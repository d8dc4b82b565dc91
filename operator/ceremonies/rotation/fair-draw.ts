import { OpenPoolsError } from '../../../client/errors.ts'
import { ChainError } from '../../../client/rpc/errors.ts'
import { isEligible, type Producer } from '../../../upkeep/core/network.ts'
import { secondsOf } from '../../../upkeep/core/periods.ts'
import type { CeremonyPorts } from '../types.ts'

/**
 * Says why a present member keeps its share from the next cluster.
 * - UNFAIR: fewer than half of the producers could be drawn, so a few may have got all seats
 */
export class DrawError extends OpenPoolsError<'UNFAIR'> {}

/** The producers that a draw should have chosen from, and how many of them it could take. */
export type Turnout = { readonly expected: number; readonly eligible: number }

/**
 * Returns the turnout of a draw, from any state after its request. Times are in seconds. A producer
 * that has left since counts as it did then. One that has checked in after a gap since counts as
 * not eligible, because the chain does not keep when its gap began.
 */
export function turnoutOf(producers: Iterable<Producer>, draw: { readonly requestedAt: number; readonly joinAge: number }): Turnout {
  const { requestedAt, joinAge } = draw
  const expected = [...producers].filter(
    ({ registered, left }) => registered + joinAge <= requestedAt && (left === undefined || left.at >= requestedAt),
  )
  return { expected: expected.length, eligible: expected.filter((producer) => isEligible(producer, requestedAt)).length }
}

/**
 * Throws `DrawError` if a final draw could take fewer than half of the producers. After a long
 * outage, the few that stayed checked in would otherwise get whole keys (docs/rotation.md). Throws
 * `ChainError` if the draw cannot be read.
 */
export async function checkDraw(ports: Pick<CeremonyPorts, 'chain' | 'contracts'>, round: number): Promise<void> {
  const { finalized } = ports.chain.view()
  const draw = (await ports.contracts.read({ contract: 'clusters', method: 'drawOf', args: [round] })) as { readonly timestamp: bigint }
  const requestedAt = Number(draw.timestamp)
  // A client that is behind answers with zeros, and at that time no producer was missing.
  if (requestedAt === 0) throw new ChainError('MALFORMED', `clusters.drawOf: expected the time of draw ${round}, got 0`)
  const { expected, eligible } = turnoutOf(finalized.producers.values(), { requestedAt, joinAge: secondsOf(ports, 'joinAge') })
  if (2 * eligible >= expected) return
  throw new DrawError(
    'UNFAIR',
    `unfair draw: only ${eligible} of ${expected} producers were checked in for it, so this member does not deal its share. ` +
      'Keep the operator running: the pool exits after its deadline, and its ETH comes back',
  )
}
