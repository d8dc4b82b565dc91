import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { after, before, describe, it } from 'node:test'
import { lockDataDir } from '#operator/adapters/store/lock.ts'
import { openDerivedStore, openStore, StoreError } from '#operator/adapters/store/sqlite.ts'
import { recordingLog } from '#test/support/adapters/log.ts'

describe('openStore', () => {
  let dir: string
  before(() => {
    dir = mkdtempSync(join(tmpdir(), 'open-pools-store-'))
  })
  after(() => rmSync(dir, { recursive: true }))

  it('keeps values across a restart, in a file that only its owner can read', () => {
    const path = join(dir, 'deep', 'state.db')
    const store = openStore(path)
    store.put('a', 'k', 'one')
    store.put('a', 'k', 'two')
    store.put('b', 'k', 'other space')
    store.close()
    assert.equal(statSync(path).mode & 0o777, 0o600)

    const reopened = openStore(path)
    assert.equal(reopened.get('a', 'k'), 'two')
    assert.equal(reopened.get('b', 'k'), 'other space')

    reopened.delete('a', 'k')
    assert.equal(reopened.get('a', 'k'), undefined)
    assert.equal(reopened.get('b', 'k'), 'other space')

    reopened.close()
  })

  it('lists a space in key order, up to a number of entries', () => {
    const store = openStore(join(dir, 'list.db'))
    for (const key of ['c', 'a', 'd', 'b']) store.put('s', key, key.toUpperCase())
    store.put('t', 'a', 'elsewhere')
    assert.deepEqual(store.list('s'), [
      ['a', 'A'],
      ['b', 'B'],
      ['c', 'C'],
      ['d', 'D'],
    ])
    assert.deepEqual(store.list('s', 2), [
      ['a', 'A'],
      ['b', 'B'],
    ])

    store.close()
  })

  it('commits or rolls back a transaction as a whole, also a nested one', () => {
    const store = openStore(join(dir, 'tx.db'))
    store.put('s', 'k', 'before')
    assert.throws(() =>
      store.transaction(() => {
        store.put('s', 'k', 'after')
        store.transaction(() => store.put('s', 'l', 'inner'))
        throw new Error('no')
      }),
    )
    assert.equal(store.get('s', 'k'), 'before')
    assert.equal(store.get('s', 'l'), undefined)
    assert.equal(
      store.transaction(() => 7),
      7,
    )

    store.close()
  })

  it('rejects oversized keys and values, newer versions, and files that are not databases', () => {
    const store = openStore(join(dir, 'bounds.db'))
    const tooLarge = (error: unknown): boolean => error instanceof StoreError && error.code === 'TOO_LARGE'
    assert.throws(() => store.put('s', 'k', 'v'.repeat((64 << 20) + 1)), tooLarge)
    assert.throws(() => store.put('s', 'k'.repeat(513), 'v'), tooLarge)

    store.close()

    const newer = join(dir, 'newer.db')
    const db = new DatabaseSync(newer)
    db.exec('PRAGMA user_version = 99')
    db.close()
    assert.throws(
      () => openStore(newer),
      (error: unknown) => error instanceof StoreError && error.code === 'WRONG_VERSION',
    )

    const text = join(dir, 'text.db')
    writeFileSync(text, 'this is no database, but long enough to be looked at as one'.repeat(100))
    assert.throws(
      () => openStore(text),
      (error: unknown) => error instanceof StoreError && error.code === 'DAMAGED',
    )
  })

  for (const [what, corrupt] of [
    ['its beginning', (file: Buffer) => file.fill('x', 0, 4096)],
    ['a page in the middle', (file: Buffer) => file.fill('x', 5 * 4096, 6 * 4096)],
    ['its end', (file: Buffer) => file.subarray(0, 10 * 4096)],
  ] as const) {
    it(`sets aside a store that has lost ${what}, and starts an empty one`, () => {
      const path = join(dir, `${what}.db`)
      const store = openStore(path)
      for (let i = 0; i < 100; i++) store.put('s', String(i), 'v'.repeat(1_000))
      store.close()

      const damaged = corrupt(readFileSync(path))
      writeFileSync(path, damaged)
      assert.throws(() => openStore(path), { code: 'DAMAGED' })

      const log = recordingLog()
      const reopened = openDerivedStore({ path, log })
      assert.deepEqual(reopened.list('s'), [])

      reopened.put('s', 'k', 'v')
      reopened.close()
      assert.deepEqual(readFileSync(`${path}.broken`), damaged, 'kept for whoever can still read it')
      assert.match(log.lines.join(), /is damaged: setting it aside/)

      const third = openDerivedStore({ path, log })
      assert.equal(third.get('s', 'k'), 'v')

      third.close()
    })
  }

  it('sets aside a store whose pages are in order, but that has lost a sector of a value', () => {
    const path = join(dir, 'sector.db')
    const store = openStore(path)
    store.put('s', 'k', JSON.stringify({ text: 'v'.repeat(20_000) }))
    store.close()

    const file = readFileSync(path)
    const start = file.indexOf('v'.repeat(4_000))
    writeFileSync(path, file.fill(0, start, start + 512))

    const reopened = openDerivedStore({ path, log: recordingLog() })
    assert.deepEqual(reopened.list('s'), [])

    reopened.close()
  })

  it('lockDataDir recovers from a damaged lock file, and admits only one process', () => {
    writeFileSync(join(dir, '.lock'), 'garbage'.repeat(1_000))

    const lock = lockDataDir(dir)
    assert.throws(() => lockDataDir(dir), { code: 'DATA_DIR_IN_USE' })

    lock.release()
    lockDataDir(dir).release()
  })

  it('lockDataDir does not blame another process if it cannot create the directory', () => {
    writeFileSync(join(dir, 'file'), '')

    assert.throws(() => lockDataDir(join(dir, 'file', 'data')), { code: 'CANNOT_LOCK', message: /^cannot lock/ })
  })

  it('keeps every write that returned before the process was killed', async () => {
    const path = join(dir, 'kill.db')
    const module = new URL('../../../../../operator/adapters/store/sqlite.ts', import.meta.url).href
    const script = `import(${JSON.stringify(module)}).then(({ openStore }) => {
      const store = openStore(${JSON.stringify(path)})
      for (let i = 0; ; i++) { store.put('s', 'last', String(i)); require('node:fs').writeSync(1, i + '\\n') }
    })`
    const child = spawn(process.execPath, ['-e', script], { stdio: ['ignore', 'pipe', 'inherit'] })
    let output = ''

    for await (const chunk of child.stdout) {
      output += String(chunk)
      if (output.split('\n').length > 50) child.kill('SIGKILL')
    }

    const reported = Number(output.trimEnd().split('\n').at(-1))
    const store = openStore(path)
    assert.ok(Number(store.get('s', 'last')) >= reported && reported >= 49)

    store.close()
  })
})
