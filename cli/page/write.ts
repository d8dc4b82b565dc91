import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { InvalidArgumentError } from 'commander'
import { isLocalChain } from '#client/local-chain.ts'
import { JsonRpc } from '#client/rpc/json-rpc.ts'
import { getErrorMessage } from '#common/errors.ts'
import type { PageFile } from '#dapp/server/files.ts'

/** What a hosted page is told about its deployment. All of it is published. */
export type HostedSettings = {
  readonly chainId: number
  readonly registry: string
  readonly publicRpcUrl?: string | undefined
  readonly isLeaveOnly?: boolean
}

const OWN_HOST_ONLY = "connect-src 'self'"

/** Writes the page for a web host. Its content security policy allows requests to the public node, and to no other. */
export function writePage(directory: string, files: readonly PageFile[], settings: HostedSettings): void {
  const { publicRpcUrl } = settings
  const policy = publicRpcUrl === undefined ? OWN_HOST_ONLY : `${OWN_HOST_ONLY} ${new URL(publicRpcUrl).origin}`
  for (const { name, content } of [...files, { name: 'network.json', content: JSON.stringify(settings) }]) {
    const path = join(directory, name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, name === 'index.html' ? content.replace(OWN_HOST_ONLY, policy) : content)
  }
}

/** Returns why a URL must not be published, or would not work in a browser. `rpcUrl` is the command's own node. */
function findProblem(publicUrl: URL, rpcUrl: URL, chainId: bigint): string | undefined {
  if (publicUrl.username !== '' || publicUrl.password !== '')
    return 'has a user or a password, which everybody could read'
  // Providers put their API keys into the path or the query.
  const secrets = `${rpcUrl.pathname}${rpcUrl.search}`.split(/[/?&]/).filter((part) => part !== '')
  if (publicUrl.host === rpcUrl.host && secrets.length > 0 && secrets.every((part) => publicUrl.href.includes(part)))
    return 'is the URL of --rpc-url, whose path or query may contain your API key'
  if (!/^[\w.-]+$/.test(publicUrl.hostname)) return 'has a host that a content security policy cannot name'
  if (publicUrl.protocol !== 'https:' && !isLocalChain(chainId)) return 'is not https, so browsers would block it'
  return undefined
}

/**
 * Checks the node that a hosted page is to read from. It only warns if the node does not answer, because a provider may
 * accept requests only from the host's website.
 * @throws InvalidArgumentError if the URL may contain a secret, cannot work in a browser, or is of another chain.
 */
export async function checkPublicRpcUrl(publicRpcUrl: string, rpcUrl: string, chainId: bigint): Promise<void> {
  const refuse = (problem: string) =>
    new InvalidArgumentError(`--public-rpc-url ${problem}. Name a node that is meant for the public.`)
  const problem = findProblem(new URL(publicRpcUrl), new URL(rpcUrl), chainId)
  if (problem !== undefined) throw refuse(problem)
  const publicChainId = await new JsonRpc(publicRpcUrl)
    .request('eth_chainId', [])
    .then((id) => BigInt(String(id)))
    .catch((error: unknown) =>
      console.error(`Warning: --public-rpc-url could not be checked: ${getErrorMessage(error)}`),
    )
  if (publicChainId !== undefined && publicChainId !== chainId)
    throw refuse(`is a node of chain ${publicChainId}, but the deployment is on chain ${chainId}`)
}
