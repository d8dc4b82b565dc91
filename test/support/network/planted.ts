// Producers and pools with clusters, in numbers that would take days to make by transactions. These functions write the
// storage of the real contracts, and read it back through the views. So they fail when a layout changes.
import assert from 'node:assert/strict'
import type { NetworkConnection } from 'hardhat/types/network'
import { splitIntoPages } from '#client/rules/network-state.ts'
import { CLUSTER_STAGES, POOL_STAGES } from '#client/rules/stages.ts'
import { keccak256 } from '#ethereum/spec/keccak.ts'
import { NetworkViews__factory } from '#typechain/factories/contracts/views/NetworkViews__factory.ts'

export type StorageTarget = {
  readonly connection: NetworkConnection
  readonly addresses: Readonly<Record<'producers' | 'pools' | 'clusters' | 'views', string>>
}
export type PlantedProducer = { readonly id: number; readonly operator: string; readonly peerAddress: string }
export type PlantedPool = {
  readonly id: number
  readonly members: readonly number[]
  /** The drawn cluster, if a rotation goes on. It was drawn in the epoch `termStart`. */
  readonly next?: readonly number[]
  readonly termStart: number
  readonly validator: number
  readonly keys?: {
    readonly groupKey: string
    readonly publicKey: string
    readonly tweak: bigint
    readonly publicSharesHash: string
  }
}

/** Stores its calldata, which are pairs of a slot and a word. That is much faster than `hardhat_setStorageAt`. */
const PLANTER = '0x5f5b80361460165780602001358135556040016001565b00'
const PAIRS_A_CALL = 600
/** The generator of G1, in the parts that a producer's record has. */
const X = 0x17f1d3a73197d7942695638c4fa9ac0fc3688c4f9774b905a14e3a3f171bac586c55e83ff97a1aeffb3af00adb22c6bbn
const Y = 0x08b3f481e3aaa0f1a09e30ed741d8ae4fcf5e095d5d00af600db18cb2c04b3edd03cc744a2888ae40caa232946c5e7e1n
const SOME_KEY = `0x${(X | (1n << 383n)).toString(16)}`
const SOME_KEYS = { groupKey: SOME_KEY, publicKey: SOME_KEY, tweak: 1n, publicSharesHash: keccak256(Buffer.alloc(0)) }
const BOND = 4n * 10n ** 18n

type Pair = readonly [slot: bigint, word: bigint]
type Field = readonly [value: number | bigint, bit: number]

const encodeWords = (...words: readonly (number | bigint)[]): string =>
  words.map((word) => word.toString(16).padStart(64, '0')).join('')
const getStorageSlot = (...words: readonly (number | bigint)[]): bigint =>
  BigInt(keccak256(Buffer.from(encodeWords(...words), 'hex')))
const packed = (...fields: readonly Field[]): bigint =>
  fields.reduce((word, [value, bit]) => word | (BigInt(value) << BigInt(bit)), 0n)
const row = (first: bigint, words: readonly bigint[]): readonly Pair[] =>
  words.map((word, at) => [first + BigInt(at), word])
const low = (value: bigint, bits = 256): bigint => BigInt.asUintN(bits, value)
const getViews = ({ connection, addresses }: StorageTarget) =>
  NetworkViews__factory.connect(addresses.views, connection.ethers.provider)

async function store({ connection: { provider } }: StorageTarget, to: string, pairs: readonly Pair[]): Promise<void> {
  const [from] = (await provider.request({ method: 'eth_accounts' })) as readonly string[]
  const code = await provider.request({ method: 'eth_getCode', params: [to, 'latest'] })
  await provider.request({ method: 'hardhat_setCode', params: [to, PLANTER] })

  for (const page of splitIntoPages(pairs, PAIRS_A_CALL)) {
    await provider.request({
      method: 'eth_sendTransaction',
      params: [{ from, to, data: `0x${encodeWords(...page.flat())}` }],
    })
  }

  await provider.request({ method: 'hardhat_setCode', params: [to, code] })
  await provider.request({ method: 'evm_mine' })
}

