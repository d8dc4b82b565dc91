import assert from 'node:assert/strict'
import { before, describe, it } from 'node:test'
import { applyPreset } from '../../../../ethereum/beacon/api/preset.ts'
import { BeaconError, type ChainSpec } from '../../../../ethereum/core/ports/beacon.ts'
import { spoil } from '../../../operator/fuzz/mutations.ts'
import { Random } from '../../../operator/simulation/random.ts'

const MAINNET_GAS = 60_000_000
const SPEC = { genesisForkVersion: '0x00000000' } as const

describe('blocks that a member proposes', () => {
  let decodeBlock: typeof import('../../../../ethereum/beacon/blocks/blocks.ts').decodeBlock
  let ssz: typeof import('../../../../ethereum/ssz.ts').ssz
  before(async () => {
    applyPreset({ presetBase: 'mainnet', values: {} } as unknown as ChainSpec)
    ;({ decodeBlock } = await import('../../../../ethereum/beacon/blocks/blocks.ts'))
    ;({ ssz } = await import('../../../../ethereum/ssz.ts'))
  })

  function block({ transactions, bytes = 110, gasLimit = MAINNET_GAS }: { transactions: number; bytes?: number; gasLimit?: number }) {
    const contents = ssz.fulu.BlockContents.defaultValue()
    const payload = contents.block.body.executionPayload
    payload.gasLimit = gasLimit
    const transaction = new Uint8Array(bytes)
    payload.transactions = Array.from({ length: transactions }, () => transaction)
    return { fork: 'fulu', blinded: false, ssz: ssz.fulu.BlockContents.serialize(contents) }
  }

  it('are not decoded when they have too many transactions to hash in time', (test) => {
    const stuffed = [block({ transactions: 2 ** 20, bytes: 1 }), block({ transactions: 50_001, bytes: 1 })]
    const decode = test.mock.method(ssz.fulu.BlockContents, 'deserialize')
    const hash = test.mock.method(ssz.fulu.BeaconBlock, 'hashTreeRoot')
    for (const encoded of stuffed)
      assert.throws(() => decodeBlock(encoded, SPEC), { code: 'MALFORMED', message: /expected at most \d+ transactions/ })
    assert.deepEqual([decode.mock.callCount(), hash.mock.callCount()], [0, 0])
  })

  it('are read when they are as full as a chain allows, whatever a transaction costs', () => {
    for (const [gasLimit, gas] of [
      [MAINNET_GAS, 12_000],
      [MAINNET_GAS, 4_500],
      [5 * MAINNET_GAS, 21_000],
    ] as const) {
      assert.equal(decodeBlock(block({ transactions: Math.floor(gasLimit / gas), gasLimit }), SPEC).slot, 0)
    }
    assert.equal(decodeBlock(block({ transactions: 0 }), SPEC).slot, 0)
  })

  it('are refused with a typed error, or read, however they are spoiled', () => {
    const { fulu, gloas } = ssz
    const samples = [
      block({ transactions: 3 }),
      { fork: 'fulu', blinded: true, ssz: fulu.BlindedBeaconBlock.serialize(fulu.BlindedBeaconBlock.defaultValue()) },
      { fork: 'gloas', blinded: false, ssz: gloas.BlockContents.serialize(gloas.BlockContents.defaultValue()) },
    ]
    let refused = 0
    for (let seed = 0; seed < 600; seed++) {
      const random = new Random(seed)
      const sample = random.pick(samples)
      const bytes = spoil(
        random,
        sample.ssz,
        samples.map((each) => each.ssz),
      )
      try {
        decodeBlock({ ...sample, ssz: new Uint8Array(bytes) }, SPEC)
      } catch (error) {
        assert.ok(error instanceof BeaconError, `seed ${seed}: ${error}`)
        refused++
      }
    }
    assert.ok(refused > 0 && refused < 600)
  })
})
