import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { describe, it } from 'node:test'
import type { Command } from 'commander'
import type { JsonFragment } from 'ethers'
import { createProgram } from '#cli/program.ts'
import { BINDINGS } from '#deploy/plan.ts'
import { generateReference } from '#tools/docs/reference.ts'

const generated = await generateReference()

describe('docs/reference', () => {
  for (const [path, text] of Object.entries(generated)) {
    it(`has an up-to-date ${path}`, () => {
      assert.ok(readFileSync(path, 'utf8') === text, `${path} is stale: run "npm run docs"`)
    })
  }

  for (const { name: factory, abi } of Object.values(BINDINGS)) {
    const contract = factory.replace('__factory', '')

    it(`declares every function, event and error of ${contract} with its arguments`, () => {
      const page = generated[`docs/reference/contracts/${contract}.md`] ?? ''
      const members: readonly JsonFragment[] = abi
      const isDeclared = ({ type, name, inputs = [] }: JsonFragment) =>
        new RegExp(`^${type} ${name}\\(${inputs.map((input) => `[^,)]+${input.name}`).join(',')}\\s*\\)`, 'm').test(
          page,
        )

      const missing = members.filter((member) => member.name !== undefined && !isDeclared(member))
      assert.deepEqual(missing, [])
    })
  }

  it('lists the functions that users call before those that only other contracts can call', () => {
    const page = generated['docs/reference/contracts/StakingPool.md'] ?? ''

    const [forUsers = '', forContracts = ''] = page.split('## Functions for other contracts')

    assert.match(forUsers, /^### deposit$/m)
    assert.match(forContracts, /^### allocate$/m)
    assert.doesNotMatch(forUsers, /Caller: `/)
  })

  it('names the environment variable of each flag that has one', () => {
    const listOptions = ({ options, commands }: Command): Command['options'] => [
      ...options,
      ...commands.flatMap(listOptions),
    ]
    const variables = listOptions(createProgram()).flatMap(({ hidden, envVar }) => (hidden ? [] : (envVar ?? [])))

    const missing = variables.filter((name) => !generated['docs/reference/commands.md']?.includes(`(env: \`${name}\`)`))
    assert.deepEqual(missing, [])
  })

  it('has only generated files', () => {
    assert.deepEqual(globSync('docs/reference/**/*.*').sort(), Object.keys(generated).sort())
  })
})
