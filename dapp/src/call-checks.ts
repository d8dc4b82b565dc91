// What the page checks about a call before it asks the wallet to sign it.
import { dataSlice, MaxUint256 } from 'ethers'
import { getInterface, splitWords } from '#client/abi/contracts.ts'
import type { Call } from '#client/calls/actions.ts'
import { getLatestView, type Network } from '#client/network.ts'

const TOKENS = ['stakingPool', 'cdt'] as const
/** The contracts whose methods take an amount. The largest number means "everything" or "no limit" there. */
const AMOUNT_TAKERS = [...TOKENS, 'wrappedBondEther', 'withdrawalQueue', 'cdtStaking'] as const

const isCallOf = ({ to }: Call, address: string): boolean => to.toLowerCase() === address.toLowerCase()

/** @throws Error if a call's amount is open, so that it could move more than the screen has shown. */
export function assertExactAmount({ addresses }: Pick<Network, 'addresses'>, call: Call): void {
  const takesAmount = AMOUNT_TAKERS.some((name) => isCallOf(call, addresses[name]))
  if (takesAmount && splitWords(dataSlice(call.data, 4)).includes(MaxUint256))
    throw new Error('This page does not sign an unlimited amount.')
}

/** Returns the calls without the first one if that is an approval which the account's allowance already covers. */
export async function dropGrantedApproval(
  network: Network,
  account: string,
  calls: readonly Call[],
): Promise<readonly Call[]> {
  const [first, ...rest] = calls
  const token = first && TOKENS.find((name) => isCallOf(first, network.addresses[name]))
  const parsed = first && token && getInterface(token).parseTransaction({ data: first.data })
  if (token === undefined || parsed?.name !== 'approve') return calls

  const [spender, amount] = parsed.args
  const { read } = await getLatestView(network)
  const allowance = await (token === 'cdt'
    ? read('cdt', 'allowance', account, spender)
    : read('stakingPool', 'allowance', account, spender))
  return allowance >= amount ? rest : calls
}
