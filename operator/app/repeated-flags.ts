// The signer parses its own flags, so this rule stands where both parsers can load it.

/**
 * Returns why the values of a flag that takes one are refused, or undefined if they are all the same. The text quotes no
 * value, because one may be a secret.
 */
export function describeRepeatedFlag(long: string, values: readonly string[]): string | undefined {
  if (new Set(values).size <= 1) return undefined
  return `${long} takes one value, but was given different ones: pass only the one you mean`
}
