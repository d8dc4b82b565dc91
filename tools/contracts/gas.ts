import { spawnSync } from 'node:child_process'
import { ToolCommand } from '../support/flags.ts'

const { update } = new ToolCommand('gas')
  .description('Measures the contracts’ gas, and compares it with lib/client/economics/measured-gas.json.')
  .option('--update', 'keep the new figures; "npm run docs" then updates docs/reference/gas.md')
  .parse()
  .opts<{ update?: true }>()

const env = update ? { ...process.env, UPDATE_GAS: '1' } : process.env
const { status } = spawnSync('hardhat', ['test', 'mocha', 'test/contracts/gas.test.ts'], { stdio: 'inherit', env })
if (status !== 0) process.exit(status ?? 1)
