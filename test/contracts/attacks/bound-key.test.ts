import assert from 'node:assert/strict'
import type { SecretKey } from '@chainsafe/blst'
import { ssz } from '@lodestar/types'
import { getBytes, id, ZeroHash } from 'ethers'
import { compressed } from '#test/support/contracts/deposits.ts'
import { g1, g2, newKey } from '#test/support/contracts/signatures.ts'
import { assertReverts, ETH, GWEI } from '#test/support/network/checks.ts'
import { noPools } from '#test/support/network/fixtures.ts'
import { type Network, STAGE } from '#test/support/network/network.ts'
import { boundSecret, ORDER, signDeposit, toScalar, toSecretKey } from '#test/support/network/signing.ts'

const GAS = { gasLimit: 1_000_000 }

/** Returns a network whose first pool has its cluster. All members are thieves: the test knows their whole key. */
async function drawn(): Promise<Network> {
  const net = await noPools()
  await net.stake(500n * ETH)
  await net.requestPool()
  await net.draw()
  return net
}

async function keyed(): Promise<Network> {
  const net = await drawn()
  await net.completeDkg(1)
  return net
}

/** Deposits 1 ETH for a key on the real deposit contract, with the thief's credentials. */
function steal({ depositContract, thief, facts }: Network, secret: SecretKey) {
  const credentials = `0x02${'00'.repeat(11)}${thief.address.slice(2).toLowerCase()}`
  const signature = signDeposit(secret, {
    credentials,
    gwei: GWEI,
    genesisForkVersion: facts.genesisForkVersion,
  }).toBytes()
  const data = {
    pubkey: getBytes(compressed(secret)),
    withdrawalCredentials: getBytes(credentials),
    amount: 1e9,
    signature,
  }
  const root = ssz.phase0.DepositData.hashTreeRoot(data)
  return depositContract.connect(thief).deposit(data.pubkey, credentials, signature, root, { value: ETH, ...GAS })
}

/** Puts all transactions of `work` into one block. */
function inOneBlock({ ethereum, ethers }: Network, work: () => Promise<unknown>): Promise<void> {
  return ethereum.inSlot(async () => {
    await ethers.provider.send('evm_setAutomine', [false])

    try {
      await work()
    } finally {
      await ethers.provider.send('evm_mine', [])
      await ethers.provider.send('evm_setAutomine', [true])
    }
  })
}

type Call = Awaited<ReturnType<Network['buildDepositArgs']>>['call']
/** Tries the deposit behind what is in the block so far. */
const tryPending = ({ pools }: Network, call: Call) => pools.deposit.staticCall(...call, { blockTag: 'pending' })

/** Asserts that the beacon chain has given the first pool our credentials, and so many ETH. */
async function assertOurs(net: Network, ether: number): Promise<void> {
  await net.wait({ epochs: 12 })

  const { withdrawalCredentials, balance } = await net.getValidator(1)
  assert.deepEqual(withdrawalCredentials, await net.stakingPool.withdrawalCredentials())
  assert.equal(balance, ether * 1e9)
}

