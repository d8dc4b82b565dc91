// Tells each command every lie that applies to its requests: in one answer, in all of one kind, and in all answers.
import { testCommands } from '#test/support/lying-node/commands.ts'

await testCommands(() => true)
