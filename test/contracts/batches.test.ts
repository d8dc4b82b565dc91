import assert from 'node:assert/strict'
import { AbiCoder, keccak256, toBeHex } from 'ethers'
import { network } from 'hardhat'
import { claims } from '../../client/actions.ts'
import type { Network } from '../../client/network.ts'
import { readParameters } from '../../deploy/parameters.ts'
import { Keeper } from '../../upkeep/rescue/keeper.ts'
import { countAll } from '../../upkeep/tasks/counts.ts'
import { withdraw } from '../../upkeep/tasks/withdrawals.ts'
import { at } from '../support/at.ts'
import { MAINNET, type ValidatorContent } from '../support/network/beacon-state.ts'
import { deployMoney, type Money } from '../support/network/money.ts'
import { type Beacon, workOn } from '../support/network/money-upkeep.ts'

const ETH = 10n ** 18n
const [POOLS, REGISTRY, EPOCH] = [300, 1_000_000, 10]
/** The newest pools wait in the deposit queue, as in a network that grows as fast as it may. */
const QUEUED = 18
const EXITED = { exitEpoch: 5, withdrawableEpoch: 6 }

const slotOf = (key: number, mapping: bigint) => keccak256(AbiCoder.defaultAbiCoder().encode(['uint32', 'uint256'], [key, mapping]))
const packed = (...fields: (readonly [value: number, bit: number])[]) =>
  toBeHex(
    fields.reduce((word, [value, bit]) => word | (BigInt(value) << BigInt(bit)), 0n),
    32,
  )

