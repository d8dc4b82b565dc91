// Anybody can choose how an operation of several calls is split, and when its calls are sent. Neither may change the
// result.
import assert from 'node:assert/strict'
import { MaxUint256, ZeroHash } from 'ethers'
import { assertNear, ETH } from '#test/support/network/checks.ts'
import { finalizeRequests, move, running, slash } from '#test/support/network/fixtures.ts'
import { getEvents, type Network, STAGE } from '#test/support/network/network.ts'

/** Returns every way to cut a list into consecutive batches. */
function listSplits<T>(items: readonly T[]): T[][][] {
  if (items.length === 0) return [[]]
  return items.flatMap((_, last) =>
    listSplits(items.slice(last + 1)).map((rest) => [items.slice(0, last + 1), ...rest]),
  )
}

/** Runs each variant from the same state, asserts that all have the same result, and returns that. */
async function assertSameResult<V, R>(net: Network, variants: readonly V[], run: (variant: V) => Promise<R>) {
  const restore = await net.save()
  let expected: R | undefined

  for (const [index, variant] of variants.entries()) {
    await restore()

    const result = await run(variant)
    expected ??= result
    assert.deepEqual({ index, result }, { index, result: expected })
  }

  assert.ok(expected !== undefined)
  return expected
}

/** Proves a snapshot in batches of pools, and returns what the proof has decided. */
async function proveInBatches(net: Network, snapshotId: bigint, batches: readonly (readonly number[])[]) {
  for (const batch of batches)
    await net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId, batch[0], batch.length)))

  const [completed] = await net.accounting.queryFilter(net.accounting.filters.BalanceProofCompleted(snapshotId))
  assert.ok(completed !== undefined)
  return {
    assets: completed.args.assets,
    shares: completed.args.totalShares,
    isPaused: await net.stakingPool.isSlashingPaused(),
    payableUntil: await net.accounting.payableUntil(),
    lastPausedAt: await net.accounting.lastPausedAt(),
    lastProofAt: await net.stakingPool.lastProofAt(),
  }
}

/** Slashes a pool together with a tenth of Ethereum, so that its expected penalty exceeds the bonds. */
async function reportMassSlashing(net: Network, poolId: number) {
  await slash(net, [poolId])
  net.beacon.slashStrangers(0.1)
  await net.report(poolId)
}

/** Books a gain, so that pools accrue pay and the upkeep fund is filled. */
async function earnFee(net: Network) {
  await net.addRewards(ETH)
  await net.proveBalances()
}

async function declareWindDown(net: Network) {
  await net.wait({ epochs: net.parameters.windDownAfter + 1n })
  await net.windDown.declare()
}

