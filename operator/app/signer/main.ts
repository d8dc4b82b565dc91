// The signer's process. It loads nothing of the command line or of the operator: each package here
// could read the keys. test/operator/unit/app/signer/process.test.ts lists them.
import { setFlagsFromString } from 'node:v8'
import { reasonOf } from '../../../client/errors.ts'
import { fileErrorSentence } from '../../../ethereum/keys/file-errors.ts'
import { runChild, runListening } from './run.ts'
import { readSettings } from './settings.ts'

// Without a listener, this signal opens Node's debugger to every user of the machine.
process.on('SIGUSR1', () => undefined)
// Keeps the room for new objects small.
setFlagsFromString('--semi-space-growth-factor=1')

try {
  const settings = readSettings(process.argv.slice(2), process.env)
  await (settings.isChild ? runChild(settings) : runListening(settings))
} catch (error) {
  process.stderr.write(`openpools: ${fileErrorSentence(error) ?? reasonOf(error)}\n`)
  process.exit(1)
}
