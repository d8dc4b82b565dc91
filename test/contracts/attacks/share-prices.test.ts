// Bonds are held in shares, while penalties, losses and limits are in wei. At a share price of 1 both are the same
// number, so a rule that takes one for the other passes its tests. Here each rule runs far above and far below 1.
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import { parseEther } from 'ethers'
import { createCeremony } from '#test/support/contracts/dealings.ts'
import { assertNear, assertReverts, ETH, GWEI } from '#test/support/network/checks.ts'
import { derive, getSharePrice, shared } from '#test/support/network/fixtures.ts'
import { type Network, NO_QUEUE, SMALL } from '#test/support/network/network.ts'

const eth = parseEther
const FAULT_SLASHED = 2n
/** The wei that rounding may cost in a few conversions. */
const ROUNDING = 50n

/** Plays a balance proof that finds a gain or a loss of `change`. All amounts are in wei. */
async function book(net: Network, { change = 0n, proven = 0n, expectedPenalty = 0n }): Promise<void> {
  await net.addRewards(change)

  const { balance, netDeposits } = await net.stakingPool.cashPosition()
  const pool = net.stakingPool.connect(await net.as(net.accounting))
  await pool.bookProfit(balance - netDeposits, proven, net.ethereum.now, expectedPenalty)
}

/** A new deployment in which a gain reaches the price within `releaseTime`, however large it is. */
const deployed = shared({ parameters: { ...SMALL, maxGrowth: 1_000_000n }, rules: NO_QUEUE }, async () => {})

/**
 * Returns a fixture with six bonds of 4 ETH, a staker with 76 ETH and no reserve. A gain or loss (wei) on the 1 gwei of
 * dead shares moves the price before anybody deposits, so these amounts are the same at every price.
 */
const launchAfter = (change: bigint) =>
  derive(deployed, async (net) => {
    await book(net, { change, proven: ETH })
    await net.wait({ epochs: net.parameters.releaseTime })
    await net.launch()
    await net.stake(eth('76'))
  })

const PRICES = [
  { price: '3.23', load: launchAfter(3_300_000_007n) },
  { price: '0.31', load: launchAfter(-690_000_007n) },
]

const penalize = async (net: Network, ids: number[], amount: bigint) =>
  net.producers.connect(await net.as(net.pools)).penalize(ids, amount, FAULT_SLASHED)
const leave = async (net: Network, id: number) =>
  net.producers.connect(await net.as(net.getMember(id).owner)).leaveNetwork(id)
const readBondValue = async (net: Network, id: number) =>
  net.stakingPool.getPooledEthByShares((await net.producers.producer(id)).shares)

async function isPausedBy(net: Network, expectedPenalty: bigint): Promise<boolean> {
  await book(net, { expectedPenalty })
  return net.stakingPool.isSlashingPaused()
}

/** Asserts that the ledger of bonds counts exactly the shares that its contract holds. */
async function assertLedgerIsBacked({ stakingPool, producers }: Network): Promise<void> {
  assert.equal(await stakingPool.sharesOf(producers), await producers.totalBondShares())
}