describe('An operation of several calls', () => {
  describe('proveBalances', () => {
    it('books the same assets and pays the same upkeep in every split, with pools in the entry queue', async () => {
      const net = await running()
      await earnFee(net)
      await net.wait({ days: 3 })
      await move(net, 1, 3n * ETH)
      await move(net, 3, -ETH)
      await net.register(2)

      for (const _ of [4, 5]) {
        await net.stake(250n * ETH)
        await net.requestPool()
      }

      await net.draw()
      for (const poolId of [4, 5]) await net.completeDkg(poolId)
      for (const poolId of [4, 5]) await net.deposit(poolId)

      const snapshotId = await net.snapshot()
      await assertSameResult(net, listSplits([1, 2, 3, 4, 5]), async (batches) => ({
        ...(await proveInBatches(net, snapshotId, batches)),
        upkeep: (await net.payroll.claimableUpkeep(net.deployer, 10)).shares,
      }))
      assert.equal((await net.pools.pool(4)).stage, STAGE.deposited)
    })

    for (const poolId of [1, 2, 3]) {
      it(`pauses for slashed pool ${poolId} in every split, also with overlapping batches`, async () => {
        const net = await running()
        await reportMassSlashing(net, poolId)

        const snapshotId = await net.snapshot()
        await net.accounting.proveSlashings(...(await net.buildSlashingsArgs(snapshotId)))

        const splits = [...listSplits([1, 2, 3]), [[1], [1, 2], [1, 2, 3]]]
        const { isPaused } = await assertSameResult(net, splits, (batches) => proveInBatches(net, snapshotId, batches))
        assert.equal(isPaused, true)
      })
    }

    it('pauses for a snapshot from before the correlated penalty, even if it is proven after it', async () => {
      const net = await running()
      await reportMassSlashing(net, 1)
      await net.toEpoch((await net.pools.pool(1)).penaltyEpoch - 1n)

      const snapshotId = await net.snapshot()
      await net.accounting.proveSlashings(...(await net.buildSlashingsArgs(snapshotId)))

      const { isPaused } = await assertSameResult(net, [0, 1, 200], async (epochs) => {
        await net.wait({ epochs })
        return proveInBatches(net, snapshotId, [[1, 2, 3]])
      })
      assert.equal(isPaused, true)
    })
  })

  it('draw selects the same clusters with any number of steps per call', async () => {
    const net = await running()
    for (const id of [2n, 3n, 5n, 7n, 11n, 13n]) net.absent.add(id)
    await net.advance({ epochs: net.parameters.term }, { proofs: false })
    for (const poolId of [1, 2, 3]) await net.clusters.requestDraw(poolId)
    await net.toSeed()
    await net.wait({ epochs: 1 })

    const drawn = await assertSameResult(net, [1_000, 1, 3, 11], async (steps) => {
      for (let calls = 0; calls < 100 && (await net.clusters.oldestRequest()) !== MaxUint256; calls++)
        await net.clusters.draw(await net.seedProof(), steps)
      return Promise.all([1, 2, 3].map(async (poolId) => [...(await net.clusters.cluster(poolId)).next]))
    })
    assert.equal(drawn.flat().length, 12)
  })

  it('withdrawFromPools asks the same pools for the same amounts in every split', async () => {
    const net = await running()
    await net.request(1_100n * ETH)

    const requests = await assertSameResult(net, listSplits([1, 2, 3]), async (batches) => {
      const events = []
      for (const { length } of batches)
        events.push(
          ...(await getEvents(net.withdrawFromPools(length), net.poolWithdrawals, 'BeaconWithdrawalRequested')),
        )
      return events.map((event) => [...event])
    })
    assert.equal(requests.length, 3)
  })

  it('an exit costs the members nothing, whether or not a partial withdrawal came first', async () => {
    const net = await running()
    const result = await assertSameResult(net, [0n, 400n * ETH], async (partial) => {
      if (partial > 0n) {
        await net.request(partial)
        await net.withdrawFromPools()
        await net.confirmWithdrawal(1)
        await net.advance({ days: 2 })
      }

      await net.request(470n * ETH - partial)
      await net.withdrawFromPools()
      await net.wait({ epochs: 12 })

      const penalties = await getEvents(net.report(1), net.producers, 'BondPenalized')
      return { stage: (await net.pools.pool(1)).stage, penalties }
    })
    assert.deepEqual(result, { stage: STAGE.stopped, penalties: [] })
  })

  it('report charges one poolPenalty for a slashing, whether or not it shows the stage before the closing', async () => {
    const net = await running()
    await slash(net, [1])

    const result = await assertSameResult(net, [true, false], async (isReportedEarly) => {
      if (isReportedEarly) await net.report(1)
      await net.wait({ days: 55 })
      await net.report(1)

      const members = await net.views.producers([...(await net.clusters.getMembers(1))])
      return { stage: (await net.pools.pool(1)).stage, penalties: members.map(({ penalties }) => penalties) }
    })
    assert.deepEqual(result, { stage: STAGE.closed, penalties: Array(4).fill(net.parameters.poolPenalty) })
  })

  it('finalize and claimWithdrawals pay the same total, in whatever instalments the ETH arrives and is claimed', async () => {
    const net = await running()
    const queue = net.withdrawalQueue.connect(net.staker)
    const requestId = await net.request(100n * ETH)
    const { value } = await queue.request(requestId)
    await finalizeRequests(net)

    const before = await net.ethers.provider.getBalance(net.stranger)
    const received = await assertSameResult(net, listSplits([7n * ETH, 33n * ETH, 60n * ETH]), async (batches) => {
      for (const instalments of batches) {
        for (const amount of instalments) {
          await net.addRewards(amount)
          await queue.finalize()
        }

        await queue.claimWithdrawals([requestId], net.stranger)
      }

      return (await net.ethers.provider.getBalance(net.stranger)) - before
    })
    assert.equal(received, value)
  })

  it('redeem pays the same total, however often it is called while ETH and bETH arrive', async () => {
    const net = await running()
    await declareWindDown(net)

    const received = await assertSameResult(net, listSplits([7n * ETH, 1n, 60n * ETH]), async (batches) => {
      let total = 0n

      for (const amounts of batches) {
        for (const amount of amounts) {
          await net.addRewards(amount)
          await net.stakingPool.connect(net.staker).transferShares(net.deployer, 48n * ETH)
        }

        for (const { amount } of await getEvents(net.windDown.redeem(), net.windDown, 'Redeemed')) total += amount
      }

      return total
    })
    assertNear(received, (67n * ETH) / 10n, 1n)
  })

  it('burnUnpaid burns the same shares in every split, also if a pool is repeated', async () => {
    const net = await running()
    await earnFee(net)
    await declareWindDown(net)

    const before = await net.stakingPool.totalShares()
    const after = await assertSameResult(net, listSplits([1, 2, 1]), async (batches) => {
      for (const poolIds of batches) await net.payroll.burnUnpaid(poolIds)
      return net.stakingPool.totalShares()
    })
    assert.ok(after < before)
  })

  it('unlock pays the same earnings, in whatever portions the CDT is taken out', async () => {
    const net = await running()
    await net.cdt.connect(await net.as(net.payroll)).mint(net.deployer, 6n * ETH)
    await net.cdt.approve(net.cdtStaking, 6n * ETH)
    await net.cdtStaking.lock(6n * ETH)
    await net.wait({ epochs: net.parameters.cdtMinLock })
    await earnFee(net)

    const earnings = await assertSameResult(net, [[6n], [1n, 5n], [0n, 3n, 3n]], async (portions) => {
      for (const portion of portions) await net.cdtStaking.unlock(1, portion * ETH)
      return net.stakingPool.sharesOf(net.deployer)
    })
    assert.ok(earnings > 0n)
  })

  it('compactList leaves the same list in every split', async () => {
    const net = await running()
    const leavers = [20, 2, 19]
    await declareWindDown(net)
    for (const producerId of leavers) await net.producers.withdrawBond(producerId)

    const timestamp = (await net.producers.producer(1)).checkedIn + 60n
    const listed = await assertSameResult(net, listSplits(leavers), async (batches) => {
      for (const { length } of batches) await net.producers.compactList(length)

      const listLength = await net.producers.listLength()
      const walk = { seed: ZeroHash, listLength, timestamp, from: 0, to: listLength, max: listLength }
      return (await net.producers.eligible(walk)).found.map(Number).join()
    })
    assert.equal(listed.split(',').length, 17)
  })
})
