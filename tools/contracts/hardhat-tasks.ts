import { resolve } from 'node:path'
import { overrideTask } from 'hardhat/config'

const OWN_SCRIPTS = ['scripts/deploy.ts', 'scripts/stake.ts', 'scripts/withdraw.ts', 'scripts/claim.ts']

/** Our scripts use the committed bindings, so `hardhat run` can skip compilation for them. */
export const runOwnScriptsWithoutBuild = overrideTask('run')
  .setInlineAction((args, { config }, runSuper) => {
    const isOwn = OWN_SCRIPTS.some((script) => resolve(config.paths.root, script) === resolve(args.script))
    return runSuper({ ...args, noCompile: args.noCompile || isOwn })
  })
  .build()

/** Matches the titles of tests that measure gas. */
const GAS_TESTS = '\\b[Gg]as\\b'

/** Instrumented code costs more gas. The remaining tests skip their gas bounds through `assertGasBelow`. */
export const skipGasTestsInCoverage = overrideTask(['test', 'mocha'])
  .setInlineAction((args, { globalOptions }, runSuper) => {
    if (!globalOptions.coverage || args.grepExclude !== undefined) return runSuper(args)

    console.log(`Coverage skips the tests that match /${GAS_TESTS}/. Use --grep-exclude to change that.`)
    return runSuper({ ...args, grepExclude: GAS_TESTS })
  })
  .build()
