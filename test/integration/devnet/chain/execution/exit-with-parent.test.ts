import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { it } from 'node:test'

const PRELOADED = new URL('../../../../../devnet/chain/execution/exit-with-parent.mjs', import.meta.url).href
const PROGRAM = `
  import { Worker } from 'node:worker_threads'
  setInterval(() => {}, 1000)
  new Worker("import('node:worker_threads').then((own) => own.parentPort.postMessage('works'))", { eval: true }).on('message', console.log)
`

it('exit-with-parent ends a process when its parent disconnects, and leaves worker threads running until then', async (t) => {
  const args = ['--import', PRELOADED, '--input-type=module', '--eval', PROGRAM]
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit', 'ipc'] })
  t.after(() => child.kill('SIGKILL'))
  assert.ok(child.stdout)

  const [output] = await once(child.stdout, 'data')
  assert.equal(String(output), 'works\n')

  // What the child sees when its parent is gone.
  child.disconnect()
  assert.deepEqual(await once(child, 'exit'), [0, null])
})
