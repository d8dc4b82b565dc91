import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { formatExactEth } from '#common/amounts.ts'
import { listAmountReadings } from '#dapp/src/typed-amount.ts'

const read = (text: string, hasDecimalComma: boolean) =>
  listAmountReadings(text, hasDecimalComma).map(formatExactEth).sort()

describe('a typed amount', () => {
  it('has one meaning in every notation that allows only one', () => {
    const expected = {
      '1.5': ['1.5', '1,5', ' 1,50 ', '１．５'],
      '0.001': ['0,001', '0.001', '.001', ',001'],
      '2': ['2', '2.', '2,', '2,0000'],
      '1000.5': ['1.000,5', '1,000.5', '1 000,5', '1\u202f000.5', '1’000.5'],
      '2000': ['2 000', '2\u00a0000', "2'000", '2,000.00'],
      '1234.567': ['1234,567'],
      '1000000': ['1,000,000', '1.000.000'],
    }

    for (const [amount, texts] of Object.entries(expected)) {
      for (const text of texts)
        for (const hasComma of [false, true]) assert.deepEqual(read(text, hasComma), [amount], text)
    }
  })

  it('has two if its only mark may stand between thousands', () => {
    for (const hasComma of [false, true]) assert.deepEqual(read('2,000', hasComma), ['2', '2000'])
    assert.deepEqual(read('1.234', true), ['1.234', '1234'])
    assert.deepEqual(read('1.234', false), ['1.234'])
  })

  it('has none otherwise', () => {
    const texts = [
      '',
      '.',
      '1 5',
      '1,2,3',
      '1.5.',
      '1,00.5',
      '1,000,5',
      '-1',
      '1e3',
      '0x10',
      '2²',
      `0.${'1'.repeat(19)}`,
      '9'.repeat(200),
    ]
    for (const text of texts) assert.deepEqual(read(text, false), [], text)
  })
})
