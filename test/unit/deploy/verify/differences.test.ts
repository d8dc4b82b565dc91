import assert from 'node:assert/strict'
import { test } from 'node:test'
import { listNetworksFor, readParameters } from '#deploy/parameters.ts'
import { findDifferences } from '#deploy/verify/differences.ts'
import { MAINNET_FACTS as chain } from '#test/support/chain/spec-server.ts'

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
  assert.deepEqual(listNetworksFor({ slotsPerEpoch: 4n }, 1_337n), ['mainnet', 'devnet'])
  assert.deepEqual(listNetworksFor(chain, 1n), ['mainnet'])
})

test('listNetworksFor offers the testnet’s parameters only on Hoodi and on local chains', () => {
  const chainIds = [0n, 1n, 100n, 1_337n, 17_000n, 31_337n, 32_382n, 560_048n, 560_049n, 11_155_111n]

  for (const slotsPerEpoch of [4n, 32n]) {
    assert.deepEqual(
      chainIds.filter((chainId) => listNetworksFor({ slotsPerEpoch }, chainId).includes('testnet')),
      [31_337n, 32_382n, 560_048n],
    )
  }
})
