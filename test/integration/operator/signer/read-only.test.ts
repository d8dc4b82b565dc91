import assert from 'node:assert/strict'
import { execFile, spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { promisify } from 'node:util'
import { newSigner, password } from '#test/support/operator/signer.ts'

/** Some systems keep their users from mounting anything. */
const canMount = spawnSync('unshare', ['-rm', 'mount', '-t', 'tmpfs', 'none', '/mnt']).status === 0

it('the signer reports a read-only data directory as such, and not as lost slashing protection records', {
  skip: !canMount && 'mounting needs Linux with user namespaces',
}, async (test) => {
  const { dataDir, signer } = await newSigner(test)
  signer.close()

  const records = join(dataDir, 'signer', 'protection.sqlite')
  const before = readFileSync(records)
  const module = new URL('../../../../operator/signer/open.ts', import.meta.url).href
  const script = `import { openSigner } from ${JSON.stringify(module)}
    await openSigner(${JSON.stringify({ dataDir, password })}).catch(({ code, message }) => console.log(code, message))`
  const mounted = 'mount --bind "$0" "$0" && mount -o remount,bind,ro "$0" && exec "$@"'
  const node = [process.execPath, '--disable-warning=ExperimentalWarning', '--input-type=module', '-e', script]
  const { stdout } = await promisify(execFile)('unshare', ['-rm', 'sh', '-c', mounted, dataDir, ...node])
  assert.match(stdout, /^CANNOT_WRITE .*its file system is read-only.*do not replace them with a backup/)
  assert.deepEqual(readFileSync(records), before)
})
