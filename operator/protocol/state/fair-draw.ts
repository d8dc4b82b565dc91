import { OpenPoolsError } from '#common/errors.ts'
import type { Contracts } from '#contracts/ports.ts'
import { ChainError } from '#rpc/errors.ts'
import { readTurnout } from '#upkeep/state/turnout.ts'

/**
 * A member of the current cluster refuses to deal its share to the next cluster.
 * - UNFAIR: fewer than half of the producers were eligible for the draw, so a few may have got all seats
 */
class DrawError extends OpenPoolsError<'UNFAIR'> {}

/**
 * Checks the random draw of a pool's next cluster, before a member of the current cluster reshares the key to it.
 *
 * Only producers that have recently checked in, which shows that their operator is running, can be drawn. After a long
 * outage the few that stayed online would get all seats, and so whole keys (docs/rotation.md).
 * @throws DrawError if fewer than half of the producers were eligible.
 * @throws ChainError if the draw cannot be read.
 */
export async function checkDraw(contracts: Pick<Contracts, 'read'>, drawId: number): Promise<void> {
  const draw = await contracts.read({ contract: 'clusters', method: 'getDraw', args: [drawId] })
  const requestedAt = Number(draw.timestamp)
  // An execution client that has not seen the draw yet returns zeros. At time 0 there were no producers, so the check
  // below would pass with 0 eligible of 0 expected.
  if (requestedAt === 0)
    throw new ChainError('MALFORMED', `clusters.getDraw: expected the time of draw ${drawId}, got 0`)

  const { expected, eligible } = await readTurnout(contracts, requestedAt)
  if (2 * eligible >= expected) return
  throw new DrawError(
    'UNFAIR',
    `unfair draw: only ${eligible} of ${expected} producers were checked in for it, so this member does not deal its share. ` +
      'Keep the operator running: the pool exits after its deadline, and its ETH comes back',
  )
}
