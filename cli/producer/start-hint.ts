// How the commands tell a producer to start the operator. `rewriteHints` adapts their text to systemd and to Docker.
import { existsSync } from 'node:fs'
import { getRunArguments, isPublicChain } from '#common/public-chains.ts'
import { hasInstallation } from '#operator/app/layout.ts'
import { shellQuote } from '../support/arguments.ts'
import { formatCommand } from '../support/settings.ts'

/** Returns the line that starts the operator of a data directory. On a public chain, it adds the safer way. */
export function formatStartHint(dataDir: string, chainId: bigint | undefined): readonly string[] {
  const run = formatCommand(getRunArguments(chainId), dataDir)
  if (chainId === undefined || !isPublicChain(chainId) || process.env.OPENPOOLS_LAYOUT) return [run]

  const warning =
    'With --single-user, a compromised operator can read the keys. With real ETH, run it as a service instead:'
  const canInstall = existsSync('/run/systemd/system') && !hasInstallation()
  const saferWay = canInstall
    ? `  sudo openpools install --data-dir ${shellQuote(dataDir)}`
    : 'see "With Docker" in docs/producers.md.'
  return [run, warning, saferWay]
}

/** Returns the chain of a data directory's keys. Undefined if they name none or cannot be read, since a hint must not fail. */
export async function findKeysChainId(dataDir: string): Promise<bigint | undefined> {
  const { checkDataDirNetwork } = await import('./shared/network.ts')
  const network = await checkDataDirNetwork({ dataDir }, {}, '--data-dir').catch(() => undefined)
  return network && BigInt(network.chainId)
}

/** Returns the command that starts the operator of a data directory, for use within a sentence. */
export async function findStartCommand(dataDir: string | undefined): Promise<string> {
  if (dataDir === undefined) return `openpools ${getRunArguments(undefined)}`
  return formatCommand(getRunArguments(await findKeysChainId(dataDir)), dataDir).trim()
}
