import { isPoolOpen, type Pool } from '#client/pool-lifecycle.ts'
import { describeTerm, formatAmount } from '../format.ts'
import { store } from '../state.ts'
import { ClusterDiagram } from './cluster-diagram.tsx'
import { Fact } from './fact.tsx'
import { Members, ValidatorLink } from './links.tsx'

function describeDeposit({ stage, sent }: Pool): string {
  if (stage === 'expired') return 'received no ETH'
  return `${stage === 'requested' ? 'will receive' : 'received'} ${formatAmount(sent)} ETH`
}

/** Shows a pool's cluster, its deposit and its validator. */
export function PoolFacts({ pool }: { readonly pool: Pool }) {
  const hasCluster = pool.members.length > 0
  return (
    <div class="about stack">
      {hasCluster && <ClusterDiagram members={pool.members} />}
      <dl class="facts" aria-live="polite">
        <Fact name="This pool">{describeDeposit(pool)}</Fact>
        {pool.validator !== undefined && (
          <Fact name="Validator">
            <ValidatorLink index={pool.validator} />
          </Fact>
        )}
        {hasCluster && isPoolOpen(pool) && (
          <Fact name="Term">{describeTerm(pool, store.overview.value?.time ?? 0)}</Fact>
        )}
        {pool.clusterStage === 'drawing' && <Fact name="Next cluster">is being drawn</Fact>}
        {pool.next.length > 0 && (
          <Fact name={hasCluster ? 'Next cluster' : 'First cluster'}>
            <Members ids={pool.next} />
          </Fact>
        )}
        {pool.isSlashed && <Fact name="Slashed">yes</Fact>}
      </dl>
    </div>
  )
}
