import assert from 'node:assert/strict'
import { chmodSync, mkdirSync, realpathSync, statSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { it } from 'node:test'
import { findServiceWritablePart } from '#cli/support/service-paths.ts'
import { createTempDir } from '#test/support/operator/signer.ts'

it('findServiceWritablePart finds a writable file or directory on the way, also behind links', (test) => {
  const top = realpathSync(createTempDir(test))
  const { uid, gid } = statSync(top)

  for (const [name, mode] of Object.entries({ safe: 0o755, open: 0o777, sticky: 0o1777, group: 0o775 })) {
    mkdirSync(join(top, name))
    chmodSync(join(top, name), mode)
    writeFileSync(join(top, name, 'key'), '', { mode: 0o600 })
  }

  symlinkSync('../safe/key', join(top, 'open/back'))
  symlinkSync(join(top, 'open/back'), join(top, 'safe/detour'))
  symlinkSync('../sticky/', join(top, 'safe/fine'))
  symlinkSync('loop', join(top, 'safe/loop'))

  const find = (path: string, isSignerDir = false) =>
    findServiceWritablePart(join(top, path), { uid: uid + 1, gid }, { isSignerDir })?.slice(top.length + 1)

  for (const path of ['safe/key', 'safe/missing/key', 'sticky/key', 'safe/fine/key'])
    assert.equal(find(path), undefined)
  for (const path of ['open', 'open/key', 'open/missing', 'safe/detour']) assert.equal(find(path), 'open')
  for (const path of ['sticky/missing', 'sticky/missing/key', 'safe/fine/missing']) assert.equal(find(path), 'sticky')
  assert.equal(find('sticky', true), 'sticky')
  assert.equal(find('group/key'), 'group')
  assert.equal(find('safe/loop'), 'safe/loop')
  assert.equal(find('open', true), undefined)
  assert.equal(find('open/backup', true), 'open')
  assert.notEqual(findServiceWritablePart(join(top, 'safe/key'), { uid, gid }), undefined)
})
