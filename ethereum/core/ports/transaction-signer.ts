import type { Hex } from '../../../client/ids.ts'

/** Signs transactions with the operator key. */
export type TransactionSigner = {
  readonly address: string
  /**
   * Returns the signed form of an unsigned serialized transaction (`unsignedSerialized` of ethers).
   */
  signTransaction(unsigned: Hex): Hex
}
