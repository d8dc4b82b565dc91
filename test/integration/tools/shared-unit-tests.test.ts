import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { describe, it, type TestContext } from 'node:test'

const PASSES = "it('passes', () => {})"

/** Runs the shared process in a project whose unit tests are these sources, in the files 0.test.ts, 1.test.ts and so on. */
function runShared(t: TestContext, sources: readonly string[]) {
  const cwd = mkdtempSync(join(tmpdir(), 'open-pools-shared-'))
  t.after(() => rmSync(cwd, { recursive: true }))
  mkdirSync(join(cwd, 'test/unit'), { recursive: true })

  for (const [index, source] of sources.entries()) {
    writeFileSync(join(cwd, `test/unit/${index}.test.ts`), `import { it } from 'node:test'\n${source}`)
  }

  const args = [resolve('tools/support/run-tests.ts'), resolve('tools/support/shared-unit-tests.ts')]
  // With this variable, the inner tests would report to this file's runner.
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined }
  return spawnSync(process.execPath, args, { cwd, env, encoding: 'utf8' })
}

describe('the shared process of the unit tests', () => {
  it('starts no test before the last file has loaded', (t) => {
    const needsLastFile = "it('sees the last file', (t) => t.assert.ok(globalThis.isLoaded))"
    const loadsSlowly = 'await new Promise((done) => setTimeout(done, 100))\nglobalThis.isLoaded = true'

    const { status, stdout } = runShared(t, [needsLastFile, loadsSlowly])

    assert.equal(status, 0, stdout)
    assert.match(stdout, /✔ sees the last file/)
  })

  it('names a file that does not load, and still runs the later files', (t) => {
    const { status, stdout } = runShared(t, ["throw new Error('broken')", PASSES])

    assert.equal(status, 1)
    assert.match(stdout, /✖ test\/unit\/0\.test\.ts loads/)
    assert.match(stdout, /✔ passes/)
  })

  it('fails if a test exits the process with status 0', (t) => {
    const { status, stdout } = runShared(t, ["it('exits', () => process.exit(0))", PASSES])

    assert.equal(status, 1)
    assert.match(stdout, /exited before all unit tests had run/)
  })
})
