import assert from 'node:assert/strict'
import { expect } from 'chai'
import { ZeroHash } from 'ethers'
import { network } from 'hardhat'
import { beaconState, MINIMAL } from '#test/support/network/beacon-state.ts'

const { ethers, networkHelpers } = await network.create()
/** An account that refuses every call, and gives back the gas. */
const REFUSING = 'eb'
const SHA256 = '02'
const MODEXP = '05'

/**
 * Deploys a harness, and makes its calls of a precompile fail: all, or those at the given call sites. Today they fail only for
 * lack of gas, and then there is no gas to go on. That follows from their prices, which forks may change.
 */
async function failing(name: string, precompile: string, callSites?: readonly number[]) {
  const harness = await ethers.deployContract(name)
  // PUSH1 address, GAS, STATICCALL.
  const [first = '', ...calls] = (await ethers.provider.getCode(harness.target)).split(`60${precompile}5afa`)
  assert.ok(calls.length > 0, `${name} never calls ${precompile}`)

  const code = calls.reduce(
    (before, after, i) => `${before}60${callSites?.includes(i) === false ? precompile : REFUSING}5afa${after}`,
    first,
  )
  await networkHelpers.setCode(String(harness.target), code)
  await networkHelpers.setCode(`0x${REFUSING.padStart(40, '0')}`, '0x5f5ffd')
  return { harness, calls: calls.length }
}

describe('A precompile that fails', () => {
  it('A52 gives no point to sign', async () => {
    for (const precompile of [SHA256, MODEXP]) {
      const { harness } = await failing('Bls12381Harness', precompile)
      await expect(harness.getFunction('hashToG2')(ZeroHash)).to.be.revertedWithCustomError(
        harness,
        'HashToFieldFailed',
      )
    }
  })

  it('A52 proves nothing of a beacon state, whichever hashes they are', async () => {
    const state = beaconState({
      layout: 'fixed',
      preset: MINIMAL,
      slot: 9,
      genesisValidatorsRoot: ZeroHash,
      balances: [1, 2, 3, 4, 5],
    })
    const chain = { blockRoot: state.blockRoot, genesisValidatorsRoot: ZeroHash, ...MINIMAL }
    const { calls } = await failing('BeaconStatesHarness', SHA256)

    for (let first = 0; first < calls; first++) {
      for (let second = first + 1; second < calls; second++) {
        const { harness } = await failing('BeaconStatesHarness', SHA256, [first, second])
        const call = harness.getFunction('balances')(chain, state.state, [0, 4], state.balances([0, 4]))
        await expect(call, `calls ${first} and ${second} of ${calls}`).to.be.revertedWithCustomError(
          harness,
          'HashFailed',
        )
      }
    }
  })
})
