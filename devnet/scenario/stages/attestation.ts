import type { PoolInfo, Stage, WithPools } from '../context.ts'
import { hasSignedAttestation } from '../operators.ts'
import { until } from '../wait.ts'

/**
 * Describes the first attestation of a pool from `fromSlot` on that a block includes, or returns undefined if there is
 * none yet. A threshold signature does not show its signers, so their names come from the operators' logs.
 */
export function describeAttestation(context: WithPools, pool: PoolInfo, fromSlot: number): string | undefined {
  const slot = context.duties.findAttestation(pool.validatorIndex, fromSlot)
  if (slot === undefined) return undefined

  const signers = context.operators.filter((operator) => hasSignedAttestation(operator, pool.poolId, slot))
  if (signers.length === 0) return undefined
  return `slot ${slot}, signed by operators ${signers.map(({ producerId }) => producerId).join(', ')}`
}

/** The stage of the devnet scenario that waits until a block includes a cluster's first attestation. */
export const attestationStage: Stage<WithPools, object> = {
  name: 'the cluster attests by QBFT',
  timeoutSeconds: 90,
  async run(context, signal) {
    const [pool] = context.pools
    if (pool === undefined) throw new Error('expected an active pool')
    context.screen.status('a validator attests once in each epoch: waiting for a block that includes it')
    return { added: {}, summary: await until(async () => describeAttestation(context, pool, 0), signal) }
  },
}
