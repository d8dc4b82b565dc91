import type { Pool } from '#client/rules/network-state.ts'
import type { Address, Hex, PoolId, ProducerId, Root, Slot } from '#common/ids.ts'
import type { Contracts } from '#contracts/ports.ts'
import type { DEPLOYMENT_WORDS } from './abi.generated.ts'

/** The constants of a deployment that the signer needs. */
export type SignerDeployment = {
  readonly chainId: bigint
  /** The contracts, by their names in contracts/types/Parameters.sol. */
  readonly addresses: Readonly<Record<ContractName, Address>>
  /** Seconds since 1970. */
  readonly genesisTime: number
  /** At genesis. Later slots may be shorter. */
  readonly secondsPerSlot: number
  readonly slotsPerEpoch: number
  readonly genesisForkVersion: Hex
  readonly genesisValidatorsRoot: Root
  /** In epochs. Each attempt at a key generation or rotation lasts twice as long. */
  readonly attemptLength: number
}

export type ContractName = keyof typeof DEPLOYMENT_WORDS.addresses

/** An execution block. `timestamp` is in seconds since 1970. */
export type SignerBlock = {
  readonly number: number
  readonly hash: Root
  readonly timestamp: number
  readonly slot: Slot
}

/**
 * The signer's access to its own execution clients, which the operator cannot influence.
 * @throws ChainError from any function.
 */
export type SignerChain = {
  getDeployment(): Promise<SignerDeployment>
  /**
   * Returns the head, and the finalized block if the client reports one.
   * @throws ChainError MALFORMED if the finalized block is from the future.
   */
  getBlocks(): Promise<{ readonly head: SignerBlock; readonly finalized: SignerBlock | undefined }>
  /** Returns those of the pools that exist at a block. Undefined if the client has pruned that block's state. */
  getPools(ids: readonly PoolId[], block: SignerBlock): Promise<readonly Pool[] | undefined>
  /** Returns the addresses of these producers' operator keys. They never change. */
  getOperators(ids: readonly ProducerId[]): Promise<readonly Address[]>
  /** Returns the next nonce of an account at the head. */
  getNonce(account: Address): Promise<number>
  /** Performs the two view calls of `checkDraw` at the head, and refuses all others. */
  read: Contracts['read']
}
