import assert from 'node:assert/strict'
import { IS_INSTRUMENTED } from './instrumented.ts'

/** Asserts that gas stays below a bound, unless the contracts are instrumented for coverage. */
export function assertGasBelow(used: bigint | number | undefined, bound: bigint | number, what = 'it'): void {
  assert.ok(used !== undefined, `${what}: expected a receipt`)
  assert.ok(IS_INSTRUMENTED || used < bound, `${what}: expected less than ${bound} gas, got ${used}`)
}
