import { getCreateAddress } from 'ethers'
import { type Addresses, CONTRACTS } from '../abi/contracts.ts'

/**
 * The account that has created a deployment, and its nonce when it created the registry. A node cannot lie about
 * either, because the registry's address is their hash (Yellow Paper, section 7).
 */
export type Origin = { readonly creator: string; readonly nonce: number }

/** Addresses that are known without asking a node, by the name of their contract, in any case. */
export type PinnedAddresses = Readonly<Partial<Record<keyof Addresses, string>>>

/** Returns the addresses of a deployment's contracts. The creator sends them with consecutive nonces. */
export const deriveAddresses = ({ creator, nonce }: Origin): Addresses =>
  Object.fromEntries(
    CONTRACTS.map((name, index) => [name, getCreateAddress({ from: creator, nonce: nonce + index })]),
  ) as Addresses

/** Returns the address of the registry that `origin` has created, with its checksum. */
export const deriveRegistry = ({ creator, nonce }: Origin): string => getCreateAddress({ from: creator, nonce })

/** Returns whether `origin` has created this registry. */
export const isOriginOf = (origin: Origin, registry: string): boolean =>
  deriveRegistry(origin).toLowerCase() === registry.toLowerCase()

/** Returns the names of the pinned contracts for which a node has reported another address, or none. */
export const listFalseAddresses = (reported: PinnedAddresses, pinned: PinnedAddresses): readonly string[] =>
  (Object.keys(pinned) as (keyof Addresses)[]).filter(
    (name) => reported[name]?.toLowerCase() !== String(pinned[name]).toLowerCase(),
  )