/** The tests of each function in which the shares of bonds meet wei. */
const RULES: Readonly<Record<string, (load: () => Promise<Network>) => void>> = {
  'Bonds._addBond'(load) {
    it('credits a new bond with the shares that its ETH buys', async () => {
      const net = await load()

      await net.register()

      assertNear(await readBondValue(net, 7), eth('4'), ROUNDING)
      await assertLedgerIsBacked(net)
    })

    it('charges a new bond nothing for an earlier loss', async () => {
      const net = await load()
      await book(net, { change: -eth('18') })

      await net.register()

      assertNear(await readBondValue(net, 7), eth('4'), ROUNDING)
    })

    it('reduces the penalties by the ETH of a top-up', async () => {
      const net = await load()
      await penalize(net, [1], eth('3'))

      await net.producers.addBond(1, { value: ETH })

      assert.equal((await net.producers.producer(1)).penalties, eth('2'))
    })
  },

  'Bonds.penalize'(load) {
    it('A28 moves the ETH of the penalty from each member’s bond to the reserve', async () => {
      const net = await load()

      await penalize(net, [1, 2], ETH)

      assertNear(await readBondValue(net, 1), eth('3'), ROUNDING)
      assertNear(await readBondValue(net, 2), eth('3'), ROUNDING)
      assertNear(await net.stakingPool.reserve(), eth('2'), ROUNDING)
      await assertLedgerIsBacked(net)
    })

    it('A28 takes no more than the whole bond', async () => {
      const net = await load()

      await penalize(net, [1], eth('5'))

      assert.equal(await readBondValue(net, 1), 0n)

      assertNear(await net.stakingPool.reserve(), eth('4'), ROUNDING)
      await assertLedgerIsBacked(net)
    })
  },

  'Bonds.penalizeReported'(load) {
    const convicted = derive(load, async (net) => {
      await net.requestPool()
      await net.draw()

      const ceremony = await createCeremony(net, 1)
      const dealing = ceremony.dealBadly(2, 3)
      await ceremony.dispute(dealing, ceremony.complain(dealing, 3))
      return { reporter: net.deployer }
    })

    it('takes 1 ETH for a bad dealing, of which the reporter gets a twentieth and the reserve the rest', async () => {
      const { stakingPool, producers, reporter } = await convicted()

      assertNear(await stakingPool.balanceOf(producers), eth('23'), ROUNDING)
      assertNear(await stakingPool.balanceOf(reporter), eth('0.05'), ROUNDING)
      assertNear(await stakingPool.reserve(), eth('0.95'), ROUNDING)
    })

    it('pays out and burns exactly the shares that leave the bonds', async () => {
      await assertLedgerIsBacked(await convicted())
    })
  },

  'Producers.producer'(load) {
    it('shows the bond in shares and the penalties in wei', async () => {
      const net = await load()
      await penalize(net, [1], ETH)

      const { shares, penalties } = await net.producers.producer(1)

      assertNear(shares, await net.stakingPool.getSharesByPooledEth(eth('3')), ROUNDING)
      assert.equal(penalties, ETH)
    })
  },

  'Producers.checkIn'(load) {
    it('accepts a producer with penalties of 2 ETH, which is half a bond', async () => {
      const net = await load()
      await penalize(net, [1], eth('2'))

      await assert.doesNotReject(net.checkIn([net.getMember(1)]))
    })

    it('refuses a producer with penalties of more than 2 ETH', async () => {
      const net = await load()
      await penalize(net, [1], eth('2') + 1n)

      await assertReverts(net.checkIn([net.getMember(1)]), 'PenaltiesTooHigh', 1, eth('2') + 1n)
    })
  },

  'Producers.addBond'(load) {
    const afterLoss = derive(load, async (net) => {
      await book(net, { change: -eth('6') })
      return { missing: eth('4') - (await readBondValue(net, 1)) }
    })

    it('accepts the ETH that the bond lacks, plus a hundredth of a bond', async () => {
      const net = await afterLoss()

      await net.producers.addBond(1, { value: net.missing + eth('0.04') })

      assertNear(await readBondValue(net, 1), eth('4.04'), ROUNDING)
    })

    it('refuses a top-up that exceeds the lacking ETH by more than a hundredth of a bond', async () => {
      const { producers, missing } = await afterLoss()
      const value = missing + eth('0.04') + 1n

      await assertReverts(producers.addBond(1, { value }), 'BondTooLarge', missing, value)
    })
  },

  'Producers.withdrawBond'(load) {
    it('gives the owner exactly the shares of the bond', async () => {
      const net = await load()
      const { owner, shares } = await net.producers.producer(1)
      await leave(net, 1)
      await net.wait({ epochs: net.parameters.unbondingPeriod })

      await net.producers.withdrawBond(1)

      assert.equal(await net.stakingPool.sharesOf(owner), shares)

      await assertLedgerIsBacked(net)
    })
  },

  'StakingPool._absorbLoss'(load) {
    for (const { loss, bonds, stake } of [
      { loss: '18', bonds: '6', stake: '76' },
      { loss: '30', bonds: '0', stake: '70' },
    ]) {
      it(`A49 leaves the bonds ${bonds} ETH and the staker ${stake} ETH after a loss of ${loss} ETH`, async () => {
        const net = await load()

        await book(net, { change: -eth(loss) })

        assertNear(await net.stakingPool.balanceOf(net.producers), eth(bonds), ROUNDING)
        // The dead shares bear a part of a loss that reaches the price.
        assertNear(await net.stakingPool.balanceOf(net.staker), eth(stake), GWEI)
        await assertLedgerIsBacked(net)
      })
    }

    it('takes from the bonds only the ETH that the reserve lacks', async () => {
      const net = await load()
      // After the fee, 9 ETH of this gain are in the reserve.
      await book(net, { change: eth('10') })

      await book(net, { change: -eth('11') })

      assertNear(await net.stakingPool.balanceOf(net.producers), eth('22'), ROUNDING)
    })

    for (const [behaviour, left, kept] of [
      ['keeps bonds of which just over a millionth is left', eth('0.000025'), eth('0.000025')],
      ['voids bonds of which just under a millionth is left', eth('0.000023'), 0n],
    ] as const) {
      it(behaviour, async () => {
        const net = await load()

        await book(net, { change: left - eth('24') })

        assertNear(await net.stakingPool.balanceOf(net.producers), kept, ROUNDING)
      })
    }
  },

  'StakingPool._maxDeposit'(load) {
    it('A88 leaves room for 24 times the value of the bonds of producers that have not left', async () => {
      const net = await load()

      await leave(net, 1)

      const room = 24n * eth('20') - (await net.stakingPool.totalSupply())
      assertNear(await net.stakingPool.maxDeposit(), room, 24n * ROUNDING)
    })
  },

  'StakingPool._needsPause'(load) {
    it('pauses only for an expected penalty above the value of the bonds', async () => {
      const net = await load()
      const cover = await net.stakingPool.balanceOf(net.producers)

      assert.equal(await isPausedBy(net, cover), false)
      assert.equal(await isPausedBy(net, cover + 1n), true)
    })

    it('does not count the bond of a producer that has left as cover', async () => {
      const net = await load()

      await leave(net, 1)

      assert.equal(await isPausedBy(net, eth('20') - ROUNDING), false)
      assert.equal(await isPausedBy(net, eth('20') + ROUNDING), true)
    })

    it('pauses a network without bonds only for an expected penalty above the exit fee on all ETH', async () => {
      const net = await load()
      await book(net, { change: -eth('24') })

      const exitFee = ((await net.stakingPool.totalSupply()) * net.parameters.exitFee) / 10_000n

      assert.equal(await isPausedBy(net, exitFee), false)
      assert.equal(await isPausedBy(net, exitFee + ROUNDING), true)
    })
  },

  'StakingPool.beginWindDown'(load) {
    it('burns all bonds into the reserve during a slashing pause', async () => {
      const net = await load()
      await book(net, { expectedPenalty: eth('100') })

      await net.stakingPool.connect(await net.as(net.windDown)).beginWindDown()

      assert.equal(await net.producers.totalBondShares(), 0n)

      assertNear(await net.stakingPool.reserve(), eth('24'), ROUNDING)
      await assertLedgerIsBacked(net)
    })
  },
}

