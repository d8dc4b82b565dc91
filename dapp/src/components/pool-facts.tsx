import { isClosed, type Pool } from '#client/rules/network-state.ts'
import { WEI_PER_GWEI } from '#common/amounts.ts'
import { formatAmount } from '../format.ts'
import { describeTerm } from '../terms.ts'
import { ClusterDiagram } from './cluster-diagram.tsx'
import { Fact } from './fact.tsx'
import { Members, ValidatorLink } from './links.tsx'

function describeDeposit({ stage, amount }: Pool): string {
  if (stage === 'expired') return 'received no ETH'
  return `${stage === 'requested' ? 'will receive' : 'received'} ${formatAmount(amount * WEI_PER_GWEI)} ETH`
}

/** Shows a pool's cluster, its deposit and its validator. */
export function PoolFacts({ pool }: { readonly pool: Pool }) {
  const hasCluster = pool.members.length > 0
  return (
    <div class="about stack">
      {hasCluster && <ClusterDiagram members={pool.members} />}
      <dl class="facts" aria-live="polite">
        <Fact name="This pool">{describeDeposit(pool)}</Fact>
        {pool.validatorIndex !== undefined && (
          <Fact name="Validator">
            <ValidatorLink index={pool.validatorIndex} />
          </Fact>
        )}
        {pool.publicKey !== undefined && (
          <Fact name="Public key">
            <code class="address">{pool.publicKey}</code>
          </Fact>
        )}
        {hasCluster && !isClosed(pool) && <Fact name="Term">{describeTerm(pool)}</Fact>}
        {pool.clusterStage === 'drawing' && <Fact name="Next cluster">is being drawn</Fact>}
        {pool.ceremony !== undefined && (
          <Fact name={hasCluster ? 'Next cluster' : 'First cluster'}>
            <Members ids={pool.ceremony.members} />
          </Fact>
        )}
      </dl>
    </div>
  )
}
