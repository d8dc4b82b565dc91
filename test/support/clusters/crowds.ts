// Networks of sizes that would take hours to build by transactions. These functions write the contracts' storage,
// and read it back through the views. So they fail when a layout changes.
import assert from 'node:assert/strict'
import { AbiCoder, id, keccak256, toBeHex, ZeroHash } from 'ethers'
import { at } from '../at.ts'
import type { Validator } from '../ethereum/beacon-epoch.ts'
import { NEVER } from '../ethereum/beacon-rules.ts'
import { type Member, type Network, STAGE } from '../network/network.ts'
import { computeDrawSeed, permute } from './order.ts'

/** Storage slots of `Pools`, and of `Producers`. */
const NUMBERS = 0n
const POOLS = 1n
const KEYS = 2n
const LIST = 1n

const getStorageSlot = (key: number, mapping: bigint) =>
  BigInt(keccak256(AbiCoder.defaultAbiCoder().encode(['uint32', 'uint256'], [key, mapping])))
const packed = (...fields: (readonly [value: number | bigint, bit: number])[]) =>
  fields.reduce((word, [value, bit]) => word | (BigInt(value) << BigInt(bit)), 0n)
const write = ({ connection }: Network, address: string, slot: bigint, word: bigint) =>
  connection.provider.request({
    method: 'hardhat_setStorageAt',
    params: [address, `0x${slot.toString(16)}`, toBeHex(word, 32)],
  })

/** Returns so many indices of a registry, anywhere in it. */
function scatter(count: number, length: number) {
  const all = new Set<number>()
  for (let i = 2; all.size < count; i++) all.add(Number(BigInt(keccak256(toBeHex(i))) % BigInt(length)))
  return { all, sorted: [...all].sort((a, b) => a - b) }
}

/** Parameters that leave room for the ETH of any crowd, with few producers. */
export const HIGH_CAPACITY = { maxLeverage: 1_000_000n } as const

/**
 * Adds full pools without clusters, whose ETH `staker` deposits. The active ones are scattered over the strangers' part of
 * the registry, in the order of their ids. The queued ones follow them, with strangers' deposits in between.
 */
export async function addPools(net: Network, { active = 0, queued = 0 }): Promise<void> {
  const { addresses, beacon, parameters, pools, stakingPool } = net
  const gwei = Number(parameters.maxPoolSize / 10n ** 9n)
  const withdrawalCredentials = await stakingPool.withdrawalCredentials()
  const before = await net.ethers.provider.getBalance(addresses.stakingPool)
  await net.stake(parameters.maxPoolSize * BigInt(active + queued))
  await net.networkHelpers.setBalance(addresses.stakingPool, before)

  const first = Number(await pools.lastPoolId()) + 1
  const serial = await net.snapshot()
  const indices = scatter(active, beacon.rules.strangers)
  const validators = beacon.validators as Map<string, Validator>
  const getKey = (poolId: number) => `${id(`pool ${poolId}`)}${'00'.repeat(16)}`

  for (let i = 0; i < active + queued; i++) {
    const poolId = first + i
    const publicKey = getKey(first + i)
    const index = i < active ? at(indices.sorted, i) : 0
    const stage = i < active ? STAGE.indexed : STAGE.deposited
    await write(
      net,
      addresses.pools,
      getStorageSlot(poolId, POOLS),
      packed([index, 0], [gwei, 32], [serial, 80], [stage, 240]),
    )
    await write(net, addresses.pools, getStorageSlot(poolId, KEYS) + 2n, BigInt(publicKey.slice(0, 66)))

    if (i < active) {
      const epochs = { eligible: 0, active: 0, exit: NEVER, withdrawable: NEVER }
      const record = { index, publicKey, withdrawalCredentials, balance: gwei, effectiveBalance: gwei, ...epochs }
      const conduct = { isSlashed: false, isOffline: false, inactivityScore: 0, earned: 0, lost: 0 }
      validators.set(publicKey, { ...record, ...conduct })

      // A stranger stands in the next leaf of balances. Otherwise that leaf would be zero, and cheaper in calldata.
      const stranger = {
        index: index ^ 4,
        publicKey: getKey(-poolId),
        withdrawalCredentials: ZeroHash,
        active: NEVER,
        eligible: 2 ** 31,
      }
      if (!indices.all.has(stranger.index)) validators.set(stranger.publicKey, { ...record, ...conduct, ...stranger })
    } else {
      beacon.change({ entryQueueDays: beacon.rules.entryQueueDays + 0.25 })
      beacon.deposit({ publicKey, withdrawalCredentials, amount: gwei })
    }
  }

  const last = first + active + queued - 1
  await write(net, addresses.pools, NUMBERS, packed([serial, 0], [last, 32], [net.ethereum.now, 64]))
  await net.ethereum.mine()
  assert.deepEqual(await pools.lastPoolId(), BigInt(last))
  assert.deepEqual(await pools.publicKey(last), getKey(last))
  assert.equal((await pools.pool(last)).sent, BigInt(gwei))
}

/** Makes the list of producers this long. Nobody who is eligible has one of the new positions. */
export async function lengthenList(net: Network, length: number): Promise<void> {
  await write(net, net.addresses.producers, LIST, BigInt(length))
  assert.equal(await net.producers.listLength(), BigInt(length))
}

/**
 * Moves producers to the positions at which the oldest open draw looks first, once its seed is final. Each tenth of these positions
 * gets an id that is not eligible. The draw then reads as many slots as in a list that is full.
 */
export async function positionForDraw(net: Network, members: readonly Member[]): Promise<void> {
  const number = await net.clusters.nextDrawId()
  const order = permute(
    computeDrawSeed((await net.seedProof()).randao.mix, number),
    Number((await net.clusters.getDraw(number)).listLength),
  )
  const ids = members.flatMap((_, i) =>
    i % 9 === 4 ? [1_000_000n + BigInt(i), at(members, i).id] : [at(members, i).id],
  )

  for (const producerId of ids) {
    const position: number = order.next().value
    const slot = BigInt(keccak256(toBeHex(LIST, 32))) + BigInt(position >> 3)
    const bit = BigInt(32 * (position % 8))
    const word = BigInt(await net.ethers.provider.getStorage(net.addresses.producers, slot))
    await write(net, net.addresses.producers, slot, (word & ~(0xffffffffn << bit)) | (producerId << bit))
  }
}
