import { LINT_STEPS } from './lint/steps.ts'
import { ToolCommand } from './support/flags.ts'
import { runAll } from './support/steps.ts'

new ToolCommand('lint')
  .description(`Checks ${LINT_STEPS.map(({ name }) => name).join(', ')}. It changes nothing.`)
  .parse()

await runAll(LINT_STEPS)
