import assert from 'node:assert/strict'
import { expect } from 'chai'
import { AbiCoder, keccak256, toBeHex } from 'ethers'
import { withinGas } from '../../support/contracts/gas-bounds.ts'
import { ETH, World } from '../../support/network/lives/world.ts'

/** What a transaction may use (EIP-7825). */
const MOST_GAS = 16_777_216
/** Pools whose ETH may be on its way at a time: MOST_ASKING of `PoolWithdrawals`. */
const MOST_ASKING = 1_024

/** Places in storage of `Pools` and `PoolWithdrawals`. Where they change, the views below say so. */
const SLOTS = { pools: 1n, filled: 4n, asked: 0n, asking: 2n }
const slotOf = (key: number, mapping: bigint) => keccak256(AbiCoder.defaultAbiCoder().encode(['uint32', 'uint256'], [key, mapping]))
/** Packs numbers into a storage slot, each from its first bit on. */
const packed = (fields: readonly (readonly [value: number, from: number])[]) =>
  toBeHex(
    fields.reduce((word, [value, from]) => word | (BigInt(value) << BigInt(from)), 0n),
    32,
  )

/** Writes pools into storage, filled before pool 1: thousands would take minutes to create. */
async function crowd(world: World, count: number, state: 'ended' | 'asked'): Promise<void> {
  const { setStorageAt } = world.money.connection.networkHelpers
  const [pools, withdrawals] = [String(world.pools.target), String(world.withdrawals.target)]
  const writes: Promise<void>[] = []
  const writeList = (contract: string, slot: bigint, items: readonly number[]) => {
    writes.push(setStorageAt(contract, toBeHex(slot, 32), toBeHex(items.length, 32)))
    const first = BigInt(keccak256(toBeHex(slot, 32)))
    for (let i = 0; i < items.length; i += 8) {
      const word = items.slice(i, i + 8).map((id, place) => [id, 32 * place] as const)
      writes.push(setStorageAt(contract, toBeHex(first + BigInt(i / 8), 32), packed(word)))
    }
  }
  const ids = Array.from({ length: count }, (_, i) => i + 100)
  const [isEnded, isAsked] = [state === 'ended' ? 1 : 0, state === 'asked']
  for (const id of ids) {
    const pool = [
      [id, 0],
      [32e9, 32],
      [1, 80],
      [2, 112],
      [3, 144],
      [1, 208],
      [isEnded, 216],
    ] as const
    writes.push(setStorageAt(pools, slotOf(id, SLOTS.pools), packed(pool)))
    const asked = [
      [1, 0],
      [world.beacon.epoch, 48],
      [world.beacon.epoch + 1_000, 88],
      [1, 128],
    ] as const
    if (isAsked) writes.push(setStorageAt(withdrawals, slotOf(id, SLOTS.asked), packed(asked)))
  }
  writeList(pools, SLOTS.filled, [...ids, 1])
  if (isAsked) writeList(withdrawals, SLOTS.asking, ids)
  await Promise.all(writes)

  const [found] = await world.pools.filledPools(count - 1, 5)
  assert.deepEqual([...found], [BigInt(count + 99), 1n])
  assert.equal((await world.pools.pool(100)).isEnding, isEnded === 1)
  assert.equal(await world.withdrawals.coming(), isAsked ? BigInt(count) * 10n ** 9n : 0n)
}

describe('Withdrawals at the largest sizes', function () {
  this.timeout(600_000)
  let start: Awaited<ReturnType<typeof World.repeatable>>
  before(async () => {
    start = await World.repeatable()
  })

  const lacking = async (): Promise<World> => {
    const world = await start()
    await world.openPool(world.person(0))
    await world.tick(6)
    await world.countAll()
    await world.request(world.person(0), 50n * ETH)
    return world
  }

  it('A36 a pool can be asked while the ETH of 1,023 others is on its way, and no more at a time', async () => {
    const world = await lacking()
    await crowd(world, MOST_ASKING, 'asked')
    await expect(world.ask({ most: 1 })).to.be.revertedWithCustomError(world.withdrawals, 'NoPoolToAsk')
    // One of them is forgotten.
    const { setStorageAt } = world.money.connection.networkHelpers
    await setStorageAt(String(world.withdrawals.target), toBeHex(SLOTS.asking, 32), toBeHex(MOST_ASKING - 1, 32))
    withinGas((await world.ask({ most: 1 })).gasUsed, 12_000_000, 'withdrawFromPools')
  })

  it('A36 a pool can be asked after 3,000 older ones have ended', async () => {
    const world = await lacking()
    await crowd(world, 3_000, 'ended')
    const { gasUsed } = await world.ask({ most: 1 })
    withinGas(gasUsed, MOST_GAS, 'withdrawFromPools')
    // Step by step, anybody can make it cheap again.
    for (let i = 0; i < 5; i++) withinGas((await world.send(() => world.withdrawals.skipEnded())).gasUsed, 3_000_000, 'skipEnded')
    await world.request(world.person(0), 40n * ETH)
    await world.tick(5)
    withinGas((await world.ask({ most: 1 })).gasUsed, 1_000_000, 'withdrawFromPools')
  })

  it('A36 A73 32 requests are paid at once, and tiny ones cost more to make than to pay', async () => {
    const world = await start()
    const thief = world.person(0)
    await world.deposit(thief, ETH)
    const amounts = Array.from({ length: 64 }, () => 10n ** 9n)
    const made = await world.send(() => world.queue.connect(thief).requestWithdrawals(amounts, thief.address))
    await world.countAll()
    assert.equal(await world.queue.nextRequestId(), 33n)
    const paid = await world.send(() => world.queue.finalize())
    assert.equal(await world.queue.nextRequestId(), 65n)
    withinGas(paid.gasUsed, made.gasUsed / 4n, 'finalize')
  })
})
