import assert from 'node:assert/strict'
import { expect } from 'chai'
import type { Result } from 'ethers'
import { noPools } from '../support/network/fixtures.ts'

/** A struct that a contract returned, by the names of its fields. */
const toFields = (struct: unknown) => (struct as Result).toObject()

describe('Registry', () => {
  it('returns the constructor arguments of all contracts, and the block of the deployment', async () => {
    const { registry, addresses, facts, parameters, ethers } = await noPools()
    const [contracts, chain, fixed] = await registry.deployment()
    assert.deepEqual(toFields(contracts), addresses)
    assert.deepEqual(toFields(chain), facts)
    assert.deepEqual(toFields(fixed), parameters)

    const first = await registry.deploymentBlock()
    const { provider } = ethers
    assert.equal(await provider.getCode(addresses.registry, first - 1n), '0x')
    assert.notEqual(await provider.getCode(addresses.registry, first), '0x')
  })

  it('cannot be deployed at another address than the one that it lists for itself', async () => {
    const { registry, addresses, facts, parameters, stranger, ethers } = await noPools()
    const factory = await ethers.getContractFactory('contracts/Registry.sol:Registry', stranger)
    await expect(factory.deploy(addresses, facts, parameters)).to.be.revertedWithCustomError(registry, 'WrongAddress')
  })
})
