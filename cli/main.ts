#!/usr/bin/env node
// Every import is dynamic, so that the signer process, which holds the keys, never loads the packages of other
// commands.
import '#operator/app/unix-process.ts'

const [, , name, ...args] = process.argv

if (name === 'signer' && !args.includes('--help') && !args.includes('-h')) {
  process.argv.splice(2, 1)
  await import('#operator/app/signer/main.ts')
} else {
  const { createProgram } = await import('./program.ts')
  const { runProgram } = await import('./support/run-program.ts')
  const { withSettings } = await import('./support/settings.ts')
  const { findJsonFlag, reportProcessFailures } = await import('./support/failure.ts')
  reportProcessFailures(findJsonFlag(process.argv.slice(2)))
  await runProgram(withSettings(createProgram()))
}
