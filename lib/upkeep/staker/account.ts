import type { TransactionReceipt } from 'ethers'
import type { Call } from '#client/calls/actions.ts'
import { explainRevert } from '#client/messages/reverts.ts'
import type { Network } from '#client/network.ts'
import { OpenPoolsError } from '#common/errors.ts'
import { assertBalance } from '#ethereum/transactions/transact.ts'

/**
 * Says why a staker’s command failed.
 * - REFUSED: a contract refused the transaction
 * - NO_NETWORK: no network at the address of --registry, or none is published for the chain
 * - INSUFFICIENT_BALANCE: the account holds less than the command needs
 * - NOTHING_TO_CLAIM: no request is paid yet, or nothing is left to redeem
 * - WOUND_DOWN: the network has ended, so only the whole stake can be taken out: run "openpools rescue all"
 * - NO_ACCOUNT: the command needs an address or a key file
 * - NO_PRICE_HISTORY: nothing was staked, because the node did not return the price history that the warnings need
 * - LOCK_TOO_SMALL: the amount is below the minimum for locking CDT
 * - NETWORK_ENDED: the beacon node says that Izar has begun, so only a wind-down returns the ETH
 * - NOT_WOUND_DOWN: the command is only for a network that has ended
 * - WIND_DOWN_TOO_EARLY: the contracts allow no wind-down yet
 * - NO_POOL_TO_EXIT: no live pool is left, or none from --first-pool on
 * - REQUEST_FEE_TOO_HIGH: Ethereum’s fee for an exit request is above --max-request-fee
 */
export class StakerError extends OpenPoolsError<
  | 'REFUSED'
  | 'NO_NETWORK'
  | 'INSUFFICIENT_BALANCE'
  | 'NOTHING_TO_CLAIM'
  | 'WOUND_DOWN'
  | 'NO_ACCOUNT'
  | 'NO_PRICE_HISTORY'
  | 'LOCK_TOO_SMALL'
  | 'NETWORK_ENDED'
  | 'NOT_WOUND_DOWN'
  | 'WIND_DOWN_TOO_EARLY'
  | 'NO_POOL_TO_EXIT'
  | 'REQUEST_FEE_TOO_HIGH'
> {}

/** A staker's account in a network. */
export type Account = {
  readonly network: Network
  readonly address: string
  /**
   * Simulates a call, sends it, and waits for its inclusion.
   * @throws The error of ethers if the call reverts.
   */
  readonly send: (call: Call) => Promise<TransactionReceipt>
}

/** Receives the progress of a rescue or a balance proof. */
export type Progress = {
  /**
   * Called for each included transaction, with its name (such as `accounting.takeSnapshot`) and, if it moved funds, a
   * description.
   */
  readonly onSent: (name: string, receipt: TransactionReceipt, sentence?: string) => void
  readonly onWaiting: (reason: string) => void
}

/** Rethrows an error: as `StakerError` REFUSED if it is a contract's custom error, otherwise unchanged. */
export function rethrowRevert(cause: unknown): never {
  const refusal = explainRevert(cause)
  throw refusal === undefined ? cause : new StakerError('REFUSED', refusal, {}, { cause })
}

/** Unwinds a dry run at its first call. It is no failure. */
export const END_OF_DRY_RUN = new Error('a dry run ends at its first call')

/** Returns the first call that `run` would send. Sends nothing. Undefined if there is none. */
export async function dryRun(account: Account, run: (account: Account) => Promise<unknown>): Promise<Call | undefined> {
  let first: Call | undefined

  const send = async (call: Call): Promise<never> => {
    if (first === undefined) {
      const { provider } = account.network
      // A client would refuse the simulation in its own words, which a rescue takes for a node's failure.
      if (call.value > 0n) await assertBalance({ provider, address: account.address, value: call.value })
      await provider.call({ ...call, from: account.address })
    }

    first ??= call
    throw END_OF_DRY_RUN
  }

  await run({ ...account, send }).catch((error: unknown) => {
    if (first === undefined) throw error
  })
  return first
}
