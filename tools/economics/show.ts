import { alignColumns } from '#common/text.ts'

/** A part of one as a percentage with `digits` behind the point. */
export function percent(part: number, digits = 1): string {
  const shown = (part * 100).toFixed(digits)
  return `${Number(shown) === 0 ? shown.replace('-', '') : shown}%`
}

/** Odds as a percentage with two digits that count. Below a millionth nobody cares by how much. */
export const chance = (part: number): string => (part < 1e-6 ? '< 0.0001%' : `${rounded(part * 100)}%`)

/** A number with commas between thousands and no more digits than it needs. */
export const plain = (value: number): string => value.toLocaleString('en-US', { maximumSignificantDigits: 12 })

/** A number with `digits` significant digits. */
export const rounded = (value: number, digits = 2): string => plain(Number(value.toPrecision(digits)))

/** A table for the terminal: the first column to the left, the others to the right. */
export const columns = (rows: readonly (readonly string[])[]): string => alignColumns(rows, 'right').join('\n')
