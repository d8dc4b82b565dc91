import { getAddress, isAddress } from 'ethers'
import { ClientError } from '../errors.ts'

/** The addresses up to this one are reserved for precompiles (EIP-1352). They include the burn address 0x…dEaD. */
const LAST_RESERVED_ADDRESS = 0xffffn

/** The addresses that a user may paste by mistake, as far as the caller knows them. */
export type KnownAddresses = {
  /** The deployment's contracts, by name. */
  readonly addresses: Readonly<Record<string, string>>
  readonly depositContract?: string
  /** The operator keys of the data directory. Whoever breaks into the machine gets what they hold. */
  readonly operators?: readonly string[]
}

function identify(address: string, { addresses, depositContract, operators = [] }: KnownAddresses): string | undefined {
  if (BigInt(address) === 0n) return 'the zero address'
  if (BigInt(address) <= LAST_RESERVED_ADDRESS) return 'a precompile or burn address'

  const isSame = (other: string | undefined): boolean => other?.toLowerCase() === address.toLowerCase()
  if (isSame(depositContract)) return 'Ethereum’s deposit contract'
  if (operators.some(isSame)) return 'one of your operator keys'

  const contract = Object.keys(addresses).find((name) => isSame(addresses[name]))
  return contract && `the deployment’s ${contract} contract`
}

/**
 * Checks an address that will get money or own a bond. Any other contract or empty account passes: it may be a Safe or
 * a new wallet.
 * @param label What the message calls the address, such as `--to`.
 * @throws ClientError BAD_RECIPIENT if the address is reserved, or is one of `known`.
 */
export function assertSafeRecipient(label: string, address: string, known: KnownAddresses): void {
  // Encoding the call reports a malformed address, but accepts one without its 0x.
  const identity = isAddress(address) ? identify(getAddress(address), known) : undefined
  if (identity !== undefined) throw new ClientError('BAD_RECIPIENT', { label, address, identity })
}
