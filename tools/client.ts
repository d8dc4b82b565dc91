import { resolve } from 'node:path'
import { ToolCommand } from './support/flags.ts'
import { makePackage } from './support/package.ts'

const { out } = new ToolCommand('client')
  .description(
    'Builds the package for other projects, and says how to install it. It has the client, the TypeChain factories, ' +
      'the ABIs, interfaces for Solidity, and helpers for tests on a fork (sdk/README.md).',
  )
  .option('--out <directory>', 'where to build it', 'cache/client')
  .parse()
  .opts<{ out: string }>()
console.log(`npm install ethers ${makePackage(resolve(out))}`)
