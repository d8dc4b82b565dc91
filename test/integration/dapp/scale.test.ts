import assert from 'node:assert/strict'
import { it } from 'node:test'
import { computeScale } from '#dapp/src/scale.ts'

const getLabels = (values: readonly number[]): string => {
  const { marks, digits } = computeScale(values)
  return marks.map((mark) => mark.toFixed(digits)).join(' ')
}

it('gives a chart round marks around 0 and all its values', () => {
  assert.equal(getLabels([0.0003, 0.0017]), '0.0000 0.0005 0.0010 0.0015 0.0020')
  assert.equal(getLabels([-0.2, 4.4]), '-2 0 2 4 6')
  assert.equal(getLabels([-130]), '-150 -100 -50 0')
  assert.equal(getLabels([0, 0]), '0 1')
})
