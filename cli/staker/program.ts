import { Command } from 'commander'
import { configureOutput } from '../support/run-program.ts'
import { addCancelCommand } from './cancel.ts'
import { addCdtCommands } from './cdt.ts'
import { addCountCommand } from './count.ts'
import { addMoneyCommands } from './money.ts'
import { addRescueCommand } from './rescue.ts'
import { addWithdrawalCommands } from './withdrawals.ts'

/** Returns the `stake` program for stakers. */
export function stakeProgram(): Command {
  const program = configureOutput(new Command('stake')).description(
    [
      'For stakers: deposit ETH for bETH, see it grow, and get it back.',
      '',
      'Getting out takes two steps: "withdraw" queues a request, and "claim" gets its ETH once it is paid.',
      'If nobody runs the network any more, "rescue" does all of it alone.',
      'Environment variables can take the place of five flags: OPENPOOLS_RPC_URL, OPENPOOLS_BEACON_URL, OPENPOOLS_DIRECTORY,',
      'OPENPOOLS_KEY_FILE and OPENPOOLS_PASSWORD_FILE.',
    ].join('\n'),
  )
  addMoneyCommands(program)
  addWithdrawalCommands(program)
  addCdtCommands(program)
  addCountCommand(program)
  addRescueCommand(program)
  addCancelCommand(program)
  return program
}
