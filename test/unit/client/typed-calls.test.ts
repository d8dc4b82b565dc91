import assert from 'node:assert/strict'
import { describe, it } from 'node:test'
import { AbiCoder, type Provider } from 'ethers'
import { createContractReader, createProviderCall, encodeCall } from '#client/abi/contracts.ts'

// Each `@ts-expect-error` is a planted fault. If the compiler ever accepts one, `npm run lint` fails.

const OWNER = `0x${'ab'.repeat(20)}`
const ADDRESSES = { stakingPool: `0x${'11'.repeat(20)}`, windDown: `0x${'22'.repeat(20)}` }

/** A node at which every call returns 1. */
const node: Pick<Provider, 'call'> = { call: async () => AbiCoder.defaultAbiCoder().encode(['uint256'], [1]) }
const read = createContractReader(ADDRESSES, createProviderCall(node))

describe('createContractReader', () => {
  it('types a result as the contract declares it', async () => {
    const shares: bigint = await read('stakingPool', 'sharesOf', OWNER)
    // @ts-expect-error The result is a boolean.
    const isWoundDown: bigint = await read('stakingPool', 'isWoundDown')
    assert.equal(shares, 1n)
    assert.equal(isWoundDown, true)
  })

  it('does not compile with a misspelt method', async () => {
    // @ts-expect-error The method is `maxDeposit`.
    await assert.rejects(read('stakingPool', 'maxDeposits'))
  })

  it('does not compile with a method of another contract', async () => {
    // @ts-expect-error `sharesOf` belongs to the staking pool.
    await assert.rejects(read('windDown', 'sharesOf', OWNER))
  })
})

describe('encodeCall', () => {
  it('does not compile with swapped arguments', () => {
    assert.match(encodeCall('withdrawalQueue', 'claimWithdrawals', [[1n], OWNER]), /^0x[0-9a-f]+$/)
    // @ts-expect-error The ids come first, and then the receiver.
    assert.throws(() => encodeCall('withdrawalQueue', 'claimWithdrawals', [OWNER, [1n]]))
  })
})
