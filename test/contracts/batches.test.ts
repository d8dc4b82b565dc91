import assert from 'node:assert/strict'
import { AbiCoder, keccak256, toBeHex } from 'ethers'
import { network } from 'hardhat'
import { claimInBatches } from '#client/calls/actions.ts'
import type { Network as ClientNetwork } from '#client/network.ts'
import { proveAllBalances } from '#upkeep/tasks/balance-proofs.ts'
import { withdraw } from '#upkeep/tasks/withdrawals.ts'
import type { Validator } from '../support/ethereum/beacon-epoch.ts'
import { NEVER } from '../support/ethereum/beacon-rules.ts'
import { type Network, SMALL, STAGE, startNetwork } from '../support/network/network.ts'
import { createUpkeep, type Upkeep } from '../support/network/upkeep.ts'

const ETH = 10n ** 18n
const GWEI = 480e9
/** The newest pools wait in the entry queue, each behind some deposits of strangers. */
const ACTIVE = 300
const QUEUED = 200
const BETWEEN = 7
const STAKE = 480n * BigInt(ACTIVE + QUEUED) * ETH

const getStorageSlot = (key: number, mapping: bigint) =>
  BigInt(keccak256(AbiCoder.defaultAbiCoder().encode(['uint32', 'uint256'], [key, mapping])))
const packed = (...fields: (readonly [value: number | bigint, bit: number])[]) =>
  fields.reduce((word, [value, bit]) => word | (BigInt(value) << BigInt(bit)), 0n)
const getKey = (number: number) => `${keccak256(toBeHex(number))}${'00'.repeat(16)}`

describe(`Upkeep of ${ACTIVE} pools among two million validators, and ${QUEUED} in the entry queue`, function () {
  this.timeout(600_000)

  let net: Network
  let upkeep: Upkeep
  let restore: () => Promise<void>

  /** Writes pools of 480 ETH into the storage of `Pools` and into the beacon chain. Takes their ETH out of the staking pool. */
  async function forgePools(): Promise<void> {
    const { networkHelpers, addresses, beacon } = net
    const set = (slot: bigint, value: bigint) =>
      networkHelpers.setStorageAt(addresses.pools, toBeHex(slot, 32), toBeHex(value, 32))
    const withdrawalCredentials = await net.stakingPool.withdrawalCredentials()
    const spacing = Math.floor(beacon.rules.strangers / ACTIVE)

    for (let id = 1; id <= ACTIVE + QUEUED; id++) {
      const publicKey = getKey(id)
      const isActive = id <= ACTIVE
      const index = isActive ? spacing * (id - 1) + Number(BigInt(publicKey) % BigInt(spacing)) : 0
      await set(
        getStorageSlot(id, 1n),
        packed([index, 0], [GWEI, 32], [1, 80], [1, 144], [isActive ? STAGE.indexed : STAGE.deposited, 240]),
      )
      await set(getStorageSlot(id, 2n) + 2n, BigInt(publicKey) >> 128n)

      if (isActive) {
        const epochs = { eligible: 0, active: 0, exit: NEVER, withdrawable: NEVER }
        const rest = {
          balance: GWEI,
          effectiveBalance: GWEI,
          isSlashed: false,
          isOffline: false,
          inactivityScore: 0,
          earned: 0,
          lost: 0,
        }
        ;(beacon.validators as Map<string, Validator>).set(publicKey, {
          index,
          publicKey,
          withdrawalCredentials,
          ...epochs,
          ...rest,
        })
        continue
      }

      for (let i = 0; i < BETWEEN; i++)
        beacon.deposit({ publicKey: getKey(1e6 * id + i), withdrawalCredentials: toBeHex(0, 32), amount: 32e9 })
      beacon.deposit({ publicKey, withdrawalCredentials, amount: GWEI })
    }

    await set(0n, packed([9, 0], [ACTIVE + QUEUED, 32], [net.ethereum.now, 64]))
    await networkHelpers.setBalance(
      addresses.stakingPool,
      (await net.ethers.provider.getBalance(addresses.stakingPool)) - STAKE,
    )
    await net.ethereum.mine()
  }

  before(async () => {
    net = await startNetwork(await network.create(), { parameters: { ...SMALL, maxLeverage: 10_000_000n } })
    await net.launch()
    await net.stake(STAKE)
    restore = await net.save()
  })
  beforeEach(async () => {
    await restore()
    upkeep = await createUpkeep(net)
  })

  it('proves their balances in several transactions, because one would be too large', async () => {
    await forgePools()

    const before = await net.stakingPool.totalSupply()
    await proveAllBalances(await upkeep.work(), { since: net.ethereum.now })

    const [snapshot, ...calls] = upkeep.sent
    assert.equal(snapshot?.method, 'takeSnapshot')
    assert.ok(calls.length > 1 && calls.length <= 3, `${calls.length} calls`)
    assert.equal(await net.accounting.lastProvenSnapshotId(), 10n)
    assert.ok((await net.stakingPool.totalSupply()) - before < ETH && (await net.stakingPool.totalSupply()) >= before)
  })

  it('withdraws from 80 of them in transactions of 12, which keep the fee of EIP-7002 down', async () => {
    await forgePools()
    await net.request(80n * 480n * ETH)
    for (let turn = 0; turn < 8; turn++) await withdraw(await upkeep.work(), await net.stakingPool.freeEther())
    assert.equal(upkeep.sent.length, 7)
    assert.ok((await net.poolWithdrawals.pendingEther()) + (await net.stakingPool.freeEther()) >= 0n)
  })

  it('claims 1,200 requests, which take too much gas for one transaction', async () => {
    const { staker, withdrawalQueue } = net
    const ids = Array.from({ length: 1_200 }, (_, i) => BigInt(i + 1))
    for (let i = 0; i < ids.length; i += 150)
      await withdrawalQueue.connect(staker).requestWithdrawals(Array(150).fill(ETH), staker.address)
    await net.wait({ epochs: net.parameters.minRequestAge })
    await net.proveBalances()
    for (let i = 0; i < ids.length; i += 32) await withdrawalQueue.finalize()

    const { provider } = net.ethers
    const { chainId } = await provider.getNetwork()
    const known = { addresses: net.addresses, chainId, provider } satisfies Partial<
      Record<keyof ClientNetwork, unknown>
    > as unknown as ClientNetwork
    const calls = await claimInBatches(known, ids, staker.address)
    assert.ok(calls.length > 1)
    for (const call of calls) await staker.sendTransaction(call)
    assert.equal(await withdrawalQueue.balanceOf(staker.address), 0n)
  })
})
