import assert from 'node:assert/strict'
import { keccak256, toBeHex, zeroPadValue } from 'ethers'
import { network } from 'hardhat'
import { withinGas } from '../../support/contracts/gas-bounds.ts'
import { KNOWN_MIX } from '../../support/network/chain.ts'
import { type Network, startNetwork } from '../../support/network/network.ts'
import { randomBytes } from '../../support/randomness.ts'

const word = (value: bigint) => zeroPadValue(toBeHex(value), 32)
/** Storage slots of Producers. */
const [RECORDS, LIST, CENSUS] = [0n, 1n, 3n]

const STAYS = 2n ** 32n - 1n

/** Writes `count` producers into the registry, old enough to be drawn. To register 5,000 would take minutes. */
async function crowd({ producers, networkHelpers }: Network, count: number, leavingOf: (id: bigint) => bigint): Promise<void> {
  const set = (slot: bigint | string, value: bigint) => networkHelpers.setStorageAt(String(producers.target), slot, word(value))
  const n = BigInt(count)
  const pack = (numbers: readonly bigint[]) => numbers.reduceRight((packed, number) => (packed << 32n) | number, 0n)
  await set(CENSUS, pack([n, n, n, n]))
  await set(LIST, n)
  const list = BigInt(keccak256(word(LIST)))
  for (let i = 0; i < count; i += 8) {
    const ids = Array.from({ length: Math.min(8, count - i) }, (_, k) => BigInt(i + k + 1))
    await set(list + BigInt(i / 8), pack(ids))
  }
  // Registered in epoch 0, with a bond.
  for (let id = 1n; id <= n; id++) {
    const record = ((4n * 10n ** 18n) << 128n) | pack([0n, leavingOf(id), 0n, 0n])
    await set(keccak256(`${word(id)}${word(RECORDS).slice(2)}`), record)
  }
}

describe('Gas of draws', function () {
  this.timeout(300_000)
  for (const [size, count, bound] of [
    [4, 7, 320_000],
    [16, 256, 500_000],
    [24, 5_000, 1_500_000],
  ] as const) {
    it(`a cluster of ${size} out of ${count} producers, a twentieth of which has left`, async () => {
      const world = await startNetwork(await network.create(), { clusterSize: BigInt(size), minProducers: BigInt(size) })
      await crowd(world, count, (id) => (id % 20n === 0n ? 0n : STAYS))
      await world.toEpoch(2)
      // The first pool writes to slots that later ones find in use.
      await world.clusters.requestPool()
      await world.draw(`0x${randomBytes(32).toString('hex')}`)
      const requested = await (await world.clusters.requestPool()).wait()
      const drawn = await (await world.draw(`0x${randomBytes(32).toString('hex')}`)).wait()
      console.log(`      requestPool: ${requested?.gasUsed}, draw: ${drawn?.gasUsed}`)
      withinGas(drawn?.gasUsed, bound, `${size} of ${count}`)
    })
  }

  it('A36 A51 a list of 5,000 producers that have all left is walked in pieces, and holds up no other draw', async () => {
    const world = await startNetwork(await network.create())
    const { clusters } = world
    await crowd(world, 5_000, () => 0n)
    await world.toEpoch(2)
    await clusters.requestPool()
    await clusters.requestPool()
    let most = 0n
    let sent = await world.draw(`0x${'01'.repeat(32)}`)
    while ((await clusters.nextDraw()) === 1n) {
      const gas = (await sent.wait())?.gasUsed ?? 0n
      most = gas > most ? gas : most
      sent = await clusters.draw(KNOWN_MIX.timestamp, KNOWN_MIX.state, KNOWN_MIX.randao, 128n)
    }
    console.log(`      128 places: ${most}`)
    withinGas(most, 6_400_000n, '128 places')
    assert.equal((await clusters.queryFilter(clusters.filters.DrawCancelled(1n))).length, 1)
  })
})
