import type { Log } from '#common/log.ts'
import { createStatusPageHandler } from '#dapp/server/handler.ts'
import type { OperatorConfig } from '#operator/app/config.ts'
import { createLog } from '#operator/app/log.ts'
import { runService } from '#operator/app/node/lifecycle.ts'
import { startOperator } from '#operator/app/node/wiring.ts'
import { createPageLoader } from '../page/loader.ts'

/**
 * Runs the operator with its status page until it is stopped.
 * @throws Error if it cannot start.
 */
export function run(config: OperatorConfig): Promise<void> {
  const page = createStatusPageHandler(createPageLoader())
  const verifyDeployment = async (log: Log): Promise<void> => {
    const { assertDeploymentTrustedByBest } = await import('../support/trust.ts')
    const result = await assertDeploymentTrustedByBest({ ...config, allowPrunedHistory: true })
    log.info(`the deployment ${result}`, { registry: config.registry })
  }
  return runService(createLog(config.logLevel, config.logFormat), ({ log, lifecycle }) =>
    startOperator({ config, log, lifecycle, page, verifyDeployment: () => verifyDeployment(log) }),
  )
}
