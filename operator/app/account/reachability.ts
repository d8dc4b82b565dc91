import { isPublicChain } from '#common/public-chains.ts'
import { classifyIp } from '#operator/adapters/p2p/reachability.ts'
import { AppError } from '../errors.ts'

/** Names that the public DNS cannot resolve (RFC 6761, 6762, 8375). */
const LOCAL_NAME = /^[^.]+$|\.(localhost|local|internal|lan|home\.arpa|test|example|invalid)$/i

/** Returns from where a TCP multiaddress can be dialed: from nowhere, from its own LAN only, or from the internet. */
export function classifyReachability(address: string): 'unreachable' | 'local' | 'public' {
  const [, kind = '', host = ''] = address.split('/')
  if (kind.startsWith('dns')) return LOCAL_NAME.test(host) ? 'local' : 'public'

  const scope = classifyIp(host)
  if (scope === 'never') return 'unreachable'
  return scope === 'public' ? 'public' : 'local'
}

/** @throws AppError OUT_OF_REACH for an address that no other operator can dial. */
export function assertReachable(address: string, chainId: bigint): void {
  if (address === '' || !isPublicChain(chainId) || classifyReachability(address) === 'public') return

  const message = `${address} is only reachable from its own network, so other operators on chain ${chainId} cannot dial it: set --address to this machine’s public IP address or DNS name, or to "none"`
  throw new AppError('OUT_OF_REACH', message, { address, chainId })
}
