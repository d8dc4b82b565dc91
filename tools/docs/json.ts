// Renders the declarations of cli/json.
import type { Field, Fields } from '#cli/json/fields.ts'
import { type Row, renderTable } from './markdown.ts'

/** The path under which each object's fields are already listed. */
type Listed = Map<Fields, string>

const getInnermost = (field: Field): Field => ('item' in field ? getInnermost(field.item) : field)

function describeType(field: Field): string {
  if ('item' in field) return `${field.kind === 'array' ? 'array' : 'object'} of ${describeType(field.item)}`
  return field.kind === 'choice' ? 'string' : field.kind
}

function describeChoices(meanings: Readonly<Record<string, string>>): string {
  const choices = Object.entries(meanings).map(([value, meaning]) => `\`${value}\`${meaning && ` (${meaning})`}`)
  return `One of ${choices.join(', ')}.`
}

/** Returns the prefix of the fields inside a value, as jq would write it: `requests[].`. */
const getPrefix = (path: string, field: Field): string =>
  'item' in field ? getPrefix(`${path}[]`, field.item) : path && `${path}.`

function listRow(path: string, field: Field, listed: Listed): readonly Row[] {
  const inner = getInnermost(field)
  const type = `${describeType(field)}${field.isNullable ? ' or null' : ''}${field.isOptional ? ', optional' : ''}`
  const toRow = (addition = ''): Row => [`\`${path}\``, type, inner.unit ?? '', `${field.about} ${addition}`]
  if (inner.kind === 'choice') return [toRow(describeChoices(inner.meanings))]
  if (inner.kind !== 'object') return [toRow()]

  const earlier = listed.get(inner.getFields())
  if (earlier !== undefined) return [toRow(`It has the same fields as \`${earlier}\`.`)]
  return [toRow(), ...listFields(path, field, listed)]
}

function listFields(path: string, field: Field, listed: Listed): readonly Row[] {
  const inner = getInnermost(field)
  if (inner.kind !== 'object') throw new Error(`expected an object at "${path}", got ${inner.kind}`)

  listed.set(inner.getFields(), path)
  return Object.entries(inner.getFields()).flatMap(([name, child]) =>
    listRow(getPrefix(path, field) + name, child, listed),
  )
}

/** Returns the blocks that describe an output: for each of its forms a sentence, if it has one, and a table. */
export function renderOutput(output: Field): readonly string[] {
  if (output.kind === 'either') return output.variants.flatMap(renderOutput)

  const table = renderTable(['field', 'type', 'unit', 'meaning'], listFields('', output, new Map()))
  return output.about === '' ? [table] : [output.about, table]
}