describe('Thieves that know a whole group key', () => {
  it('A01 A04 take nothing by depositing first for it, and for each key that the pool is about to get', async () => {
    const net = await keyed()
    await steal(net, await net.getGroupSecret(1))

    for (let i = 0; i < 3; i++) {
      const { call, secret } = await net.buildDepositArgs(1)
      await steal(net, secret)
      await assertReverts(net.pools.deposit(...call), 'StaleDeposit')

      // The expected block number and deposit count only make a late call revert cheaply. Correct ones do not help the
      // thieves.
      const [, , parentNumber, depositCount] = (await net.buildDepositArgs(1)).call
      await assertReverts(net.pools.deposit(1, call[1], parentNumber, depositCount, call[4]), 'InvalidDepositSignature')
    }

    await net.deposit(1)
    await assertOurs(net, 480)
    assert.equal(net.beacon.getTotalOwed(net.thief.address), 4e9)
  })

  it('A01 take nothing by depositing first in the same block', async () => {
    const net = await keyed()
    const { call, secret } = await net.buildDepositArgs(1)
    const corrected: Call = [call[0], call[1], call[2], call[3] + 1n, call[4]]
    await inOneBlock(net, async () => {
      await tryPending(net, call)
      await steal(net, secret)
      await assertReverts(tryPending(net, call), 'StaleDeposit')
      await assertReverts(tryPending(net, corrected), 'InvalidDepositSignature')
      await net.pools.deposit(...corrected, GAS)
    })
    assert.equal((await net.pools.pool(1)).stage, STAGE.requested)
    assert.equal(await net.stakingPool.allocatedEther(), 480n * ETH)
  })

  it('A01 A74 make a gift by depositing right behind the pool, in the same block', async () => {
    const net = await keyed()
    const { call, secret } = await net.buildDepositArgs(1)
    await inOneBlock(net, async () => {
      await net.pools.deposit(...call, GAS)
      await steal(net, secret)
    })
    await assertOurs(net, 481)
  })

  it('A01 cannot use the signature again after a reorganization: not on another parent, nor behind as many other deposits', async () => {
    const net = await keyed()
    const restore = await net.save()
    await net.ethereum.mine()

    const onParent = await net.save()
    // On the first branch a stranger's deposit comes before the pool's, and the pool's key becomes public.
    let first: Awaited<ReturnType<Network['buildDepositArgs']>> | undefined
    await inOneBlock(net, async () => {
      const { call, terms } = await net.buildDepositArgs(1)
      await steal(net, newKey())

      const depositRoot = await net.depositContract.get_deposit_root({ blockTag: 'pending' })
      const parentHash = (await net.ethers.provider.getBlock('latest'))?.hash ?? ''
      const secret = boundSecret(net.verifier(net.pools), await net.getGroupSecret(1), {
        poolId: 1,
        parentHash,
        depositRoot,
      })
      first = { call: [1, call[1], call[2], call[3] + 1n, g2(signDeposit(secret, terms))], secret, terms }
      await net.pools.deposit(...first.call, GAS)
    })

    const { call, secret } = first ?? assert.fail()
    assert.equal(await net.pools.publicKey(1), compressed(secret))

    await onParent()
    await inOneBlock(net, async () => {
      await steal(net, secret)
      await assertReverts(tryPending(net, call), 'InvalidDepositSignature')
    })
    await restore()
    await steal(net, secret)
    await assertReverts(net.pools.deposit(...call), 'InvalidDepositSignature')
  })

  it('A01 cannot register the key elsewhere first, because any other parent block gives another key', async () => {
    const net = await keyed()
    const restore = await net.save()
    await net.ethereum.mine()

    const { call, secret } = await net.buildDepositArgs(1)
    await restore()
    // This block names the key, as a registration would (EIP-8205). Its number and its deposits are the same.
    await net.thief.sendTransaction({ to: net.stranger, data: compressed(secret) })
    await assertReverts(net.pools.deposit(...call), 'InvalidDepositSignature')
  })

  it('A01 cannot choose the group key afterwards, so that the pool gets a key that they have used', async () => {
    const net = await drawn()
    const used = newKey()
    await steal(net, used)

    const history = {
      poolId: 1,
      parentHash: id('even if they knew it'),
      depositRoot: await net.depositContract.get_deposit_root(),
    }
    const getTweak = (secret: SecretKey) =>
      toScalar(boundSecret(net.verifier(net.pools), secret, history)) + ORDER - toScalar(secret)
    const groupSecret = toSecretKey(toScalar(used) + 2n * ORDER - getTweak(used))
    assert.notEqual(getTweak(groupSecret) % ORDER, getTweak(used) % ORDER)

    await net.completeDkg(1, { groupSecret })

    // Now they know the block, and bring the group key that would fit.
    const { call, secret, terms } = await net.buildDepositArgs(1)
    const fitting = toSecretKey(toScalar(used) + toScalar(groupSecret) + ORDER - toScalar(secret))
    const signature = g2(signDeposit(used, terms))
    await assertReverts(
      net.pools.deposit(1, g1(fitting.toPublicKey()), call[2], call[3], signature),
      'WrongGroupKey',
      1,
    )
    await assertReverts(net.pools.deposit(1, call[1], call[2] + 1, call[3], signature), 'InvalidDepositSignature')
  })

  it('A03 cannot make infinity the group key, whose bound key everybody would know', async () => {
    const net = await drawn()
    const infinity = { xHi: ZeroHash, xLo: ZeroHash, yHi: ZeroHash, yLo: ZeroHash }
    const result = await net.signCeremonyResult(1, { groupKey: `0xc0${'00'.repeat(47)}` })
    await assertReverts(net.ceremonies.completeDkg(1, infinity, result), 'InvalidGroupKey')

    // Before a key is registered, no key fits.
    const parentNumber = await net.ethers.provider.getBlockNumber()
    await assertReverts(
      net.pools.deposit(1, infinity, parentNumber, 0, g2(newKey().sign(getBytes(ZeroHash)))),
      'WrongGroupKey',
      1,
    )
  })

  it('A03 get no ETH out with a signature that the beacon chain would drop', async () => {
    const net = await keyed()
    const changes = [{ credentials: id('others') }, { gwei: 479n * GWEI }, { genesisForkVersion: '0x00000002' }]

    for (const change of changes) {
      const { call, secret, terms } = await net.buildDepositArgs(1)
      const signature = g2(signDeposit(secret, { ...terms, ...change }))
      await assertReverts(net.pools.deposit(1, call[1], call[2], call[3], signature), 'InvalidDepositSignature')
    }

    const { call, terms } = await net.buildDepositArgs(1)
    const unbound = g2(signDeposit(await net.getGroupSecret(1), terms))
    await assertReverts(net.pools.deposit(1, call[1], call[2], call[3], unbound), 'InvalidDepositSignature')
  })

  it('A02 get nothing from the group key of another pool: its signature does not fit, and no two pools share a key', async () => {
    const net = await keyed()
    await net.stake(40n * ETH)
    await net.requestPool()
    await net.draw()
    await net.completeDkg(2, { groupSecret: await net.getGroupSecret(1) })

    const [, groupKey, ...rest] = (await net.buildDepositArgs(1)).call
    await assertReverts(net.pools.deposit(2, groupKey, ...rest), 'InvalidDepositSignature')
    for (const poolId of [1, 2]) await net.deposit(poolId)
    assert.notEqual(await net.pools.publicKey(1), await net.pools.publicKey(2))
  })
})
