import assert from 'node:assert/strict'
import { expect } from 'chai'
import { network } from 'hardhat'
import { randomBytes } from '#test/support/randomness.ts'

const BEACON_ROOTS = '0x000F3df6D732807Ef1319fB7B8bB8522d0Beac02'
const BLOCK_HASHES = '0x0000F90827F1C53a10cb7A02335B175320002935'
/** The runtime code that EIP-2935 gives; the simulator has a placeholder there. */
const HISTORY_CODE =
  '0x3373fffffffffffffffffffffffffffffffffffffffe14604657602036036042575f35600143038111604257611fff81430311604257611fff9006545f5260205ff35b5f5ffd5b5f35611fff60014303065500'
const RING = 8191n

const { ethers, networkHelpers, provider } = await network.create()
const roots = await ethers.deployContract('BeaconRootsHarness')

const word = (value: bigint) => `0x${value.toString(16).padStart(64, '0')}`
const randomRoot = () => `0x${randomBytes(32).toString('hex')}`

/** Writes an entry of the ring as the chain would at the start of the block with this timestamp. */
async function remember({ timestamp, root }: { readonly timestamp: bigint; readonly root: string }): Promise<void> {
  const ringIndex = timestamp % RING
  await provider.request({
    method: 'hardhat_setStorageAt',
    params: [BEACON_ROOTS, ethers.toQuantity(ringIndex), word(timestamp)],
  })
  await provider.request({
    method: 'hardhat_setStorageAt',
    params: [BEACON_ROOTS, ethers.toQuantity(ringIndex + RING), root],
  })
}

/** Jumps ahead by `seconds`, so that no block of this simulator lies in between; gives the time that calls now see. */
async function jump(seconds: bigint): Promise<bigint> {
  await networkHelpers.time.increase(seconds)
  return roots.time()
}

describe('BeaconRoots: beacon block roots', () => {
  it('reads the root of a timestamp, or says that there is none', async () => {
    const timestamp = (await jump(10_000n)) - 5_000n
    const root = randomRoot()
    await assert.rejects(roots.parentRootAt(timestamp))
    await remember({ timestamp, root })
    assert.equal(await roots.parentRootAt(timestamp), root)

    await expect(roots.parentRootAt(timestamp + 1n))
      .to.be.revertedWithCustomError(roots, 'RootUnavailable')
      .withArgs(timestamp + 1n)
    await expect(roots.parentRootAt(0)).to.be.revertedWithCustomError(roots, 'RootUnavailable').withArgs(0)
    await expect(roots.parentRootAt(timestamp + RING)).to.be.revertedWithCustomError(roots, 'RootUnavailable')
  })
})

describe('BeaconRoots: execution block hashes', () => {
  it('reads the hash of a block, or reverts', async () => {
    await expect(roots.blockHashAt(1)).to.be.revertedWithCustomError(roots, 'BlockHashUnavailable').withArgs(1)
    await provider.request({ method: 'hardhat_setCode', params: [BLOCK_HASHES, HISTORY_CODE] })
    await provider.request({ method: 'hardhat_mine', params: ['0x5'] })

    const head = BigInt(await ethers.provider.getBlockNumber())
    const number = head - 2n
    const hash = randomRoot()
    await provider.request({
      method: 'hardhat_setStorageAt',
      params: [BLOCK_HASHES, ethers.toQuantity(number % RING), hash],
    })
    assert.equal(await roots.blockHashAt(number), hash)

    for (const absent of [number - 1n, head + 1n, head + 1_000n, number + RING]) {
      await expect(roots.blockHashAt(absent))
        .to.be.revertedWithCustomError(roots, 'BlockHashUnavailable')
        .withArgs(absent)
    }
  })
})
