import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { HOME_LINES } from './lines/internet.ts'
import { LIARS, type Lie, partOfBestBids, propose } from './lines/proposing.ts'

// Each member leads first once. All clocks and lines are simulated, so the machine does not matter.
// Nobody is down, because the liars have taken all five seats that a cluster can spare.
const withLiars = (lie: Lie) =>
  propose({ slots: 16, fork: 'fulu', lines: { ...HOME_LINES, down: 0 }, builders: 'bids', liars: { members: LIARS, lie } })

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

  it('loses one block to each liar that spoils the block of the best bid, and no more', async () => {
    const outcomes = await withLiars('the best bid, in a block that the chain refuses')
    assert.equal(outcomes.filter(({ pays }) => pays === 0).length, LIARS.length)
  })
})
