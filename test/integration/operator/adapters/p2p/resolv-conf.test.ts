import assert from 'node:assert/strict'
import { execFile, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { it } from 'node:test'
import { promisify } from 'node:util'

const NAMESPACES = ['--map-root-user', '--mount', '--net']
const hasNamespaces = spawnSync('unshare', [...NAMESPACES, 'ip', 'link', 'set', 'lo', 'up']).status === 0
const skip = !hasNamespaces && 'it needs Linux with user namespaces, and the packages util-linux and iproute2'

it("a peer's name is resolved by the new name server when /etc/resolv.conf changes", { skip }, async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'resolv-conf-'))
  t.after(() => rmSync(dir, { recursive: true }))

  const file = join(dir, 'resolv.conf')
  writeFileSync(file, 'nameserver 127.0.0.2\n')

  const script =
    'ip link set lo up; mount --bind "$1" /etc/resolv.conf; exec "$0" test/support/processes/resolver-process.ts "$1"'
  const { stdout } = await promisify(execFile)('unshare', [...NAMESPACES, 'sh', '-ec', script, process.execPath, file])
  assert.deepEqual(stdout.trim().split('\n'), ['8.8.8.2', '8.8.8.3'])
})
