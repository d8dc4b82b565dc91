import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { it } from 'node:test'
import { ErrorFragment, Fragment, Interface, type InterfaceAbi } from 'ethers'
import { BINDINGS } from '#deploy/plan.ts'
import { findCallErrors } from '#tools/contracts/call-errors.ts'

const CONTRACTS = {
  IBondEther: 'stakingPool',
  IRateAdapter: 'rateAdapter',
  IRegistry: 'registry',
  IWindDown: 'windDown',
  IWithdrawalQueue: 'withdrawalQueue',
  IWrappedBondEther: 'wrappedBondEther',
} as const

const CALL_ERRORS = findCallErrors()

/** Returns each function with the types that it returns, and the names in its structs. A caller cannot tell pure from view. */
const listSignatures = (abi: InterfaceAbi) =>
  new Interface(abi).fragments.map((fragment) => {
    const { outputs = [] } = JSON.parse(fragment.format('json')) as {
      readonly outputs?: readonly { readonly components?: unknown }[]
    }
    return `${fragment.format('minimal').replace(' pure', ' view')} ${JSON.stringify(outputs.flatMap(({ components }) => components ?? []))}`
  })

it('the small interfaces for integrators compile alone, promise only what the contracts have, and name every error', () => {
  const files = readdirSync('sdk/contracts').sort()
  assert.deepEqual(
    files,
    Object.keys(CONTRACTS).map((name) => `${name}.sol`),
  )

  const sources = Object.fromEntries(
    files.map((file) => [file, { content: readFileSync(`sdk/contracts/${file}`, 'utf8') }]),
  )
  const input = { language: 'Solidity', sources, settings: { outputSelection: { '*': { '*': ['abi'] } } } }
  const { errors: compilerErrors, contracts } = JSON.parse(
    createRequire(import.meta.url)('solc').compile(JSON.stringify(input)),
  )
  assert.equal(compilerErrors, undefined)

  for (const [name, contract] of Object.entries(CONTRACTS)) {
    const { all: errors } = CALL_ERRORS[contract]
    assert.match(sources[`${name}.sol`]?.content ?? '', /^pragma solidity \^0\.8\.20;$/m)

    const declared = listSignatures(contracts[`${name}.sol`][name].abi)
    const real = new Set(listSignatures([...BINDINGS[contract].abi, ...errors]))
    assert.ok(declared.length > 0)
    assert.deepEqual(
      declared.filter((line) => !real.has(line)),
      [],
    )

    const missing = errors.filter((error) => !declared.includes(listSignatures([error])[0] ?? ''))
    assert.deepEqual(
      missing.map((error) => `${Fragment.from(error).format('full')};`),
      [],
      `add these lines to ${name}.sol`,
    )
  }
})

it('the search for a call’s errors finds all that the compiler lists, except those of constructors', () => {
  const unreached = Object.entries(BINDINGS).flatMap(([contract, { abi }]) => {
    const found = CALL_ERRORS[contract as keyof typeof BINDINGS].all.map(({ name }) => name)
    return new Interface(abi).fragments
      .filter(ErrorFragment.isFragment)
      .map(({ name }) => name)
      .filter((name) => !found.includes(name))
  })
  // OpenZeppelin raises `InvalidAccountNonce` in a function that nothing calls.
  assert.deepEqual([...new Set(unreached)].sort(), [
    'InvalidAccountNonce',
    'StringTooLong',
    'WrongAddress',
    'ZeroAddress',
  ])
})

it('the example has a test for each rule of the guide for integrators', () => {
  const [, rules = ''] =
    /^## Rules for your contract$([\s\S]*?)^## /m.exec(readFileSync('docs/integrators.md', 'utf8')) ?? []
  const listNumbers = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, number]) => number)
  const tests = listNumbers(readFileSync('sdk/examples/test/Savings.test.ts', 'utf8'), /^it\('rule (\d+):/gm)
  assert.ok(tests.length > 0)
  assert.deepEqual(tests, listNumbers(rules, /^(\d+)\. /gm))
})
