// Runs every benchmark and every tool with tiny amounts. Nothing else runs most of them, so they could break unnoticed.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, describe, it } from 'node:test'
import { promisify } from 'node:util'
import { BENCHES } from '#bench/benches.ts'
import { TOOLS } from '#tools/support/tools.ts'

describe('Each benchmark', () => {
  for (const [name, listRuns] of Object.entries(BENCHES)) {
    it(`${name} ends with results`, async () => {
      for (const run of listRuns({ epochs: 1, peers: 15, isSmoke: true })) {
        const { title, figures, notes } = await run()

        assert.ok(figures.length + notes.length > 0, `"${title}" has no result`)
        for (const { what, mean } of figures) assert.ok(Number.isFinite(mean), `"${what}" is ${mean}`)
      }
    })

    it(`${name} has figures that docs/bench.md needs`, () => {
      assert.match(readFileSync('docs/bench.md', 'utf8'), new RegExp(`npm run bench --( [a-z]+)* ${name}\\b`))
    })
  }
})

describe('Each tool', () => {
  const folder = mkdtempSync(join(tmpdir(), 'open-pools-tools-'))
  after(() => rmSync(folder, { recursive: true, force: true }))

  const ARGUMENTS: Readonly<Record<string, readonly string[]>> = {
    fuzz: ['--minutes', '0.2'],
    chaos: ['--minutes', '1', '--seed', '1'],
    gas: [],
    economics: [],
    client: ['--out', folder],
  }
  /** These download something. `.ci/run` runs all but the last, which needs nodejs.org and has a test with its own server. */
  const ONLINE = ['slither', 'forge', 'examples', 'check-node']

  for (const name of Object.keys(TOOLS).filter((tool) => !ONLINE.includes(tool))) {
    it(`${name} ends successfully`, async () => {
      const args = ARGUMENTS[name] ?? assert.fail(`give ${name} the arguments for a short run`)

      const { stdout } = await promisify(execFile)(process.execPath, ['tools/tool.ts', name, ...args])

      assert.notEqual(stdout, '')
    })
  }
})
