import { isDust } from '#client/reads/queries.ts'
import { formatAmount } from '../format.ts'
import { sumClaimable, useWithdrawalRequests } from '../requests.ts'
import { store } from '../state.ts'

/** Tells the connected account that it has ETH to claim, and leads to the screen that claims it. */
export function ClaimNotice() {
  const network = store.network.value
  const requests = useWithdrawalRequests() ?? []
  const total = sumClaimable(requests.filter((request) => network !== undefined && !isDust(network, request)))
  if (total === 0n) return null
  return (
    <p class="card ready claim-notice" role="status">
      <span>
        <strong class="number">{formatAmount(total)} ETH</strong> can be claimed.
      </span>
      <a href="#withdraw">Go to claim</a>
    </p>
  )
}
