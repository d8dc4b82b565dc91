import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { findUnknownFork } from '#ethereum/spec/forks.ts'

const chain = { genesisTimeMs: 1_606_824_023_000, slotsPerEpoch: 32, slotDurationMs: 12_000 }
const forks = {
  ALTAIR_FORK_EPOCH: '74240',
  ELECTRA_FORK_EPOCH: '364032',
  FULU_FORK_EPOCH: '411392',
  GLOAS_FORK_VERSION: '0x07000000',
}

describe('findUnknownFork', () => {
  it('returns the earliest unknown fork with its time', () => {
    const values = { ...forks, NEXT_FORK_EPOCH: '600000', HEZE_FORK_EPOCH: '500000', GLOAS_FORK_EPOCH: '450000' }
    const fork = findUnknownFork({ ...chain, values })
    assert.equal(fork?.name, 'heze')
    assert.equal(new Date(fork?.at ?? 0).toISOString(), '2027-01-01T17:20:23.000Z')
  })

  it('returns undefined if no unknown fork is scheduled', () => {
    assert.equal(findUnknownFork({ ...chain, values: forks }), undefined)
    assert.equal(
      findUnknownFork({ ...chain, values: { ...forks, HEZE_FORK_EPOCH: '18446744073709551615' } }),
      undefined,
    )
  })
})
