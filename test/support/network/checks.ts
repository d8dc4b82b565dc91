import assert from 'node:assert/strict'
import { formatEther, Interface, type JsonFragment } from 'ethers'
import * as bindings from '#typechain/index.ts'

export const ETH = 10n ** 18n
export const GWEI = 10n ** 9n

/** The errors of all contracts: one contract passes on those of another. */
const ERRORS = new Interface(
  Object.values(bindings)
    .flatMap((binding): readonly JsonFragment[] => ('abi' in binding ? binding.abi : []))
    .filter(({ type }) => type === 'error'),
)

/**
 * Returns the contract's error behind an exception.
 * @throws The exception itself if it has no such error.
 */
export function decodeRevert(error: unknown): { readonly name: string; readonly args: readonly unknown[] } {
  const { data: outer } = error as { readonly data?: unknown }
  // Where Hardhat has no stack trace, as under coverage, the return data lies one level deeper.
  const data = typeof outer === 'object' && outer !== null && 'data' in outer ? outer.data : outer
  const parsed = typeof data === 'string' && data.length >= 10 ? ERRORS.parseError(data) : null
  if (parsed === null || parsed.name === 'Panic') throw error
  return parsed
}

/** Asserts that a contract refuses a call with this error. Arguments are compared if any are given. */
export async function assertReverts(call: Promise<unknown>, error: string, ...args: readonly unknown[]): Promise<void> {
  const refusal = await call.then(() => assert.fail(`expected ${error}, but the call went through`), decodeRevert)
  assert.equal(refusal.name, error)
  if (args.length > 0) assert.deepEqual([...refusal.args].map(String), args.map(String))
}

/** Asserts that two amounts of wei differ by no more than `max`. */
export function assertNear(actual: bigint, expected: bigint, max: bigint): void {
  const difference = actual > expected ? actual - expected : expected - actual
  assert.ok(difference <= max, `expected about ${formatEther(expected)} ETH, got ${formatEther(actual)}`)
}

/** Asserts that an amount of wei is no larger than another. */
export function assertAtMost(actual: bigint, max: bigint, what = 'an amount'): void {
  assert.ok(actual <= max, `expected ${what} of at most ${formatEther(max)} ETH, got ${formatEther(actual)}`)
}
