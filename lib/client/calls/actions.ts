// Each action builds unsigned transactions, and sends nothing. Amounts are in wei.
import { dataLength, MaxUint256 } from 'ethers'
import type { Hex } from '#common/ids.ts'
import { isRefusal } from '#rpc/revert.ts'
import { encodeCall } from '../abi/contracts.ts'
import type { ContractName, MethodArgs, MethodName } from '../abi/typed-calls.ts'
import type { Network } from '../network.ts'
import type { Overview, Position } from '../reads/queries.ts'
import { cutBatch } from '../rules/batch.ts'
import { assertSafeRecipient } from './recipient.ts'

/** An unsigned transaction. `sendTransaction` of ethers and of viem take it as it is, and so does a Safe. */
export type Call = {
  /** The network's chain. ETH sent to `to` on another chain is lost, so ethers, wagmi and most wallets check this id. */
  readonly chainId: number
  /** The same chain for viem, which ignores `chainId` with a wallet. Leave it out for ethers 5 and web3.js. */
  readonly chain: {
    readonly id: number
    readonly name: string
    readonly nativeCurrency: { readonly name: string; readonly symbol: string; readonly decimals: number }
    readonly rpcUrls: { readonly default: { readonly http: readonly string[] } }
  }
  readonly to: Hex
  readonly data: Hex
  /** Wei. */
  readonly value: bigint
}

/** A call that sends no ETH and approves no token, so a fake contract can take nothing but its gas. */
export type LeavingCall = Call & { readonly value: 0n }

/** Returns the fields that bind a call to its chain. viem reads only the chain's id and name, but its types need all. */
export function toChainFields(chainId: bigint | number): Pick<Call, 'chainId' | 'chain'> {
  const id = Number(chainId)
  const nativeCurrency = { name: 'Ether', symbol: 'ETH', decimals: 18 }
  return { chainId: id, chain: { id, name: `chain ${id}`, nativeCurrency, rpcUrls: { default: { http: [] } } } }
}

/** Builds a call that sends no ETH. An action that approves a token has to return it as a plain `Call`. */
function buildCall<C extends ContractName, M extends MethodName<C>>(
  { addresses, chainId }: Network,
  contract: C,
  method: M,
  args: MethodArgs<C, M>,
): LeavingCall {
  return { ...toChainFields(chainId), to: addresses[contract], data: encodeCall(contract, method, args), value: 0n }
}

/**
 * Builds the transaction that stakes ETH for bETH, whose balance grows with the rewards. Sends nothing.
 * @param amount Wei. `checkDeposit` tells whether the contract would accept it.
 * @example
 * await signer.sendTransaction(deposit(network, parseEther('1')))
 */
export function deposit(network: Network, amount: bigint): Call {
  return { ...buildCall(network, 'stakingPool', 'deposit', []), value: amount }
}

/**
 * Builds the transaction that stakes ETH for wBondETH, whose balance stays the same while its price grows.
 * Sends nothing.
 * @param amount Wei.
 * @param receiver Gets the wBondETH.
 * @throws ClientError BAD_RECIPIENT if `receiver` is one of the network's contracts, the deposit contract or a reserved
 * address.
 * @example
 * await signer.sendTransaction(depositWrapped(network, parseEther('1'), account))
 */
export function depositWrapped(network: Network, amount: bigint, receiver: string): Call {
  assertSafeRecipient('The receiver', receiver, network)
  return { ...buildCall(network, 'wrappedBondEther', 'depositEth', [receiver]), value: amount }
}

/**
 * Builds the transaction that requests a withdrawal of the sender's bETH. Sends nothing. A request earns no rewards
 * and cannot be cancelled. Once it is paid, `claim` gets its ETH.
 * @param amount Wei of bETH, before the exit fee. More than the balance reverts. `'all'` requests the balance at the
 * time of inclusion, and so leaves no dust although bETH grows with every block.
 * @example
 * await signer.sendTransaction(requestWithdrawal(network, parseEther('0.5')))
 */
