import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { describe, it } from 'node:test'
import { NETWORKS } from '#deploy/networks.ts'
import { parseParameters, readParameters } from '#deploy/parameters.ts'

type Content = Record<string, Record<string, unknown>>
const readContent = (network: string): Content =>
  JSON.parse(readFileSync(`deploy/parameters/${network}.json`, 'utf8')) as Content

/** Returns the reasons for rejecting mainnet's file with one value changed. */
function getRejectionReasons(group: string, name: string, value: unknown): readonly string[] {
  const content = readContent('mainnet')
  content[group] = { ...content[group], [name]: value }

  try {
    parseParameters(content, 'a file')
  } catch (error) {
    assert.equal((error as { code?: string }).code, 'BAD_PARAMETERS')
    return (error as { data: { reasons: readonly string[] } }).data.reasons
  }

  return []
}

describe('parameters', () => {
  it('are valid in the shipped file of each network', () => {
    for (const network of NETWORKS) assert.ok(readParameters(network).clusterSize >= 4n, network)
  })

  it('are flattened into one object of bigints', () => {
    const { maxPoolSize, activationDelay, maxLeverage } = readParameters('mainnet')
    assert.equal(maxPoolSize, 480n * 10n ** 18n)
    assert.equal(activationDelay, 14n * 225n)
    assert.equal(maxLeverage, 24n)
  })

  it('have the same names on each network', () => {
    const listNames = (network: string) => Object.values(readContent(network)).flatMap((group) => Object.keys(group))
    assert.deepEqual(listNames('devnet'), listNames('mainnet'))
    assert.deepEqual(Object.keys(readParameters('mainnet')), listNames('mainnet'))
  })

  it('are rejected with the name of the invalid value', () => {
    for (const [group, name, value] of [
      ['wei', 'maxPoolSize', 480],
      ['wei', 'maxPoolSize', '31000000000000000000'],
      ['wei', 'bond', '-4'],
      ['epochs', 'confirmationWindow', 256],
      ['genesisEpochs', 'activationDelay', 1.5],
      ['numbers', 'clusterSize', undefined],
      ['basisPoints', 'fee', '1000'],
    ] as const) {
      const [reason, ...rest] = getRejectionReasons(group, name, value)
      assert.match(reason ?? 'taken', new RegExp(`^${group}\\.${name}: `))
      assert.deepEqual(rest, [])
    }

    assert.match(getRejectionReasons('numbers', 'vaultSize', 4)[0] ?? 'taken', /vaultSize/)
  })

  it('are rejected if they contradict each other', () => {
    for (const [group, name, value, rule] of [
      ['wei', 'maxPoolSize', '480000000000000000001', /gwei/],
      ['wei', 'maxPoolSize', '2048000000000000000000', /1,024 ETH/],
      ['basisPoints', 'fee', 1_001, /^fee/],
      ['wei', 'dkgPenalty', '5000000000000000000', /bond/],
      ['numbers', 'minProducers', 15, /clusterSize/],
      ['basisPoints', 'commission', 900, /maxUpkeep/],
      ['wei', 'poolPenalty', '5000000000000000000', /^poolPenalty/],
      ['epochs', 'term', 225, /maxProofAge/],
      ['epochs', 'deadline', 47, /attemptLength/],
      ['epochs', 'term', 17_326, /unbondingPeriod/],
      ['genesisEpochs', 'checkInValidity', 17_326, /unbondingPeriod/],
      ['genesisEpochs', 'unpaidAfter', 10, /minRequestAge/],
      ['genesisEpochs', 'balanceProofInterval', 1_575, /staleAfter/],
      ['genesisEpochs', 'windDownAfter', 1_575, /windDownAfter/],
    ] as const) {
      const reasons = getRejectionReasons(group, name, value)
      assert.equal(reasons.length, 1, name)
      assert.match(reasons[0] ?? '', rule)
    }
  })

  it('refuse an exit fee with which deposits could raise the floor of the slashing pause above the bonds', () => {
    const parse = (maxLeverage: number) => () => {
      const mainnet = readContent('mainnet')
      const basisPoints = { ...mainnet.basisPoints, exitFee: 100 }
      return parseParameters({ ...mainnet, basisPoints, numbers: { ...mainnet.numbers, maxLeverage } }, 'a file')
    }

    assert.doesNotThrow(parse(99))
    assert.throws(parse(100), { code: 'BAD_PARAMETERS', message: /exitFee times maxLeverage/ })
  })
})
