import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { test } from 'node:test'
import { findViolation, listImports } from '#tools/lint/layers.ts'
import { SUITES } from '#tools/support/suites.ts'

const isRefused = (path: string, text: string): boolean =>
  listImports(path, text).some((name) => findViolation(path, name) !== undefined)

test('no import runs up or sideways, in whatever way it is written', () => {
  for (const [path, text] of [
    ['lib/common/a.ts', "import { b } from '#client/b.ts'"],
    ['lib/client/a.ts', "import { b } from '#ethereum/spec/b.ts'"],
    ['lib/client/a.ts', "import { b } from '../ethereum/spec/b.ts'"],
    ['lib/client/a.ts', "import { b } from '#common/../upkeep/b.ts'"],
    ['lib/client/a.ts', "import { b } from '#unknown/b.ts'"],
    ['lib/client/a.ts', "import { b } from 'node:fs'"],
    ['lib/ethereum/a.ts', "import type { B } from '#upkeep/b.ts'"],
    ['lib/ethereum/a.ts', "import { b } from '#client/b.ts'"],
    ['lib/upkeep/a.ts', "export { b } from '#operator/signer/b.ts'"],
    ['operator/app/a.ts', "await import('#dapp/server/b.ts')"],
    ['operator/app/a.ts', "import.meta.resolve('#cli/b.ts')"],
    ['dapp/server/a.ts', "new URL('../../operator/b.ts', import.meta.url)"],
    ['deploy/a.ts', "import '#cli/b.ts'"],
    ['bench/a.ts', "import { b } from '../scripts/b.ts'"],
    ['cli/a.ts', "import { b } from '#test/support/b.ts'"],
    ['operator/duties/a.ts', "import { b } from '#ethereum/beacon/b.ts'"],
    ['operator/duties/a.ts', "import { b } from '../signer/b.ts'"],
    ['operator/duties/stages/a.ts', "import { b } from '#operator/signer/b.ts'"],
    ['operator/signer/a.ts', "import { b } from '#ethereum/execution/b.ts'"],
    ['operator/signer/chain/a.ts', "import { b } from '#operator/adapters/b.ts'"],
    ['devnet/chain/a.ts', "import { b } from '#upkeep/b.ts'"],
  ] as const) {
    assert.ok(isRefused(path, text), `${path}: ${text}`)
  }
})

test('the protocol and the workflows import no package that does I/O', () => {
  const shell = ['adapters', 'app', 'packaging', 'signer', 'sqlite']

  for (const folder of readdirSync('operator').filter((name) => !shell.includes(name))) {
    for (const name of ['node:fs', 'node:timers/promises', 'libp2p', '@libp2p/tcp', 'bullmq', 'ioredis', 'prom-client'])
      assert.ok(isRefused(`operator/${folder}/a.ts`, `import '${name}'`), `${folder} may import ${name}`)
  }

  assert.ok(!isRefused('operator/protocol/a.ts', "import 'node:crypto'"))
})

test('findViolation refuses a higher layer even if the list of the module names it', () => {
  assert.equal(
    findViolation('lib/ethereum/spec/a.ts', './lib/upkeep/state/b.ts'),
    'lib/ethereum/ may import only from lower layers',
  )
  assert.equal(findViolation('lib/upkeep/state/a.ts', './lib/ethereum/spec/b.ts'), undefined)
})

test('a source may import from its own module and from lower layers', () => {
  assert.ok(
    !isRefused(
      'cli/a.ts',
      "import { b } from '#operator/app/b.ts'\nimport { c } from './c.ts'\nimport { d } from 'node:fs'",
    ),
  )
  assert.ok(!isRefused('operator/duties/a.ts', "import { b } from '#ethereum/spec/b.ts'"))
})

test('the files of a suite can be imported by that suite alone', () => {
  for (const suite of Object.keys(SUITES)) {
    for (const importer of ['support', 'fuzz', ...Object.keys(SUITES)])
      assert.equal(isRefused(`test/${importer}/a.ts`, `import '#test/${suite}/b.ts'`), importer !== suite)
    assert.ok(isRefused('bench/a.ts', `import '#test/${suite}/b.ts'`))
    assert.ok(!isRefused(`test/${suite}/a.ts`, "import '#test/support/b.ts'"))
  }
})
