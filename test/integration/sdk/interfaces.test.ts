import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { it } from 'node:test'
import { Interface, type InterfaceAbi } from 'ethers'
import { BINDINGS } from '#deploy/plan.ts'

const CONTRACTS = {
  IBondEther: BINDINGS.stakingPool,
  IRateAdapter: BINDINGS.rateAdapter,
  IWithdrawalQueue: BINDINGS.withdrawalQueue,
  IWrappedBondEther: BINDINGS.wrappedBondEther,
}

/** Returns each function with the types that it returns, and the names in its structs. A caller cannot tell pure from view. */
const listSignatures = (abi: InterfaceAbi) =>
  new Interface(abi).fragments.map((fragment) => {
    const { outputs = [] } = JSON.parse(fragment.format('json')) as {
      readonly outputs?: readonly { readonly components?: unknown }[]
    }
    return `${fragment.format('minimal').replace(' pure', ' view')} ${JSON.stringify(outputs.flatMap(({ components }) => components ?? []))}`
  })

it('the small interfaces for integrators compile alone, and promise only what the contracts have', () => {
  const files = readdirSync('sdk/contracts').sort()
  assert.deepEqual(
    files,
    Object.keys(CONTRACTS).map((name) => `${name}.sol`),
  )
  const sources = Object.fromEntries(
    files.map((file) => [file, { content: readFileSync(`sdk/contracts/${file}`, 'utf8') }]),
  )
  const input = { language: 'Solidity', sources, settings: { outputSelection: { '*': { '*': ['abi'] } } } }
  const { errors, contracts } = JSON.parse(createRequire(import.meta.url)('solc').compile(JSON.stringify(input)))
  assert.equal(errors, undefined)
  for (const [name, { abi }] of Object.entries(CONTRACTS)) {
    assert.match(sources[`${name}.sol`]?.content ?? '', /^pragma solidity \^0\.8\.20;$/m)
    const declared = listSignatures(contracts[`${name}.sol`][name].abi)
    const real = new Set(listSignatures(abi))
    assert.ok(declared.length > 0)
    assert.deepEqual(
      declared.filter((line) => !real.has(line)),
      [],
    )
  }
})