/** Returns the slots of a string, as Solidity lays it out. */
function textAt(slot: bigint, text: string): readonly Pair[] {
  const bytes = Buffer.from(text)
  const words = splitIntoPages([...bytes], 32).map((part) =>
    BigInt(`0x${Buffer.from(part).toString('hex').padEnd(64, '0')}`),
  )
  if (bytes.length < 32) return [[slot, (words[0] ?? 0n) | BigInt(2 * bytes.length)]]
  return [[slot, BigInt(2 * bytes.length + 1)], ...row(getStorageSlot(slot), words)]
}

/** Registers producers that can be drawn and have just checked in, or replaces them. `last` is the highest id. */
export async function plantProducers(
  target: StorageTarget,
  producers: readonly PlantedProducer[],
  last: number,
): Promise<void> {
  const now = await target.connection.networkHelpers.time.latest()
  const key = [packed([X >> 256n, 0], [Y >> 256n, 128]), low(X), low(Y)]
  const bonds = BOND * BigInt(last)
  await store(target, target.addresses.producers, [
    [1n, BigInt(last)],
    ...row(3n, [packed([bonds, 0], [bonds, 128]), bonds]),
    [6n, packed([last, 0], [last, 32])],
    ...producers.flatMap(({ id, operator, peerAddress }): readonly Pair[] => [
      ...row(getStorageSlot(id, 0), [
        packed([1, 0], [now, 40], [1, 80], [id - 1, 160]),
        BigInt(operator),
        BigInt(operator),
        ...key,
      ]),
      ...textAt(getStorageSlot(id, 0) + 6n, peerAddress),
      [getStorageSlot(id, 5), BOND],
      [getStorageSlot(BigInt(operator), 7), BigInt(id)],
    ]),
  ])

  const { id, operator, peerAddress } = producers.at(-1) ?? assert.fail('expected a producer')
  const [found] = await getViews(target).producers([id])
  assert.deepEqual(found?.operator.toLowerCase(), operator.toLowerCase())
  assert.deepEqual(found?.peerAddress, peerAddress)
  assert.deepEqual(found?.shares, BOND)
}

/** Adds full pools that earn, or replaces them. `last` is the highest id. */
export async function plantPools(target: StorageTarget, pools: readonly PlantedPool[], last: number): Promise<void> {
  await store(target, target.addresses.pools, [
    [0n, packed([last, 0], [last, 32], [await target.connection.networkHelpers.time.latest(), 64])],
    ...pools.flatMap(({ id, validator, keys = SOME_KEYS }): readonly Pair[] => {
      const group = BigInt(keys.groupKey)
      const key = BigInt(keys.publicKey)
      return [
        [getStorageSlot(id, 1), packed([validator, 0], [480e9, 32], [id, 80], [POOL_STAGES.indexOf('indexed'), 240])],
        ...row(getStorageSlot(id, 2), [
          group >> 128n,
          packed([low(group, 128), 0], [low(key, 128), 128]),
          key >> 128n,
          keys.tweak,
        ]),
      ]
    }),
  ])

  const roster = (ids: readonly number[]) =>
    splitIntoPages(ids, 8).map((eight) => packed(...eight.map((id, at): Field => [id, 32 * at])))

  const getCluster = ({ id, members, next, termStart, keys = SOME_KEYS }: PlantedPool): readonly Pair[] => {
    const first = getStorageSlot(id, 4)
    const stage = CLUSTER_STAGES.indexOf(next === undefined ? 'serving' : 'ceremony')
    return [
      ...row(first, [
        packed([1, 0], [termStart, 128], [next === undefined ? 1 : 2, 160], [termStart, 192], [stage, 224]),
        ...roster(members),
      ]),
      ...row(first + 5n, [BigInt(keys.publicSharesHash), ...roster(next ?? [])]),
    ]
  }

  await store(target, target.addresses.clusters, pools.flatMap(getCluster))

  const { id, members, keys = SOME_KEYS } = pools.at(-1) ?? assert.fail('expected a pool')
  const [found] = await getViews(target).pools([id])
  assert.deepEqual(String(found?.cluster.members), String(members))
  assert.deepEqual(found?.[2].publicKey, keys.publicKey)
}
