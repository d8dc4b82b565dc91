// The lies that have taken ETH before. test/long has all others.
import { testCommands } from '#test/support/lying-node/commands.ts'

await testCommands(({ name, kind }, command) =>
  name === 'a thief’s addresses'
    ? kind === undefined || (kind === 'eth_call deployment' && command === 'rescue')
    : name === 'a revert' && command === 'rescue',
)
