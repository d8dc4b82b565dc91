import assert from 'node:assert/strict'
import { test } from 'node:test'
import { listNetworksFor, readParameters } from '../../../../deploy/parameters.ts'
import { findDifferences } from '../../../../deploy/verify/differences.ts'
import { MAINNET_FACTS as chain } from '../../../support/chain/spec-server.ts'

const mainnet = readParameters('mainnet')
const sets = new Map([
  ['mainnet', mainnet],
  ['devnet', readParameters('devnet')],
])
const right = { ...chain, ...mainnet }

test('findDifferences finds none in a genuine deployment, whatever the case of its addresses', () => {
  const fixed = { ...right, depositContract: right.depositContract.toLowerCase() }
  assert.deepEqual(findDifferences(fixed, { chain, sets }), { network: 'mainnet', expected: {} })
})

test('findDifferences reports another deposit contract and another cluster size', () => {
  const fixed = { ...right, depositContract: `0x${'11'.repeat(20)}`, clusterSize: 4n }
  assert.deepEqual(findDifferences(fixed, { chain, sets }), {
    network: 'mainnet',
    expected: { depositContract: right.depositContract, clusterSize: mainnet.clusterSize },
  })
})

test('listNetworksFor offers the devnet’s parameters only on chains with short epochs', () => {
  assert.deepEqual(listNetworksFor({ slotsPerEpoch: 4n }), ['mainnet', 'devnet'])
  assert.deepEqual(listNetworksFor(chain), ['mainnet'])
})
