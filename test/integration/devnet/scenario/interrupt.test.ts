import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { it } from 'node:test'

it('npm start stops its processes, says so in its last line and exits with status 130 if it is interrupted', async (t) => {
  const scenario = spawn(process.execPath, ['devnet/scenario/main.ts', '--once'], {
    stdio: ['ignore', 'pipe', 'ignore'],
  })
  t.after(() => scenario.kill('SIGKILL'))

  let output = ''

  for await (const chunk of scenario.stdout) {
    // Interrupt it at its first output. One Ctrl-C arrives twice: from the terminal, and from npm.
    if (output === '') for (let times = 0; times < 2; times++) scenario.kill('SIGINT')
    output += String(chunk)
  }

  if (scenario.exitCode === null) await once(scenario, 'exit')
  assert.equal(scenario.exitCode, 130)
  assert.equal(output.trimEnd().split('\n').at(-1), 'interrupted; everything is stopped')
})
