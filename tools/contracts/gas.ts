import { spawnSync } from 'node:child_process'
import { parseFlags } from '../support/flags.ts'

const HELP = `Measures the contracts' gas, and compares it with the snapshot in lib/client/economics/measured-gas.json.

  npm run tool -- gas [--update]

With --update the figures measured now are kept. Then "npm run docs" updates docs/reference/gas.md.
`
const { values } = parseFlags({ name: 'gas', help: HELP, options: { update: { type: 'boolean', default: false } } })

const env = values.update ? { ...process.env, UPDATE_GAS: '1' } : process.env
const { status } = spawnSync('hardhat', ['test', 'mocha', 'test/contracts/gas.test.ts'], { stdio: 'inherit', env })
if (status !== 0) process.exit(status ?? 1)
