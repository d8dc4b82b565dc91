import type { Address, Hex } from '#common/ids.ts'

/** The highest priority fee that the signer signs, in wei per gas: 200 gwei. */
export const MAX_PRIORITY_FEE = 200n * 10n ** 9n
/** The highest value that the signer signs for a contract call, in wei: 1 ETH. */
export const MAX_CALL_VALUE = 10n ** 18n

/** The fields of an EIP-1559 transaction without an access list. `to` is in lower case. */
export type UnsignedTransaction = {
  readonly chainId: bigint
  readonly nonce: number
  readonly to: Address
  readonly data: Hex
  readonly value: bigint
  readonly gasLimit: bigint
  readonly maxFeePerGas: bigint
  readonly maxPriorityFeePerGas: bigint
}

/** Signs transactions with the operator key. */
export type TransactionSigner = {
  readonly address: string
  /**
   * Returns the signed transaction.
   * @throws TransactionError if it is not one that an operator has reason to send.
   */
  signTransaction(transaction: UnsignedTransaction): Promise<Hex>
}
