import assert from 'node:assert/strict'
import { it } from 'node:test'
import { bumpFees, capFirstFees, computeFees, getReplacementTarget } from '#ethereum/transactions/fees.ts'

const GWEI = 10n ** 9n

it('bumpFees raises both fees by at least 10 %, until the priority fee reaches its limit', () => {
  const defaultFees = { maxFeePerGas: 21n * GWEI, maxPriorityFeePerGas: GWEI }
  let fees = defaultFees

  for (let bumps = 0; bumps < 100; bumps++) {
    const bumped = bumpFees(fees, defaultFees, 10_000n * GWEI)
    if (bumped === undefined) break
    assert.ok(
      bumped.maxFeePerGas * 10n >= fees.maxFeePerGas * 11n &&
        bumped.maxPriorityFeePerGas * 10n >= fees.maxPriorityFeePerGas * 11n,
    )

    fees = bumped
  }

  assert.ok(fees.maxPriorityFeePerGas <= 200n * GWEI)
  assert.equal(bumpFees(fees, defaultFees, 10_000n * GWEI), undefined)
})

it('capFirstFees tries the floor of the priority fee only if the ceiling allows a replacement', () => {
  const getTip = (baseFee: bigint) => capFirstFees(computeFees(baseFee, 0n), 30n * GWEI).maxPriorityFeePerGas
  assert.equal(getTip(GWEI), GWEI / 100n)
  assert.equal(getTip(20n * GWEI), GWEI)
})

it('bumpFees stops at the ceiling if clients accept that as a replacement', () => {
  const before = computeFees(13n * GWEI, 0n)
  assert.equal(bumpFees(before, before, 30n * GWEI)?.maxFeePerGas, 30n * GWEI)
})

it('getReplacementTarget keeps a low tip if the base fee has held the transaction up', () => {
  const market = { baseFee: 3n * GWEI, fees: computeFees(3n * GWEI, 0n) }
  assert.deepEqual(getReplacementTarget(computeFees(GWEI, 0n), market, 30n * GWEI), market.fees)
})
