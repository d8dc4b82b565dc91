import { writeFileSync } from 'node:fs'
import { ToolCommand } from './support/flags.ts'
import { runAll } from './support/steps.ts'

new ToolCommand('build')
  .description('Compiles the contracts and generates their bindings (typechain-types/, and an excerpt for the signer).')
  .parse()

await runAll([{ name: 'contracts and bindings', command: ['hardhat', 'build'] }])

// Imported only now, because it loads the bindings that were just generated.
const { generateSignerAbi, SIGNER_ABI_FILE } = await import('./signer-abi.ts')
writeFileSync(SIGNER_ABI_FILE, generateSignerAbi())