export function requestWithdrawal(network: Network, amount: bigint | 'all'): LeavingCall {
  return buildCall(network, 'withdrawalQueue', 'requestWithdrawal', [amount === 'all' ? MaxUint256 : amount])
}

/**
 * Builds the transactions that request a withdrawal of `amount` from an account's bETH and wBondETH together.
 * The bETH is used first. If it is not enough, a first transaction unwraps the missing wBondETH.
 */
export function withdraw(
  network: Network,
  overview: Overview,
  position: Position & { readonly address: string },
  amount: bigint | 'all',
): readonly LeavingCall[] {
  const { totalAssets, totalShares } = overview
  const missingShares =
    amount === 'all' ? position.wrapped : (amount * totalShares + totalAssets - 1n) / totalAssets - position.shares
  const sharesToUnwrap = missingShares < position.wrapped ? missingShares : position.wrapped
  const request = requestWithdrawal(network, amount)
  return sharesToUnwrap > 0n ? [unwrap(network, sharesToUnwrap, position.address), request] : [request]
}

/**
 * Builds the transaction that claims the ETH of the sender's withdrawal requests. Sends nothing.
 * @param requestIds Requests whose `claimable` is above 0. Any other makes the transaction revert.
 * @param receiver Gets the ETH.
 * @throws Like `depositWrapped`.
 * @example
 * const requests = await getWithdrawalRequests(view, overview, account)
 * const requestIds = requests.filter(({ claimable }) => claimable > 0n).map(({ id }) => id)
 * await signer.sendTransaction(claim(network, requestIds, account))
 */
export function claim(network: Network, requestIds: readonly bigint[], receiver: string): LeavingCall {
  assertSafeRecipient('The receiver', receiver, network)
  return buildCall(network, 'withdrawalQueue', 'claimWithdrawals', [requestIds, receiver])
}

/**
 * Builds the claims of any number of `owner`'s requests, split so that each fits into one transaction by the
 * provider's gas estimate. Usually there is only one.
 */
export async function claimInBatches(
  network: Network,
  requestIds: readonly bigint[],
  owner: string,
): Promise<readonly LeavingCall[]> {
  const measure = {
    bytes: ({ data }: Call) => dataLength(data),
    gas: (call: Call) =>
      network.provider.estimateGas({ ...call, from: owner }).catch((error: unknown) => {
        if (isRefusal(error)) return undefined
        throw error
      }),
  }
  const calls: LeavingCall[] = []
  const remaining = [...requestIds]

  while (remaining.length > 0) {
    const buildClaim = (size: number) => claim(network, remaining.slice(0, size), owner)
    const batch = await cutBatch({ items: remaining.length, buildCall: buildClaim }, measure)
    if (batch === undefined) break
    calls.push(batch.call)
    remaining.splice(0, batch.size)
  }

  return calls
}

/**
 * Builds the two transactions that wrap bETH into wBondETH: the approval, and then the deposit. Sends nothing.
 * @param amount Wei of bETH.
 * @param receiver Gets the wBondETH.
 * @throws Like `depositWrapped`.
 * @example
 * for (const call of wrap(network, parseEther('1'), account)) {
 *   await (await signer.sendTransaction(call)).wait()
 * }
 */
export function wrap(network: Network, amount: bigint, receiver: string): readonly [Call, Call] {
  assertSafeRecipient('The receiver', receiver, network)
  return [
    buildCall(network, 'stakingPool', 'approve', [network.addresses.wrappedBondEther, amount]),
    buildCall(network, 'wrappedBondEther', 'deposit', [amount, receiver]),
  ]
}

/** The signature of an EIP-2612 permit, with its deadline in seconds since 1970. */
export type Permit = { readonly deadline: bigint; readonly v: number; readonly r: string; readonly s: string }

