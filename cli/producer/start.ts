import { createStatusPageHandler } from '../../dapp/server/handler.ts'
import type { OperatorConfig } from '../../operator/app/config.ts'
import { createLog } from '../../operator/app/log.ts'
import { runService } from '../../operator/app/node/lifecycle.ts'
import { startOperator } from '../../operator/app/node/wiring.ts'
import { createPageLoader } from '../page/loader.ts'

/** Runs the operator with its status page until it is stopped. Rejects if it cannot start. */
export function run(config: OperatorConfig): Promise<void> {
  const page = createStatusPageHandler(createPageLoader())
  const verifyDeployment = async (): Promise<string> => {
    const { assertDeploymentTrustedByAny } = await import('../support/trust.ts')
    return assertDeploymentTrustedByAny({ ...config, allowPrunedHistory: true })
  }
  return runService(createLog(config.logLevel, config.logFormat), ({ log, lifecycle }) =>
    startOperator({ config, log, lifecycle, page, verifyDeployment }),
  )
}
