import assert from 'node:assert/strict'
import { it } from 'node:test'
import { describeExpectedCustody } from '#cli/producer/shared/custody.ts'
import type { DeploymentParameters } from '#client/deployment/deployment.ts'
import { computeColumns } from '#client/economics/custody.ts'
import { partialMock } from '#test/support/mock.ts'

const ETH = 10n ** 18n
const MAINNET = partialMock<DeploymentParameters>({
  bond: 4n * ETH,
  maxPoolSize: 480n * ETH,
  clusterSize: 16,
  term: 12_600,
  maxLeverage: 24,
})

it('computeColumns returns one column for each 32 ETH, from 8 to 128', () => {
  assert.deepEqual([32, 287, 288, 480, 5_000].map(computeColumns), [8, 8, 9, 15, 128])
})

it('describeExpectedCustody predicts most columns for one bond on mainnet, and all for more', () => {
  assert.match(describeExpectedCustody(MAINNET, 1), /105 of 128 .* 413 GB/)
  for (const bonds of [2, 999]) assert.match(describeExpectedCustody(MAINNET, bonds), /128 of 128 .* 504 GB/)
})
