import assert from 'node:assert/strict'
import { statSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { test } from 'node:test'
import { buildStandardJsonInput } from '#deploy/compiler.ts'
import { createWorkspace } from '#tools/contracts/workspace.ts'
import * as bindings from '#typechain/index.ts'

type Output = {
  readonly contracts: Record<
    string,
    Record<string, { readonly evm: { readonly bytecode: { readonly object: string } } }>
  >
}

test('the standard JSON input compiles to the code that is deployed', () => {
  const solc = createRequire(import.meta.url)('solc') as { compile(input: string): string }
  const { contracts } = JSON.parse(solc.compile(JSON.stringify(buildStandardJsonInput()))) as Output
  const compiled = Object.entries(contracts)
    .filter(([path]) => /^contracts\/(?!libraries\/)/.test(path))
    .flatMap(([, named]) => Object.entries(named))
    .filter(([, { evm }]) => evm.bytecode.object !== '')
  assert.ok(compiled.length > 0)

  for (const [name, { evm }] of compiled) {
    const factory = (bindings as Record<string, object>)[`${name}__factory`] as { readonly bytecode: string }
    assert.ok(factory.bytecode === `0x${evm.bytecode.object}`, name)
  }
})

test('the build for a long test leaves the committed bindings untouched', async (t) => {
  const { root, run, remove } = createWorkspace()
  t.after(remove)
  const readChangeTime = () => statSync(join(root, 'typechain-types/index.ts')).mtimeMs
  const changedAt = readChangeTime()

  const { output } = await run(
    ['node', 'tools/test.ts', '--suite=long', 'standard-json', '--grep=no such title'],
    1_800,
  )

  assert.match(output, /^ok +contracts compile/m)
  assert.equal(readChangeTime(), changedAt)
})
