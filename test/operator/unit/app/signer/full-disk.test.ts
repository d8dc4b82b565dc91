import assert from 'node:assert/strict'
import { execFile, spawnSync } from 'node:child_process'
import { it } from 'node:test'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { folderOf } from '../../signer/support.ts'

/** Some systems keep their users from mounting anything. */
const canMount = spawnSync('unshare', ['-rm', 'mount', '-t', 'tmpfs', 'none', '/mnt']).status === 0

it('a signer process outlives a full disk, and signs again when there is room', { skip: !canMount }, async (test) => {
  const script = fileURLToPath(new URL('../../../../support/processes/full-disk.ts', import.meta.url))
  const mounted = 'mount -t tmpfs -o size=3m none "$0" && exec "$@" "$0"'
  const node = [process.execPath, '--disable-warning=ExperimentalWarning', script]
  const { stdout } = await promisify(execFile)('unshare', ['-rm', 'sh', '-c', mounted, folderOf(test), ...node])
  assert.deepEqual(stdout.trim().split('\n'), ['signed', 'CANNOT_WRITE', 'signed'])
})