describe('Upkeep of 300 pools among a million validators', function () {
  this.timeout(600_000)
  let money: Money
  let beacon: Beacon
  let restore: () => Promise<void>
  const indices = Array.from({ length: POOLS }, (_, i) => 3_333 * i + Number(BigInt(keccak256(toBeHex(i + 1))) % 3_333n))

  /** Makes the state of the present epoch, in which the validators of some pools differ. */
  async function beaconWith(places: readonly number[], change: (id: number) => Partial<ValidatorContent> & { readonly gwei?: number }) {
    const withdrawalCredentials = await money.contractOf('stakingPool').getFunction('withdrawalCredentials')()
    const validators: ValidatorContent[] = []
    const balances = Array.from({ length: places === indices ? REGISTRY : Math.max(...places) + 1 }, () => 32e9)
    for (const [i, index] of places.entries()) {
      const { gwei = 480e9, ...record } = change(i + 1)
      validators[index] = { publicKey: `${keccak256(toBeHex(i + 1))}${'00'.repeat(16)}`, withdrawalCredentials, ...record }
      balances[index] = gwei
    }
    const state = await money.publishState({ validators, balances })
    return { state, balances, indices: places }
  }

  /** Writes filled pools of 480 ETH into the storage of `Pools`, and takes their ETH out of the staking pool. */
  async function fill(places: readonly number[], queued = 0): Promise<void> {
    const { setStorageAt, setBalance } = money.connection.networkHelpers
    const set = (slot: bigint | string, value: string) => setStorageAt(String(money.addresses.pools), toBeHex(slot, 32), value)
    const ids = places.map((_, i) => i + 1)
    for (const id of ids) {
      const arrived = id > ids.length - queued ? 0 : 3
      await set(slotOf(id, 1n), packed([at(places, id - 1), 0], [480e9, 32], [1, 80], [2, 112], [arrived, 144], [1, 208]))
      await set(slotOf(id, 2n), keccak256(toBeHex(id)))
    }
    await set(0n, packed([9, 0], [ids.length, 32]))
    await set(4n, toBeHex(ids.length, 32))
    for (let i = 0; i < ids.length; i += 8) {
      await set(BigInt(keccak256(toBeHex(4, 32))) + BigInt(i / 8), packed(...ids.slice(i, i + 8).map((id, k) => [id, 32 * k] as const)))
    }
    await setBalance(String(money.addresses.stakingPool), 0n)
  }

  async function asStaker(contract: 'stakingPool' | 'withdrawalQueue', method: string, ...args: readonly unknown[]): Promise<void> {
    await money.next()
    await money.contractOf(contract, at(money.signers, 2)).getFunction(method)(...args)
  }
  const ask = (ether: bigint) => asStaker('withdrawalQueue', 'requestWithdrawal', ether * ETH)
  const free = (): Promise<bigint> => money.contractOf('stakingPool').getFunction('freeEther')()
  const coming = (): Promise<bigint> => money.contractOf('poolWithdrawals').getFunction('coming')()

  before(async () => {
    const connection = await network.create({ override: { allowBlocksWithSameTimestamp: true } })
    const parameters = { ...readParameters('mainnet'), maxIdle: 10n ** 9n * ETH }
    money = await deployMoney(connection, parameters, { shardCommitteePeriod: 4, epochsPerSlashingsVector: 64 }, MAINNET)
    money.toEpoch(EPOCH)
    beacon = await beaconWith(indices, (id) => (id > POOLS - QUEUED ? { gwei: 1e9 } : { activationEpoch: 0 }))
    await connection.networkHelpers.setBalance(at(money.signers, 2).address, 10n ** 6n * ETH)
    await asStaker('stakingPool', 'deposit', { value: 480n * BigInt(POOLS) * ETH })
    ;({ restore } = await connection.networkHelpers.takeSnapshot())
  })
  beforeEach(async () => {
    await restore()
    money.toEpoch(EPOCH)
  })

  it('counts them with 18 in the queue, which is too long for one transaction', async () => {
    await fill(indices, QUEUED)
    const { work, sent } = workOn(money, beacon)
    await countAll(work, { since: EPOCH, request: 0n })
    assert.deepEqual(
      sent.map(({ method }) => method),
      ['snapshot', 'count', 'count'],
    )
    assert.ok(at(sent, 1).bytes > 100_000, 'the first call takes most of a transaction')
    assert.equal(await money.contractOf('counts').getFunction('historyLength')(), 1n)
  })

  it('asks 64 of them for their ETH, which is too long for one transaction', async () => {
    await fill(indices, QUEUED)
    await ask(64n * 480n)
    const { work, sent } = workOn(money, beacon)
    for (let turn = 0; turn < 3; turn++) await withdraw(work, await free())
    assert.equal(sent.length, 2)
    assert.equal(await coming(), 64n * 480n * ETH)
  })

  it('claims 1,200 requests, which take too much gas for one transaction', async () => {
    const ids = Array.from({ length: 1_200 }, (_, i) => BigInt(i + 1))
    const staker = at(money.signers, 2)
    for (let i = 0; i < ids.length; i += 150) await asStaker('withdrawalQueue', 'requestWithdrawals', Array(150).fill(ETH), staker.address)
    await countAll(workOn(money, beacon).work, { since: EPOCH, request: 0n })
    for (let i = 0; i < ids.length; i += 32) await asStaker('withdrawalQueue', 'finalize')
    const known = { addresses: money.addresses, provider: money.connection.ethers.provider } as unknown as Network
    const calls = await claims(known, ids, staker.address)
    assert.ok(calls.length > 1)
    for (const call of calls) await staker.sendTransaction(call)
    assert.equal(await money.contractOf('withdrawalQueue').getFunction('balanceOf')(staker.address), 0n)
  })

  describe('a rescue', () => {
    const OWN = { first: 1n, last: 1n }
    const few = Array.from({ length: 12 }, (_, i) => i)
    /** Looks twice at the network, as `openpools rescue` does. Returns what was sent, and the last sentence. */
    async function rescue(seen: Beacon, keeper = new Keeper()) {
      const { work, sent } = workOn(money, seen)
      await keeper.advance(work, OWN)
      const said = await keeper.advance(work, OWN)
      return { methods: sent.map(({ method }) => method), said }
    }

    it('asks no pool for newer requests of others', async () => {
      await fill(indices, QUEUED)
      for (const ether of [100n, 100_000n]) await ask(ether)
      assert.deepEqual((await rescue(beacon)).methods, ['withdrawFromPools'])
      assert.equal(await coming(), 480n * ETH)
    })

    it('counts as soon as its own ETH is there, and sends nothing about pools that lose ETH or exit', async () => {
      await fill(few)
      for (const ether of [100n, 100_000n]) await ask(ether)
      await money.give(100n * ETH)
      const seen = await beaconWith(few, (id) => ({ activationEpoch: 0, gwei: 479e9, ...(id === 5 && EXITED) }))
      assert.deepEqual(await rescue(seen), { methods: ['snapshot', 'count'], said: undefined })
      assert.equal((await money.contractOf('withdrawalQueue').getFunction('request')(1)).isPaid, true)
    })

    it('reports pools that exit only if they stand before all that can give', async () => {
      await fill(few)
      const { ethers, networkHelpers } = money.connection
      await networkHelpers.setBalance(String(money.addresses.pools), ETH)
      const payroll = money.contractOf('payroll', await ethers.getImpersonatedSigner(String(money.addresses.pools)))
      for (const index of few) await money.next().then(() => payroll.getFunction('start')(index + 1))
      await ask(10n)
      const behind = await beaconWith(few, (id) => ({ activationEpoch: 0, ...(id <= 3 && EXITED) }))
      const { restore: back } = await money.connection.networkHelpers.takeSnapshot()
      assert.deepEqual((await rescue(behind)).methods, ['withdrawFromPools'])
      await back()
      const { methods } = await rescue(await beaconWith(few, (id) => ({ activationEpoch: 0, ...(id <= 9 && EXITED) })))
      assert.deepEqual(methods, [...Array(8).fill('report'), 'withdrawFromPools'])
    })

    it('counts once when all pools are empty and have given less than was asked for', async () => {
      await fill(few)
      await ask(480n * BigInt(POOLS))
      await money.give(480n * BigInt(POOLS - 1) * ETH)
      const { methods } = await rescue(await beaconWith(few, () => ({ activationEpoch: 0, gwei: 0, ...EXITED })))
      assert.deepEqual(methods, ['snapshot', 'count'])
      assert.ok((await money.contractOf('withdrawalQueue').getFunction('request')(1)).claimable > 143_000n * ETH)
    })
  })
})
