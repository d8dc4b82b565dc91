import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { BondReplay } from '#client/ledger/bond-replay.ts'

/** Returns a ledger in which `a` has 100 shares, and `b` 300. */
function start(): BondReplay {
  const bonds = new BondReplay()
  bonds.add('a', 100n)
  bonds.add('b', 300n)
  return bonds
}

const listShares = (bonds: BondReplay) => ['a', 'b', 'c'].map((producer) => bonds.getShares(producer))

describe('BondReplay', () => {
  it('keeps two bonds apart', () => {
    assert.deepEqual(listShares(start()), [100n, 300n, 0n])
  })

  it('takes a penalty from one bond', () => {
    const bonds = start()

    bonds.penalize('a', 30n)

    assert.deepEqual(listShares(bonds), [70n, 300n, 0n])
  })

  it('shares a loss by the size of the bonds, and spares a later one', () => {
    const bonds = start()

    // 80 of 400 shares are a fifth of each bond.
    bonds.coverLoss(80n, false)
    bonds.add('c', 40n)

    assert.deepEqual(listShares(bonds), [80n, 240n, 40n])
  })

  it('gives wiped-out bonds no part of a later one', () => {
    const bonds = start()

    bonds.coverLoss(400n, true)
    bonds.add('c', 50n)

    assert.deepEqual(listShares(bonds), [0n, 0n, 50n])
  })

  it('names its check if a penalty exceeds the bond', () => {
    assert.throws(() => start().penalize('a', 101n), { code: 'HISTORY_PRUNED', data: { check: 'a penalty' } })
  })
})
