import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { test } from 'node:test'
import { buildStandardJsonInput } from '#deploy/compiler.ts'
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
