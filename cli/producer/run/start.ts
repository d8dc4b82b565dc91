import { isDeepStrictEqual } from 'node:util'
import { createPageLoader } from '#cli/page/loader.ts'
import { checkRecords } from '#cli/support/records.ts'
import { assertAddresses, toDeployment } from '#client/deployment/deployment.ts'
import type { Log } from '#common/log.ts'
import { createStatusPageHandler } from '#dapp/server/handler.ts'
import { assertDeclaredChain, findExemption } from '#deploy/verify/exemptions.ts'
import type { OperatorConfig } from '#operator/app/config.ts'
import { createLog } from '#operator/app/log.ts'
import { runService } from '#operator/app/node/lifecycle.ts'
import { type DeploymentCheck, startOperator } from '#operator/app/node/wiring.ts'
import { ChainError } from '#rpc/errors.ts'

/**
 * Accepts a deployment that was verified earlier for the keys, or that passes `assertTrusted` now. Only the first start
 * asks an execution client, so an operator can restart while its clients are down.
 * @throws Like `assertDeploymentTrustedByBest`, ChainError OTHER_CHAIN, or RemoteSignerError
 */
async function verifyDeployment(
  config: OperatorConfig,
  { chainId, deployment, verification, hasRunBefore }: DeploymentCheck,
  log: Log,
): Promise<void> {
  const { registry } = config
  assertDeclaredChain(chainId, config)
  if (hasRunBefore && findExemption(chainId, config) !== undefined) return
  if (checkRecords(await verification.list({ chainId: String(chainId), registry }), deployment.addresses))
    return log.info('the deployment was verified earlier for these keys', { registry })

  const { assertDeploymentTrustedByBest } = await import('#cli/support/trust.ts')
  // Another process of this operator may write the record meanwhile.
  const trust = await assertDeploymentTrustedByBest(config, verification.list)

  if (trust.chainId !== chainId) {
    const message = `the execution client that checked the deployment is on chain ${trust.chainId}, not ${chainId}: check --rpc-url`
    throw new ChainError('OTHER_CHAIN', message)
  }

  // The operator may have read its deployment from another client, and has to use the very one that was verified.
  assertAddresses(deployment.addresses, trust.listing.addresses)
  if (!isDeepStrictEqual(deployment, toDeployment(trust.listing)))
    throw new ChainError(
      'OTHER_CHAIN',
      `the registry ${registry} was read twice, with different parameters: check each --rpc-url`,
    )

  if (trust.fullyVerified !== undefined) await verification.record(trust.fullyVerified)
  log.info(`the deployment ${trust.description}`, { registry })
}

/**
 * Runs the operator with its status page until it is stopped.
 * @throws Error if it cannot start.
 */
export function run(config: OperatorConfig): Promise<void> {
  const page = createStatusPageHandler(createPageLoader())
  return runService(createLog(config.logLevel, config.logFormat), ({ log, lifecycle }) =>
    startOperator({ config, log, lifecycle, page, verifyDeployment: (check) => verifyDeployment(config, check, log) }),
  )
}
