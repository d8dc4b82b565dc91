import type { MethodArgs } from '#client/abi/typed-calls.ts'
import type { PoolId } from '#common/ids.ts'

type EndTermArgs = MethodArgs<'ceremonies', 'endTerm'>

/**
 * What `Ceremonies.endTerm` needs to pay the outgoing cluster: the signed participation (the fraction of duties that
 * each member signed in time), and a proof of the pool's balance.
 */
export type EndTermEvidence = readonly [participation: EndTermArgs[2], balance: EndTermArgs[3]]

/**
 * A rotation ends with a call of `Ceremonies.endTerm`, which hands the pool to the next cluster and settles the pay for
 * the term that ends. This port supplies the arguments about pay.
 */
export type TermEvidence = {
  /**
   * Returns the last two arguments of `Ceremonies.endTerm`. Undefined while this node lacks the
   * participation that t members have signed.
   * @throws ProofsError or BeaconError if it has no recent proof of the balance.
   */
  getEndTermArgs(poolId: PoolId, signal?: AbortSignal): Promise<EndTermEvidence | undefined>
}