/** Returns `Contract.function` for each function that reads the shares of bonds, or buys, converts or moves them. */
function findRulesOnBonds(): string[] {
  return globSync('contracts/**/*.sol').flatMap((path) => {
    // Inside the ledger, every call to the staking pool is about shares, except for flags such as `isWoundDown`.
    const usesShares = path.startsWith('contracts/producers/')
      ? /STAKING_POOL\.(?!is)|_bondState\(/
      : /\.(\w+BondShares|coverLoss)\(/
    return [...readFileSync(path, 'utf8').matchAll(/^ {4}function (\w+)([^;{]*\{.*?)^ {4}\}/gms)]
      .filter(([, , body = '']) => usesShares.test(body))
      .map(([, name]) => `${basename(path, '.sol')}.${name}`)
  })
}

describe('The rules on bonds and pauses', () => {
  it('are tested below for every function that uses the shares of bonds', () => {
    assert.deepEqual(Object.keys(RULES).sort(), findRulesOnBonds().sort())
  })

  for (const { price, load } of PRICES) {
    describe(`at a share price of ${price}`, () => {
      it('start from a network that has this price', async () => {
        assertNear(await getSharePrice(await load()), eth(price), eth('0.01'))
      })

      for (const [name, defineTests] of Object.entries(RULES)) describe(name, () => defineTests(load))
    })
  }
})
