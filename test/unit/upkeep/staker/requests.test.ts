import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { needsNewRequest } from '#upkeep/rescue/rescue.ts'

const ETH = 10n ** 18n
const network = { minRequest: 10n ** 9n, minDeposit: ETH / 100n }
const createRequest = (amount: bigint) =>
  ({ id: 1n, stage: 'awaitingProof', amount, claimable: 0n, requestedAt: 0 }) as const

const oneOpenRequest = [createRequest(ETH)]

describe('needsNewRequest for a rescue of "all"', () => {
  it('is true if the account holds bETH and has no open request', () => {
    assert.equal(needsNewRequest(network, { amount: 'all', held: 3n * ETH, open: [] }), true)
  })

  it('is true if the account still holds bETH besides its open requests', () => {
    const open = [createRequest(ETH), createRequest(ETH)]

    assert.equal(needsNewRequest(network, { amount: 'all', held: 3n * ETH, open }), true)
  })

  for (const [rest, held] of Object.entries({
    nothing: 0n,
    'less than the smallest request': network.minRequest - 1n,
  })) {
    it(`is false if the account has an open request and holds ${rest}`, () => {
      assert.equal(needsNewRequest(network, { amount: 'all', held, open: oneOpenRequest }), false)
    })
  }
})

// A restarted rescue must not request its amount twice. But anyone can give the account a tiny request.
describe('needsNewRequest for a rescue of a fixed amount', () => {
  const held = 32n * ETH
  const SMALL_AMOUNT = ETH / 1_000n

  it('is true if no request is open', () => {
    assert.equal(needsNewRequest(network, { amount: ETH, held, open: [] }), true)
  })

  it('is false if a request is open', () => {
    assert.equal(needsNewRequest(network, { amount: ETH, held, open: oneOpenRequest }), false)
  })

  for (const [size, amount] of Object.entries({ large: 32n * ETH, small: SMALL_AMOUNT })) {
    it(`is true for a ${size} amount if the only open request is a stranger’s gift of 1 gwei`, () => {
      const gift = createRequest(network.minRequest)

      assert.equal(needsNewRequest(network, { amount, held, open: [gift] }), true)
    })
  }

  it('is false for a small amount if a request for that amount, less the exit fee of 0.05%, is open', () => {
    const ownRequest = createRequest((SMALL_AMOUNT * 9_995n) / 10_000n)

    assert.equal(needsNewRequest(network, { amount: SMALL_AMOUNT, held, open: [ownRequest] }), false)
  })
})
