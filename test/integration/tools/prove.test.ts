import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import {
  copyFileSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { it, type TestContext } from 'node:test'
import { countGoals } from '#tools/prove/books.ts'
import { BOOKS_FAULTS, SHARES_FAULTS } from '#tools/prove/faults.ts'
import { PROOFS } from '#tools/prove/proofs.ts'
import { sharesProof } from '#tools/prove/shares.ts'
import { plant } from '#tools/prove/solc.ts'
import { spinProof } from '#tools/prove/spin.ts'

it('each model is run, and names only code that exists', () => {
  const names = globSync('test/proofs/{*.pml,*/}').map((path) => basename(path, '.pml'))
  assert.deepEqual(names.sort(), PROOFS.map(({ name }) => name).sort())

  for (const model of globSync('test/proofs/{*.pml,shares/Promises.sol,books/Books.t.sol}')) {
    const named = readFileSync(model, 'utf8').match(/(?<![\w@/-])[\w-]+\/[\w/-]+\.(?:ts|sol|md)\b/g) ?? []
    assert.ok(named.length > 0, `${model} names no code`)
    for (const path of named)
      assert.ok(existsSync(path), `${model} stands for ${path}, which is gone: compare the model with the new code`)
  }
})

it('prove says how to install a prover that is missing', () => {
  const { status, stderr } = spawnSync(process.execPath, ['tools/prove/main.ts'], {
    env: { PATH: '/nowhere' },
    encoding: 'utf8',
  })
  assert.match(stderr, /prove: spin and gcc not found.*apt install spin/)
  assert.equal(status, 1)
})

it('each planted fault still fits the text of its contract', () => {
  for (const fault of [...SHARES_FAULTS, ...BOOKS_FAULTS])
    assert.notEqual(plant(fault)[fault.file], readFileSync(fault.file, 'utf8'))
  assert.throws(
    () => plant({ name: '', file: 'contracts/libraries/Shares.sol', text: 'return', faulty: '' }),
    /adapt the planted fault/,
  )
})

it('a solver that gives up proves nothing, and finds no fault', () => {
  const checks = sharesProof(SHARES_FAULTS, () => 'unknown').checks()
  assert.throws(() => checks.at(0)?.run(), /not proven/)
  assert.throws(() => checks.at(-1)?.run(), /planted fault was not found/)
})

it('countGoals throws if the random calls missed a goal', () => {
  assert.throws(() => countGoals(['a gift', 'a gift']), /never reached these goals: .*a claim of a part/)
})

function createProof(test: TestContext, body: string) {
  const dir = mkdtempSync(join(tmpdir(), 'open-pools-prove-'))
  test.after(() => rmSync(dir, { recursive: true }))
  mkdirSync(join(dir, 'models'))
  copyFileSync('test/proofs/goal.h', join(dir, 'models/goal.h'))

  const file = join(dir, 'models/counter.pml')
  writeFileSync(file, `#include "goal.h"\nint x; byte few[2];\nactive proctype counter() {\n${body}\n}\n`)
  return spinProof({ file, property: '', sizes: [{}] }, dir)
}

for (const [name, body, message] of [
  ['a violated property', 'x++; assert(x == 0)', /the property is violated.*spin -t/],
  ['a search that is cut off', 'do :: x < 50000 -> x++ od', /did not see all states/],
  [
    'a goal that is never reached',
    'do :: x < 3 -> x++ :: goal("three", x == 3) :: goal("four", x == 4) od',
    /goals: four$/,
  ],
  [
    'a planted fault that only breaks the model',
    '#ifdef FAULT_INDEX\nx = 2; few[x] = 1;\n#endif\nskip',
    /planted fault was not found/,
  ],
] as const) {
  it(`a proof fails for ${name}`, (test) => {
    const proof = createProof(test, body)
    if (proof.missing() !== undefined) return test.skip('there is no spin here: install the packages "spin" and "gcc"')
    assert.throws(() => proof.checks().at(-1)?.run(), message)
  })
}
