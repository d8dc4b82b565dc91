import { Argument } from 'commander'
import { ToolCommand } from '../support/flags.ts'
import { PROOFS } from './proofs.ts'

const program = new ToolCommand('prove')
  .description('Checks by machine what must never happen. It takes a few minutes.')
  .addArgument(new Argument('[names...]', 'run only these').choices(PROOFS.map(({ name }) => name)))
  .addHelpText(
    'after',
    `
A test tries some orders of events. A proof tries all, in a small model of the code (test/proofs).
"shares" proves a library of the contracts for all numbers. "books" is a search by random calls.
${PROOFS.map(({ name, property }) => `  ${name.padEnd(10)}${property}`).join('\n')}

A proof passes if its property holds in every state, its goals are reached, and each of its planted faults is found.
If you change a rule in the code, change the model too: its first lines name the files that it stands for.
The models need spin and gcc. docs/testing.md says what the proofs assume.

Example: npm run prove -- qbft`,
  )
  .parse()

const chosen = PROOFS.filter(({ name }) => program.args.length === 0 || program.args.includes(name))

for (const proof of chosen) {
  const advice = proof.missing()
  if (advice !== undefined) program.error(advice)
}

let failures = 0

for (const proof of chosen) {
  console.log(`${proof.name}: ${proof.property}`)

  for (const check of proof.checks()) {
    const begun = performance.now()

    try {
      const shown = check.run()
      console.log(`ok   ${check.name}: ${shown} (${((performance.now() - begun) / 1000).toFixed(1)} s)`)
    } catch (error) {
      failures++
      console.log(`FAIL ${check.name}: ${(error as Error).message}`)
    }
  }
}

console.log(failures === 0 ? 'All proofs hold.' : `Failed checks: ${failures}.`)
process.exitCode = failures === 0 ? 0 : 1
