import { type JsonRpcProvider, toQuantity, ZeroAddress } from 'ethers'
import { isRevert } from '#rpc/revert.ts'

type Simulated = {
  readonly from: string
  readonly to?: string | undefined
  readonly data: string
  /** Wei. */
  readonly value: bigint
}

/**
 * Simulates a transaction that an external wallet will send. A payment is simulated with lent ETH if the client can,
 * because that wallet may have none yet.
 * @returns The client's answer, in hex.
 * @throws The error of ethers if the transaction would revert, or if the client cannot simulate it.
 */
export async function simulate(
  provider: JsonRpcProvider,
  method: 'eth_call' | 'eth_estimateGas',
  { from, to, data, value }: Simulated,
): Promise<string> {
  const call = { from, to, data, value: toQuantity(value) }

  if (value > 0n) {
    try {
      // Any wallet can pay a bond, and some clients cannot simulate a call from a contract such as a Safe.
      const lent = { [ZeroAddress]: { balance: call.value } }
      return await provider.send(method, [{ ...call, from: ZeroAddress }, 'latest', lent])
    } catch (error) {
      // Not every client has state overrides. Without one, the simulation still works if `from` has enough ETH.
      // ethers takes Hardhat's refusal of an estimate's override for a revert.
      if (method === 'eth_call' && isRevert(error)) throw error
    }
  }

  return provider.send(method, [call, 'latest'])
}
