import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { PEERS } from '#tools/economics/peers.ts'

const REWARDS = 0.03
const earned = (name: string, bond: number): number | undefined =>
  PEERS.find((peer) => peer.name === name)?.earn(bond, REWARDS)
const close = (actual: number | undefined, expected: number) =>
  assert.ok(actual !== undefined && Math.abs(actual - expected) < 1e-9, `${actual}, expected ${expected}`)

describe('what operators earn elsewhere', () => {
  it('follows the bond curve of Lido’s CSM: 2.4 ETH, then 1.3 ETH a key, and 3.5 % of the rewards', () => {
    const key = 32 * REWARDS * 0.035
    assert.equal(earned('Lido CSM', 2.39), undefined)

    close(earned('Lido CSM', 2.4), key)
    close(earned('Lido CSM', 3.69), key)
    close(earned('Lido CSM', 3.7), 2 * key)
    close(earned('Lido CSM', 2.4 + 9 * 1.3), 10 * key)
  })

  it('is more for identified operators, up to their 16th key', () => {
    const curve = (keys: number) => 1.5 + (keys - 1) * 1.3
    close(earned('Lido CSM, identified', curve(16)), 16 * 32 * REWARDS * 0.06)
    close(earned('Lido CSM, identified', curve(17)), 32 * REWARDS * (16 * 0.06 + 0.035))
  })

  it('is 2 % of large validators from a bond of 32 ETH on', () => {
    assert.equal(earned('Lido CSM, large validators', 31), undefined)

    close(earned('Lido CSM, large validators', 62), 2 * 2_048 * REWARDS * 0.02)
  })

  it('is shared by the four members of an identified cluster', () => {
    // 1.5 ETH and 29 × 0.5 ETH: 30 keys.
    close(earned('Lido CSM, identified cluster', 4), (30 * 32 * REWARDS * 0.025) / 4)
  })

  it('is 5 % on 28 ETH of stakers at Rocket Pool, and all that the 4 ETH earn', () => {
    const token = REWARDS * 0.9 * 0.99
    close(earned('Rocket Pool Saturn 1', 8), 2 * (28 * REWARDS * 0.05 + 4 * (REWARDS - token)))
  })
})
