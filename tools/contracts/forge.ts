import { join } from 'node:path'
import { ToolCommand } from '../support/flags.ts'
import { runAll } from '../support/steps.ts'
import { ROOT } from './workspace.ts'

/**
 * Foundry's own build for this machine. It is large and few people need it, so it is fetched on first use. We avoid the
 * launcher in `@foundry-rs/forge`, which ends with status 0 even if a test has failed.
 */
const FORGE = `@foundry-rs/forge-${process.platform}-${process.arch.replace('x64', 'amd64')}@1.7.1`

const { matchTest } = new ToolCommand('forge')
  .description(
    'Runs the Solidity tests in test/foundry with Foundry, which it fetches from npm, and with the project’s solc.\n\n' +
      'If you have installed Foundry, `forge test` does the same.',
  )
  .option('--match-test <pattern>', 'run only the tests whose names match')
  .parse()
  .opts<{ matchTest?: string }>()

const compiler = join(ROOT, 'tools/contracts/solc-cli.mjs')
const filter = matchTest === undefined ? [] : ['--match-test', matchTest]
await runAll([{ name: 'Foundry', command: ['npx', '--yes', FORGE, 'test', '--use', compiler, ...filter] }])
