import { resolve } from 'node:path'
import { parseFlags } from './support/flags.ts'
import { makePackage } from './support/package.ts'

const { values } = parseFlags({
  name: 'client',
  help: `npm run tool -- client [--out DIRECTORY]: builds the package for other projects, and says how to install it.

It has the client, the TypeChain factories, the ABIs, interfaces for Solidity, and helpers for tests on a fork (sdk/README.md).`,
  options: { out: { type: 'string', default: 'cache/client' } },
})
console.log(`npm install ethers ${makePackage(resolve(values.out))}`)
