import assert from 'node:assert/strict'
import { expect } from 'chai'
import { parseEther, Wallet } from 'ethers'
import { network } from 'hardhat'
import type { StakingPool } from '../../../typechain-types/contracts/staking/StakingPool.ts'
import type { WithdrawalQueue } from '../../../typechain-types/contracts/staking/WithdrawalQueue.ts'
import { at } from '../../support/at.ts'
import { deployMoney } from '../../support/network/money.ts'

const eth = parseEther
const connection = await network.create({ override: { allowBlocksWithSameTimestamp: true } })
const { networkHelpers, ethers } = connection

/** A staker with 30 ETH, and no pools. */
const staked = async () => {
  const money = await deployMoney(connection, { maxGrowth: 0n }, { shardCommitteePeriod: 4, epochsPerSlashingsVector: 64 })
  const [owner, friend] = [at(money.signers, 2), at(money.signers, 3)]
  const pool = money.contractOf('stakingPool', owner) as unknown as StakingPool
  const queue = money.contractOf('withdrawalQueue', owner) as unknown as WithdrawalQueue
  await money.next()
  await pool.deposit({ value: eth('30') })
  const counts = money.contractOf('counts')
  /** Takes a snapshot, and returns what counts it and so pays requests. */
  const snapshot = async () => {
    money.toEpoch(money.epoch() + 1)
    await money.next()
    const id: bigint = await counts.getFunction('snapshot').staticCall()
    await money.next()
    await counts.getFunction('snapshot')()
    const state = await money.publishState({})
    const proof = { state: state.state, balances: state.balances([]), records: [], payload: [] }
    return async () => {
      await money.next()
      return counts.getFunction('count')(id, 1, 1, proof)
    }
  }
  return { money, pool, queue, owner, friend, snapshot }
}
const load = () => networkHelpers.loadFixture(staked)

describe('WithdrawalQueue', () => {
  it('pays a request once, to the owner of its token alone', async () => {
    const { pool, queue, owner, friend, snapshot } = await load()
    await queue.requestWithdrawal(eth('10'))
    assert.equal(await pool.sharesOf(queue), eth('10'))
    assert.equal(await pool.sharesOf(owner), eth('20'))
    await expect(queue.claimWithdrawal(1n)).to.be.revertedWithCustomError(queue, 'NothingToClaim').withArgs(1n)
    const count = await snapshot()
    await expect(count()).to.emit(queue, 'WithdrawalPaid').withArgs(1n, eth('10'), true)
    await queue.transferFrom(owner, friend, 1n)
    await expect(queue.claimWithdrawal(1n))
      .to.be.revertedWithCustomError(queue, 'NotRequestOwner')
      .withArgs(1n, friend.address, owner.address)
    await expect(queue.connect(friend).claimWithdrawal(1n)).to.changeEtherBalance(ethers, friend, eth('10'))
    await expect(queue.connect(friend).claimWithdrawal(1n)).to.be.revertedWithCustomError(queue, 'ERC721NonexistentToken')
  })

  it('pays what there is, and the rest later', async () => {
    const { money, pool, queue, snapshot } = await load()
    await queue.requestWithdrawal(eth('20'))
    const count = await snapshot()
    // Meanwhile most of the ETH went into pools.
    await networkHelpers.setBalance(await pool.getAddress(), eth('5'))
    await expect(count()).to.emit(queue, 'WithdrawalPaid').withArgs(1n, eth('5'), false)
    const { claimable, value, shares, isPaid } = await queue.request(1n)
    assert.deepEqual([claimable, value, shares, isPaid], [eth('5'), eth('15'), eth('15'), false])
    await expect(queue.claimWithdrawal(1n)).to.emit(queue, 'WithdrawalClaimed').withArgs(1n, at(money.signers, 2).address, eth('5'))
    await expect(queue.claimWithdrawal(1n)).to.be.revertedWithCustomError(queue, 'NothingToClaim')
    await money.give(eth('4'))
    await queue.finalize()
    await money.give(eth('40'))
    assert.equal(await queue.finalize.staticCall(), 1n)
    await queue.finalize()
    assert.equal((await queue.request(1n)).claimable, eth('15'))
    assert.equal(await queue.nextRequestId(), 2n)
    assert.equal(await queue.finalize.staticCall(), 0n)
  })

  it('pays nothing for a request that is younger than the last counted snapshot', async () => {
    const { money, queue, snapshot } = await load()
    const count = await snapshot()
    await money.next()
    await queue.requestWithdrawal(eth('10'))
    await count()
    await queue.finalize()
    assert.equal((await queue.request(1n)).claimable, 0n)
  })

  it('makes requests for somebody else, and finds them by their owner', async () => {
    const { queue, owner, friend, snapshot } = await load()
    await queue.requestWithdrawal(eth('1'))
    await queue.requestWithdrawals([eth('2'), eth('3')], friend)
    assert.deepEqual([...(await queue.requestsOf(friend, 1n, 10n))], [2n, 3n])
    assert.deepEqual([...(await queue.requestsOf(owner, 1n, 10n))], [1n])
    assert.deepEqual([...(await queue.requestsOf(friend, 3n, 1n))], [3n])
    // Others come first.
    await expect(queue.connect(friend).claimWithdrawal(3n)).to.be.revertedWithCustomError(queue, 'NothingToClaim').withArgs(3n)
    await (await snapshot())()
    const receiver = Wallet.createRandom().address
    await queue.connect(friend).claimWithdrawals([2n, 3n], receiver)
    assert.equal(await ethers.provider.getBalance(receiver), eth('5'))
  })

  it('A29 keeps the ETH of a receiver that refuses it', async () => {
    const { money, queue, snapshot } = await load()
    await queue.requestWithdrawal(eth('1'))
    await (await snapshot())()
    const refusing = await money.contractOf('counts').getAddress()
    await expect(queue.claimWithdrawals([1n], refusing))
      .to.be.revertedWithCustomError(queue, 'PaymentRefused')
      .withArgs(refusing, eth('1'))
    assert.equal((await queue.request(1n)).claimable, eth('1'))
  })

  it('takes ETH from the staking pool alone, and gives no shares back before the end', async () => {
    const { pool, queue, owner } = await load()
    await queue.requestWithdrawal(eth('1'))
    await expect(queue.receivePayments({ value: 1n }))
      .to.be.revertedWithCustomError(queue, 'NotAllowed')
      .withArgs(owner.address)
    await expect(queue.takeBack(1n)).to.be.revertedWithCustomError(pool, 'NotWoundDown')
  })

  it('describes a request for wallets', async () => {
    const { queue, snapshot } = await load()
    await queue.requestWithdrawal(eth('1'))
    const described = async () => {
      const [head, body = ''] = (await queue.tokenURI(1n)).split(',')
      assert.equal(head, 'data:application/json;base64')
      return JSON.parse(Buffer.from(body, 'base64').toString()) as { name: string; attributes: { value: string }[] }
    }
    const waiting = await described()
    assert.equal(waiting.name, 'Open Pools withdrawal 1')
    assert.deepEqual(
      waiting.attributes.map(({ value }) => value),
      ['waiting for ETH', `${eth('1')}`, '0'],
    )
    await (await snapshot())()
    assert.deepEqual(
      (await described()).attributes.map(({ value }) => value),
      ['ready to claim', `${eth('1')}`, `${eth('1')}`],
    )
    await expect(queue.tokenURI(2n)).to.be.revertedWithCustomError(queue, 'ERC721NonexistentToken')
  })
})
