import { readDeployment } from '#client/deployment.ts'
import type { ContractName } from '#client/typed-calls.ts'
import { silentLog } from '#common/log.ts'
import { toAddress } from '#common/parse.ts'
import type { OnProgress } from '#ethereum/beacon/api/download.ts'
import { loadFirstSpec, openBeaconNodes } from '#ethereum/beacon/connect.ts'
import { ExecutionClients } from '#ethereum/execution/clients.ts'
import { type Rpc, readBlock } from '#ethereum/execution/rpc.ts'
import { parseHexData } from '#rpc/quantity.ts'
import { withReadRetries } from '#rpc/retry.ts'
import { createProofs, createProverThread } from './proofs/prover.ts'

/** The URLs of one chain's nodes, in order of preference, and the addresses of a deployment on that chain. */
export type Clients = {
  readonly rpcUrls: readonly string[]
  readonly beaconUrls: readonly string[]
  /** A node that reports other addresses is refused. */
  readonly addresses: Readonly<Record<ContractName, string>>
}

/** Connects to the nodes, reads the deployment and creates a prover for a person. The signal closes them all. */
export async function openClients(
  { rpcUrls, beaconUrls: urls, addresses }: Clients,
  onProgress: OnProgress,
  signal: AbortSignal,
) {
  const [clients, spec] = await Promise.all([
    ExecutionClients.connect({ urls: rpcUrls, log: silentLog }, signal),
    loadFirstSpec(urls, signal),
  ])
  const { request } = withReadRetries(clients)
  const rpc: Rpc = { identity: clients.identity, request, getBlock: (id, stop) => readBlock({ request }, id, stop) }
  const call = async (to: string, data: string) =>
    parseHexData('eth_call', await rpc.request('eth_call', [{ to, data }, 'latest']))
  const deployment = await readDeployment(call, toAddress(addresses.registry), addresses)
  const beacon = await openBeaconNodes({ urls, spec, log: silentLog })
  return {
    rpc,
    deployment,
    beacon,
    proofs: createProofs({ beacon, requestProof: createProverThread({ urls, spec, onProgress }, signal) }),
  }
}
