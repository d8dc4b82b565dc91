import assert from 'node:assert/strict'
import { it } from 'node:test'
import { assertParametersFitChain, readParameters, readParametersFile } from '#deploy/parameters.ts'

it('assertParametersFitChain refuses testnet.json by its path on mainnet and on an unknown chain', () => {
  const testnet = readParametersFile('deploy/parameters/testnet.json')
  for (const chainId of [1n, 8_453n])
    assert.throws(() => assertParametersFitChain(testnet, chainId), { code: 'BAD_ARGUMENT' })
  assertParametersFitChain(testnet, 560_048n)
  assertParametersFitChain(readParameters('mainnet'), 1n)
})
