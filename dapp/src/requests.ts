import { getWithdrawalRequests, type WithdrawalRequest } from '#client/reads/queries.ts'
import { useChainRead } from './chain-read.ts'
import { store } from './state.ts'

/** The page shows, and claims at once, at most this many of an account's requests. */
export const MAX_REQUESTS = 100

/** Returns the connected account's largest withdrawal requests. Undefined until they are read. */
export const useWithdrawalRequests = (): readonly WithdrawalRequest[] | undefined =>
  useChainRead(async (_, view, overview) => {
    const owner = store.account.value?.address
    return owner === undefined ? undefined : getWithdrawalRequests(view, overview, owner, MAX_REQUESTS)
  })

/** Returns the wei that can be claimed now. */
export const sumClaimable = (requests: readonly WithdrawalRequest[]): bigint =>
  requests.reduce((sum, { claimable }) => sum + claimable, 0n)
