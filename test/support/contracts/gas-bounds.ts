import assert from 'node:assert/strict'

/**
 * Set by tools/contracts/coverage.ts. Instrumented code is larger and costs more gas, so bounds on either do not apply.
 */
const INSTRUMENTED = process.env.COVERAGE_RUN !== undefined

/** Asserts that gas stays below a bound, unless the contracts are instrumented for coverage. */
export function assertGasBelow(used: bigint | number | undefined, bound: bigint | number, what = 'it'): void {
  assert.ok(used !== undefined, `${what}: expected a receipt`)
  assert.ok(INSTRUMENTED || used < bound, `${what}: expected less than ${bound} gas, got ${used}`)
}
