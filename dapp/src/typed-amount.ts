import { parseEther } from 'ethers'
import { formatExactEth } from '#common/amounts.ts'

/** The combinations of thousands separator and decimal separator that are accepted. */
const NOTATIONS = [
  { group: ',', point: '.' },
  { group: '.', point: ',' },
  { group: ' ', point: '.' },
  { group: ' ', point: ',' },
].map(({ group, point }) => ({
  point,
  pattern: new RegExp(`^(\\d*|[1-9]\\d{0,2}(?:[${group}]\\d{3})+)(?:[${point}](\\d{0,18}))?$`),
}))

/** Full-width digits and separators, which Chinese and Japanese keyboards produce. */
const FULL_WIDTH = /[，．０-９]/g

/** Tells whether the browser's language writes a comma before decimals. */
const usesComma = (): boolean => (0.5).toLocaleString().includes(',')

/**
 * Returns the amounts (wei) that a typed text can mean: none, one, or two for "2,000". "2.000" is ambiguous only in a
 * locale with a decimal comma, because this page itself shows amounts with a decimal point.
 */
export function listAmountReadings(text: string, hasDecimalComma = usesComma()): readonly bigint[] {
  const plain = text
    .replaceAll(FULL_WIDTH, (sign) => sign.normalize('NFKC'))
    .trim()
    .replaceAll(/[\s'’]/g, ' ')
  if (!/\d/.test(plain)) return []

  const readings = NOTATIONS.flatMap(({ point, pattern }) => {
    const [match, whole = '', decimals = ''] = pattern.exec(plain) ?? []
    // No token has that many digits, and ethers would throw.
    if (match === undefined || whole.length > 40) return []
    return [{ point, wei: parseEther(`0${whole.replaceAll(/\D/g, '')}.${decimals || '0'}`) }]
  })
  const withPoint = readings.find(({ point }) => point === '.')
  if (withPoint !== undefined && plain.includes('.') && !hasDecimalComma) return [withPoint.wei]
  return [...new Set(readings.map(({ wei }) => wei))]
}

/** Parses a typed amount into wei. Undefined if the text is invalid or ambiguous. */
export function parseAmount(text: string): bigint | undefined {
  const [reading, alternative] = listAmountReadings(text)
  return alternative === undefined ? reading : undefined
}

/** Formats an amount (wei) for an input. A trailing zero is added where the text would be ambiguous. */
export function formatAmountInput(wei: bigint): string {
  const text = formatExactEth(wei)
  return parseAmount(text) === undefined ? `${text}0` : text
}
