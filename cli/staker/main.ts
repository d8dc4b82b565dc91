import { runProgram } from '../support/run-program.ts'
import { stakeProgram } from './program.ts'

await runProgram(stakeProgram())
// Nothing is left to do; a provider's sockets would keep the process for a while.
process.exit(0)
