import assert from 'node:assert/strict'
import { AbiCoder, keccak256, toBeHex } from 'ethers'
import { assertGasBelow } from '#test/support/contracts/gas-bounds.ts'
import { assertReverts, ETH, GWEI } from '#test/support/network/checks.ts'
import { finalizeRequests, noPools, running } from '#test/support/network/fixtures.ts'
import { getReceipt, type Network, STAGE } from '#test/support/network/network.ts'

/** What a transaction may use (EIP-7825). */
const MAX_GAS = 16_777_216
/** Pools whose ETH may be on its way at a time: MAX_ASKING of `PoolWithdrawals`. */
const MAX_ASKING = 1_024
/** The first pool behind the three real ones. */
const FIRST = 4

/** Storage slots of `Pools` and `PoolWithdrawals`. The views that are read back below fail if the layout changes. */
const SLOTS = { numbers: 0n, pools: 1n, asked: 0n, asking: 1n }
const getStorageSlot = (key: number, mapping: bigint) =>
  keccak256(AbiCoder.defaultAbiCoder().encode(['uint32', 'uint256'], [key, mapping]))
/** Packs numbers into a storage slot, each from its first bit on. */
const packed = (...fields: readonly (readonly [value: number | bigint, from: number])[]) =>
  fields.reduce((word, [value, from]) => word | (BigInt(value) << BigInt(from)), 0n)
const write = ({ ethers }: Network, contract: string, slot: bigint | string, word: bigint) =>
  ethers.provider.send('hardhat_setStorageAt', [contract, `0x${BigInt(slot).toString(16)}`, toBeHex(word, 32)])

/** Writes closed pools into storage: thousands would take minutes to make. */
async function addClosed(net: Network, count: number): Promise<void> {
  const { pools, addresses, ethers } = net

  for (let id = FIRST; id < FIRST + count; id++) {
    await write(net, addresses.pools, getStorageSlot(id, SLOTS.pools), packed([1, 80], [2, 112], [STAGE.closed, 240]))
  }

  await write(
    net,
    addresses.pools,
    SLOTS.numbers,
    BigInt(await ethers.provider.getStorage(pools, 0)) + packed([count, 32]),
  )
  assert.deepEqual(await pools.lastPoolId(), BigInt(FIRST + count - 1))
  assert.equal((await pools.pool(FIRST)).stage, STAGE.closed)
}

/** Writes into storage that so many pools owe a gwei each. */
async function addPendingRequests(net: Network, count: number): Promise<void> {
  const { poolWithdrawals, addresses, beacon } = net
  const ids = Array.from({ length: count }, (_, i) => FIRST + i)
  const list = BigInt(keccak256(toBeHex(SLOTS.asking, 32)))
  for (const id of ids)
    await write(net, addresses.poolWithdrawals, getStorageSlot(id, SLOTS.asked), packed([1, 0], [beacon.epoch, 48]))

  for (let i = 0; i < count; i += 8) {
    await write(
      net,
      addresses.poolWithdrawals,
      list + BigInt(i / 8),
      packed(...ids.slice(i, i + 8).map((id, index) => [id, 32 * index] as const)),
    )
  }

  await write(net, addresses.poolWithdrawals, SLOTS.asking, BigInt(count))
  assert.equal(await poolWithdrawals.pendingEther(), BigInt(count) * GWEI)
}

const measureGas = async (...sent: Parameters<typeof getReceipt>) => (await getReceipt(...sent)).gasUsed

describe('Withdrawals at the largest sizes', () => {
  it('A36 withdrawFromPools works with 1,023 pools pending, and refuses more than 1,024', async () => {
    const net = await running()
    await net.request(50n * ETH)
    await addPendingRequests(net, MAX_ASKING)
    await assertReverts(net.withdrawFromPools(1), 'NoWithdrawablePool')
    await write(net, net.addresses.poolWithdrawals, SLOTS.asking, BigInt(MAX_ASKING - 1))
    assertGasBelow(await measureGas(net.withdrawFromPools(1)), 12_000_000, 'withdrawFromPools')
  })

  it('A36 withdrawals from pools and balance proofs still fit a transaction after 2,000 older pools have closed', async () => {
    const net = await running()
    await addClosed(net, 2_000)
    await net.stake(300n * ETH)

    const [poolId = 0] = await net.makePools()
    for (const old of [1, 2, 3]) net.beacon.exit(await net.pools.publicKey(old))
    await net.wait({ days: 2 })
    for (const id of [1, 2, 3, poolId]) await net.report(id)
    assertGasBelow(await measureGas(net.proveBalances()), MAX_GAS, 'a balance proof')
    await net.request(50n * ETH)
    assertGasBelow(await measureGas(net.withdrawFromPools(1)), MAX_GAS, 'withdrawFromPools')
    await net.confirmWithdrawal(poolId)
    // Step by step, anybody can make it cheap again.
    for (let i = 0; i < 3; i++)
      assertGasBelow(await measureGas(net.poolWithdrawals.skipEnded()), 3_000_000, 'skipEnded')
    await net.wait({ days: 2 })
    await net.request(1_500n * ETH)
    assertGasBelow(await measureGas(net.withdrawFromPools(1)), 1_000_000, 'withdrawFromPools')
  })

  it('A36 A73 32 requests are paid at once, and tiny ones cost more to make than to pay', async () => {
    const net = await noPools()
    const { withdrawalQueue, staker } = net
    await net.stake(ETH)

    const requestGas = await measureGas(
      withdrawalQueue.connect(staker).requestWithdrawals(Array(64).fill(2n * GWEI), staker),
    )
    await finalizeRequests(net)
    assert.equal(await withdrawalQueue.nextRequestId(), 33n)

    assertGasBelow(await measureGas(withdrawalQueue.finalize()), requestGas / 4n, 'finalize')
    assert.equal(await withdrawalQueue.nextRequestId(), 65n)
  })
})
