import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import type { Fork } from './lines/cluster.ts'
import { HOME_LINES } from './lines/internet.ts'
import { LIARS, type Lie, type Proposing, partOfBestBids, propose } from './lines/proposing.ts'

// In 16 slots each member leads first once. All clocks and lines are simulated, so the machine does not matter.
// Nobody is down, because the liars have taken all five seats that a cluster can spare.
const withLiars = (lie: Lie, slots = 16, fork: Fork = 'fulu', builders: Proposing['builders'] = 'bids') =>
  propose({ slots, fork, lines: { ...HOME_LINES, down: 0 }, builders, liars: { members: LIARS, lie } })

describe('a cluster of 16 on home lines, with five liars', () => {
  it('gets at least 95 % of the best bids, whatever the liars say that their blocks are worth', async () => {
    for (const lie of [
      'a block that pays nothing',
      'a poor bid',
      'a bid on an old parent',
      'a bid that was made for another slot',
    ] as const) {
      const part = partOfBestBids(await withLiars(lie), 'fulu')
      assert.ok(part >= 0.95, `${lie}: ${part}`)
    }
  })

  it('gets them also if the honest bids are equal, or if only one honest member has a relay', async () => {
    for (const builders of ['equal bids', 'one fast relay'] as const) {
      const part = partOfBestBids(await withLiars('a poor bid', 4, 'fulu', builders), 'fulu')
      assert.ok(part >= 0.95, `${builders}: ${part}`)
    }
  })

  it('is in time after Gloas, though the liars pass on the best bid to half of the members alone', async () => {
    const part = partOfBestBids(await withLiars('the best bid, to half of the members', 6, 'gloas'), 'gloas')
    assert.ok(part >= 0.95, `${part}`)
  })

  it('loses one block to each liar that spoils the block of the best bid, and no more', async () => {
    const outcomes = await withLiars('the best bid, in a block that the chain refuses', 2 * LIARS.length)
    assert.equal(outcomes.filter(({ pays }) => pays === 0).length, LIARS.length)
  })
})
