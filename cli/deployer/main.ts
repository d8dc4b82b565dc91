import { refuseKeptFlags } from '../support/arguments.ts'
import { runProgram } from '../support/run-program.ts'
import { deployProgram } from './deploy.ts'
import { verifyProgram } from './verify.ts'

const [first, ...rest] = process.argv.slice(2)
if (first === 'verify') await runProgram(verifyProgram(), rest)
else if (first !== undefined && !first.startsWith('-')) {
  const program = deployProgram()
  refuseKeptFlags(program, 'deploy')
  program.error(`error: unknown command '${first}': expected flags, or "verify" and flags`)
} else await runProgram(deployProgram())
// Nothing is left to do; a provider's sockets would keep the process for a while.
process.exit()
