// Checks what a command prints for scripts against what the reference promises.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import type { Field } from '#cli/json/fields.ts'
import type { Ended } from './processes/operator-process.ts'

const ERRORS_PAGE = readFileSync(new URL('../../docs/reference/errors.md', import.meta.url), 'utf8')

const matches = (pattern: RegExp) => (value: unknown) => typeof value === 'string' && pattern.test(value)
const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

const SCALARS = {
  boolean: (value: unknown) => typeof value === 'boolean',
  integer: Number.isSafeInteger,
  number: Number.isFinite,
  string: (value: unknown) => typeof value === 'string',
  'decimal string': matches(/^-?\d+$/),
  'hex string': matches(/^0x([0-9a-f]{2})*$/i),
  address: matches(/^0x[0-9a-f]{40}$/i),
}

/** A time from 2001 to 2286 has ten digits in seconds, and thirteen in milliseconds. 0 stands for "never". */
const TIME_DIGITS: Readonly<Record<string, number>> = { 'seconds since 1970': 10, 'milliseconds since 1970': 13 }

function fitsUnit(value: unknown, { unit = '' }: Field): boolean {
  const digits = TIME_DIGITS[unit]
  return digits === undefined || Number(value) === 0 || String(Math.floor(Number(value))).length === digits
}

/** Lists each place where a parsed value differs from its declaration, including fields that are not declared. */
export function listMismatches(value: unknown, field: Field, path = ''): readonly string[] {
  if (value === undefined && field.isOptional) return []
  if (value === null && field.isNullable) return []

  const mismatch = [`${path}: expected ${field.kind} ${field.unit ?? ''}, got ${JSON.stringify(value)}`]

  switch (field.kind) {
    case 'choice':
      return typeof value === 'string' && Object.hasOwn(field.meanings, value) ? [] : mismatch
    case 'array':
      return Array.isArray(value) ? value.flatMap((item) => listMismatches(item, field.item, `${path}[]`)) : mismatch
    case 'map':
      if (!isObject(value)) return mismatch
      return Object.values(value).flatMap((item) => listMismatches(item, field.item, `${path}[]`))

    case 'either': {
      const results = field.variants.map((variant) => listMismatches(value, variant, path))
      return results.some(({ length }) => length === 0) ? [] : results.flat()
    }

    case 'object': {
      if (!isObject(value)) return mismatch

      const fields = field.getFields()
      const undeclared = Object.keys(value).filter((name) => !Object.hasOwn(fields, name))
      return [
        ...undeclared.map((name) => `${path}.${name}: not declared`),
        ...Object.entries(fields).flatMap(([name, child]) => listMismatches(value[name], child, `${path}.${name}`)),
      ]
    }

    default:
      return SCALARS[field.kind](value) && fitsUnit(value, field) ? [] : mismatch
  }
}

/** Parses each line of stdout. */
export const parseLines = (stdout: string): readonly unknown[] =>
  stdout === ''
    ? []
    : stdout
        .replace(/\n$/, '')
        .split('\n')
        .map((line) => JSON.parse(line))

/** Checks that a command has failed as the reference says, with a documented code. Returns its error line. */
export function readErrorLine({ status, stdout, stderr }: Ended): { readonly code: string; readonly message: string } {
  const lines = stderr.replace(/\n$/, '').split('\n')
  assert.equal(status, 1, stderr)
  assert.deepEqual(
    lines.filter((line) => line.startsWith('{"error"')),
    lines.slice(-1),
    stderr,
  )
  parseLines(stdout)

  const { error } = JSON.parse(lines.at(-1) ?? '')
  assert.deepEqual(Object.keys(error), ['code', 'message'])
  assert.ok(ERRORS_PAGE.includes(`\n## \`${error.code}\`\n`), `errors.md lacks ${error.code}`)
  assert.notEqual(error.message, '')
  return error
}
