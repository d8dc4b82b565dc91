import { Hero } from '../components/hero.tsx'
import { AddressLink, DocumentLink } from '../components/links.tsx'
import { TableHead } from '../components/table-head.tsx'
import { VerifyDeployment } from '../components/verify-deployment.tsx'
import { toSolidityName } from '../format.ts'
import { readsPublicNode, store } from '../state.ts'

/** Lists the deployment's contracts, each with its address and its source. */
export function ContractsScreen() {
  const network = store.network.value
  if (network === undefined) return <Hero title="Contracts">Reading the chain …</Hero>
  return (
    <>
      <Hero title="Contracts">
        They have no owner and no proxy. bETH is StakingPool, and wBondETH is WrappedBondEther.
      </Hero>
      <div class="columns">
        <section class="card">
          {readsPublicNode.value && (
            <p class="note">
              These addresses come from a public node, which could be wrong. Connect your wallet before you copy one.
            </p>
          )}
          <table class="contracts">
            <TableHead names={['Source code', 'Address']} />
            <tbody>
              {Object.entries(network.addresses).map(([field, address]) => (
                <tr key={field}>
                  <td>
                    <DocumentLink name="source" anchor={toSolidityName(field)}>
                      {toSolidityName(field)}
                    </DocumentLink>
                  </td>
                  <td>
                    <AddressLink address={address} />
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        </section>
        <VerifyDeployment />
      </div>
    </>
  )
}