/** Builds the single transaction that wraps `amount` of bETH, given the sender's permit for the wBondETH contract. */
export function wrapWithPermit(network: Network, amount: bigint, receiver: string, permit: Permit): Call {
  const { deadline, v, r, s } = permit
  return buildCall(network, 'wrappedBondEther', 'depositWithPermit', [amount, receiver, deadline, v, r, s])
}

/**
 * Builds the transaction that unwraps wBondETH into bETH. Sends nothing.
 * @param shares Amount of wBondETH, with 18 decimals.
 * @param owner Holds the wBondETH, and gets the bETH.
 * @example
 * const { wrapped } = await getPosition(network, view, account)
 * await signer.sendTransaction(unwrap(network, wrapped, account))
 */
export function unwrap(network: Network, shares: bigint, owner: string): LeavingCall {
  return buildCall(network, 'wrappedBondEther', 'redeem', [shares, owner, owner])
}

/** Builds the approval and the call that lock `amount` of CDT, which then earns a part of the fee. */
export function lockCdt(network: Network, amount: bigint): readonly [Call, Call] {
  return [
    buildCall(network, 'cdt', 'approve', [network.addresses.cdtStaking, amount]),
    buildCall(network, 'cdtStaking', 'lock', [amount]),
  ]
}

/** Builds the call that pays out, in bETH, what a position of locked CDT has earned. */
export function claimCdt(network: Network, positionId: bigint): LeavingCall {
  return buildCall(network, 'cdtStaking', 'claim', [positionId])
}

/** Builds the call that pays out what a position has earned, and returns `amount` of its CDT. */
export function unlockCdt(network: Network, positionId: bigint, amount: bigint): LeavingCall {
  return buildCall(network, 'cdtStaking', 'unlock', [positionId, amount])
}

/** Builds the call that ends the network permanently, for all holders. It reverts before `WindDown.declarableFrom`. */
export function declareWindDown(network: Network): LeavingCall {
  return buildCall(network, 'windDown', 'declare', [])
}

/**
 * Builds the call that asks the validators of these pools to exit (EIP-7002). It works only after a wind-down.
 * @param maxFee Wei for each request. The call reverts if Ethereum charges more, and refunds what it does not need.
 */
export function exitPools(network: Network, poolIds: readonly number[], maxFee: bigint): Call {
  return { ...buildCall(network, 'poolWithdrawals', 'exitAll', [poolIds]), value: maxFee * BigInt(poolIds.length) }
}

/** Builds the call that turns an unpaid withdrawal request back into bETH. It works only after a wind-down. */
export function reclaimShares(network: Network, requestId: bigint): LeavingCall {
  return buildCall(network, 'withdrawalQueue', 'reclaimShares', [requestId])
}

/** Builds the call that pays the sender its part of all remaining ETH. It works only after a wind-down. */
export function redeem(network: Network): LeavingCall {
  return buildCall(network, 'windDown', 'redeem', [])
}

/**
 * Builds the call that tops up a producer's bond with `amount`. The contract accepts up to 1 % more than is missing,
 * because the share price rises until the transaction is included.
 */
export function addBond(network: Network, producerId: number, amount: bigint): Call {
  return { ...buildCall(network, 'producers', 'addBond', [producerId]), value: amount }
}

/** Builds the call by which a producer leaves for good. It gets no new seats, and serves its current terms to their end. */
export function leaveNetwork(network: Network, producerId: number): LeavingCall {
  return buildCall(network, 'producers', 'leaveNetwork', [producerId])
}

/** Builds the call that returns the bond of a producer that has left to its owner, as bETH. */
export function withdrawBond(network: Network, producerId: number): LeavingCall {
  return buildCall(network, 'producers', 'withdrawBond', [producerId])
}

/** Builds the call that sends a producer's pay to its owner, in bETH and CDT. */
export function claimPay(network: Network, producerId: number): LeavingCall {
  return buildCall(network, 'payroll', 'claimPay', [producerId])
}
