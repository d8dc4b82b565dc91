import assert from 'node:assert/strict'
import { ZeroHash } from 'ethers'
import { network } from 'hardhat'
import { assertGasBelow } from '#test/support/contracts/gas-bounds.ts'
import { assertNear, assertReverts, ETH, GWEI } from '#test/support/network/checks.ts'
import { move, noPools, running, slash } from '#test/support/network/fixtures.ts'
import { getEvents, getReceipt, type Network, SMALL, STAGE, startNetwork } from '#test/support/network/network.ts'

/** Completes a balance proof. Returns the wei that it has found. */
async function proveAssets(net: Network, snapshotId?: bigint): Promise<bigint> {
  const sent = net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId ?? (await net.snapshot()))))
  return (await getEvents(sent, net.accounting, 'BalanceProofCompleted'))[0]?.[1]
}

/** Returns the three running pools, and two more that wait in an entry queue of two days. All ETH together are 2,400. */
async function withQueued(): Promise<Network> {
  const net = await running()
  net.beacon.change({ entryQueueDays: 2 })
  await net.register(6)
  await net.stake(936n * ETH)
  await net.makePools(2)
  await net.wait({ epochs: 1 })
  return net
}

describe('Accounting', () => {
  it('A14 A62 a balance proof is refused that is unknown, done, or older than a completed one; open ones delay nothing', async () => {
    const net = await running()
    const old = await net.snapshot()
    const done = await net.snapshot()
    const next = await net.snapshot()
    await net.accounting.proveBalances(...(await net.buildProofArgs(old, 1, 1)))
    const [, first, length, proof] = await net.buildProofArgs(done)
    await net.accounting.proveBalances(done, first, length, proof)
    for (const id of [old, done, next + 1n, 0n])
      await assertReverts(net.accounting.proveBalances(id, first, length, proof), 'ObsoleteSnapshot', id, done)
    await proveAssets(net, next)
    assert.equal(await net.accounting.lastProvenSnapshotId(), next)
  })

  it('A42 A56 a balance proof takes no other state than that of its snapshot, and none after 8,191 slots', async () => {
    const net = await running()
    const before = await net.snapshot()
    const snapshotId = await net.snapshot()
    const after = await net.snapshot()
    const own = await net.buildProofArgs(snapshotId)
    for (const other of [before, after]) {
      const [, ...rest] = await net.buildProofArgs(other)
      await assertReverts(net.accounting.proveBalances(snapshotId, ...rest), 'HeaderMismatch')
    }
    await net.wait({ epochs: 256 })
    await assertReverts(net.accounting.proveBalances(...own), 'RootUnavailable')
  })

  it('A57 refuses a snapshot right after a missing payload, whose withdrawals have left the validators but not arrived', async () => {
    const net = await running()
    const [snapshotId, first, length, proof] = await net.buildProofArgs(await net.snapshot())
    await assertReverts(
      net.accounting.proveBalances(snapshotId, first, length, { ...proof, payload: [] }),
      'BlockHashProofNeeded',
      true,
    )
    await net.request(100n * ETH)
    await net.withdrawFromPools()
    await net.confirmWithdrawal(1)
    await net.ethereum.mine(Number((await net.poolWithdrawals.lastBeaconWithdrawal(1)).dueEpoch) * 32 - 1)
    await net.ethereum.missPayload()
    assertNear(BigInt((await net.getValidator(1)).balance) * GWEI, 380n * ETH, ETH)
    await assertReverts(net.proveBalances(), 'PayloadMissing')
    assert.equal(await proveAssets(net), 1_440n * ETH)
  })

  it('A37 ETH that arrives while several balance proofs are open is counted once', async () => {
    const net = await noPools()
    const { stakingPool, accounting } = net
    const booked = async () => (await stakingPool.totalSupply()) + (await stakingPool.reserve()) - GWEI
    const first = await net.snapshot()
    await net.addRewards(ETH)
    await net.stake(10n * ETH)
    const second = await net.snapshot()
    const third = await net.snapshot()
    await net.stake(100n * ETH)
    await proveAssets(net, first)
    assert.equal(await booked(), 134n * ETH)
    for (const snapshotId of [second, third]) {
      await proveAssets(net, snapshotId)
      assert.equal(await booked(), 135n * ETH)
    }
    const history = await accounting.history(0n, 100n)
    assert.equal(history.length, Number(await accounting.historyLength()))
    assert.deepEqual(
      [String(await accounting.history(1n, 1n)), (await accounting.history(100n, 1n)).length],
      [String(history[1]), 0],
    )
    assert.equal(history.at(-1)?.timestamp, (await accounting.getSnapshot(third)).timestamp)
  })

  it('A50 a balance proof in pieces finds what one call would: pieces may overlap, and leave no gap', async () => {
    const net = await withQueued()
    await move(net, 2, ETH)
    const snapshotId = await net.snapshot()
    const prove = async (first: number, length: number) =>
      net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId, first, length)))
    await assertReverts(prove(2, 1), 'NothingToProve', 1)
    await prove(1, 2)
    await assertReverts(prove(1, 2), 'NothingToProve', 3)
    await prove(2, 3)
    await assertReverts(prove(2, 3), 'NothingToProve', 5)
    assert.equal(await net.stakingPool.reserve(), 0n)
    assert.equal((await net.accounting.getProofTargets(snapshotId, 100, 1, 0)).validators.length, 0)
    assert.equal(await proveAssets(net, snapshotId), 2_401n * ETH)
  })

  for (const layout of ['progressive', 'fixed'] as const) {
    it(`A38 A58 a deposit is counted once at each step from its request to its index, in a ${layout} state`, async () => {
      const net = await startNetwork(await network.create(), {
        parameters: SMALL,
        rules: { layout, entryQueueDays: 1, reward: 0 },
      })
      await net.launch()
      await net.stake(76n * ETH)
      const all = 100n * ETH + GWEI
      await net.requestPool()
      await net.draw()
      await net.completeDkg(1)
      const snapshots = [await net.snapshot()]
      await net.deposit(1)
      for (let block = 0; block < 3; block++) snapshots.push(await net.snapshot())
      const queued = async (snapshotId: bigint) =>
        (await net.accounting.getProofTargets(snapshotId, 1, 1, 0)).queued.length
      assert.deepEqual(await Promise.all(snapshots.map(queued)), [0, 0, 1, 1])
      for (const snapshotId of snapshots) assert.equal(await proveAssets(net, snapshotId), all)

      // The pool gets its index after this snapshot, from a later state.
      await net.wait({ epochs: 200 })
      const early = await net.snapshot()
      const prepared = await net.buildProofArgs(early)
      await net.wait({ epochs: 40 })
      await net.report(1)
      assert.equal(await queued(early), 0)
      assert.equal(
        (await getEvents(net.accounting.proveBalances(...prepared), net.accounting, 'BalanceProofCompleted'))[0]?.[1],
        all,
      )
      await move(net, 1, ETH)
      const [snapshotId, first, length, proof] = await net.buildProofArgs(await net.snapshot())
      const payload = layout === 'fixed' ? [{ blockHash: ZeroHash, branch: [] }] : []
      await assertReverts(
        net.accounting.proveBalances(snapshotId, first, length, { ...proof, payload }),
        'BlockHashProofNeeded',
        layout !== 'fixed',
      )
      assert.equal(await proveAssets(net, snapshotId), all + ETH)
    })
  }

  it('A58 a pool without an index counts only by its own entry in the queue', async () => {
    const net = await withQueued()
    const withdrawalCredentials = await net.stakingPool.withdrawalCredentials()
    const own = { publicKey: await net.pools.publicKey(4), withdrawalCredentials, amount: 480e9 }
    const others = [
      { ...own, amount: 479e9 },
      { ...own, withdrawalCredentials: ZeroHash },
    ]
    for (const deposit of others) net.beacon.deposit(deposit)
    const [snapshotId, first, length, proof] = await net.buildProofArgs(await net.snapshot())
    const { state } = await net.ethereum.stateAt()
    const count = (changes: object) => net.accounting.proveBalances(snapshotId, first, length, { ...proof, ...changes })
    const fifth = Number(proof.deposits.deposits[1]?.position)
    await assertReverts(count({ queued: [5n], deposits: state.pendingDeposits([fifth]) }), 'DepositNotProven', 4)
    await assertReverts(count({ queued: [5n, 4n] }), 'DepositNotProven', 4)
    await assertReverts(count({ queued: [4n] }), 'WrongQueuedCount', 2, 1)
    for (const deposit of others) {
      const deposits = state.pendingDeposits([fifth, state.findDeposit(deposit) ?? 0])
      await assertReverts(count({ queued: [5n, 4n], deposits }), 'DepositNotProven', 4)
    }
    await assertReverts(
      count({ deposits: { ...proof.deposits, leaves: proof.deposits.leaves.toReversed() } }),
      'DepositsNotProven',
    )
    // Entries that nobody needs do no harm.
    const positions = [
      ...proof.deposits.deposits.map(({ position }) => Number(position)),
      ...others.map((other) => state.findDeposit(other) ?? 0),
    ]
    await count({ queued: [4n, 5n, 1n, 6n], deposits: state.pendingDeposits(positions) })
    assert.equal(await net.accounting.lastProvenSnapshotId(), snapshotId)
  })

  it("A58 A74 a stranger's copy of a deposit counts for no more than the gift that it is, and hides no other pool", async () => {
    const net = await withQueued()
    await net.wait({ days: 1 })
    const withdrawalCredentials = await net.stakingPool.withdrawalCredentials()
    net.beacon.deposit({ publicKey: await net.pools.publicKey(4), withdrawalCredentials, amount: 480e9 })
    await net.wait({ days: 1.5 })
    // Both pools have their validators. The copy lets the prover leave the first of them unreported, and only that.
    await move(net, 5, -10n * ETH)
    assert.equal(await proveAssets(net), 2_390n * ETH)
    assert.deepEqual(
      [(await net.pools.pool(4)).stage, (await net.pools.pool(5)).stage],
      [STAGE.deposited, STAGE.indexed],
    )
    await net.wait({ days: 1 })
    assert.equal(await proveAssets(net), 2_870n * ETH)
  })

  it('A58 a pool that closes during a balance proof is still in it, and no later balance proof proves it', async () => {
    const net = await running()
    net.beacon.change({ sweepDays: 0.1 })
    net.beacon.exit(await net.pools.publicKey(1))
    await net.toEpoch((await net.getValidator(1)).withdrawable - 1)
    const before = await net.snapshot()
    await net.wait({ epochs: 30 })
    await net.report(1)
    const after = await net.snapshot()
    const proven = async (snapshotId: bigint) => [
      ...(await net.accounting.getProofTargets(snapshotId, 1, 3, 2 ** 40)).poolIds,
    ]
    assert.deepEqual(
      [await proven(before), await proven(after)],
      [
        [1n, 2n, 3n],
        [2n, 3n],
      ],
    )
    for (const snapshotId of [before, after]) assert.equal(await proveAssets(net, snapshotId), 1_440n * ETH)
  })

  it('A69 A71 nobody moves the price by a false balance, or by a false length of the registry', async () => {
    const net = await running()
    const [snapshotId, first, length, proof] = await net.buildProofArgs(await net.snapshot())
    const { leaves } = proof.balances
    for (const [index, leaf] of leaves.entries()) {
      const balances = { ...proof.balances, leaves: leaves.with(index, `0xff${leaf.slice(4)}`) }
      await assertReverts(
        net.accounting.proveBalances(snapshotId, first, length, { ...proof, balances }),
        'BalancesNotProven',
      )
    }
    // With an empty registry every pool would count as what was sent.
    const none = (await net.ethereum.stateAt((await net.accounting.getSnapshot(snapshotId)).timestamp)).state.balances(
      [],
    )
    await assertReverts(
      net.accounting.proveBalances(snapshotId, first, length, { ...proof, balances: { ...none, leaves: [ZeroHash] } }),
      'BalancesNotProven',
    )
  })

  it('needs the payload hash only with the first piece of a balance proof', async () => {
    const net = await running()
    const snapshotId = await net.snapshot()
    await net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId, 1, 1)))
    const [, first, length, proof] = await net.buildProofArgs(snapshotId, 2)
    await net.accounting.proveBalances(snapshotId, first, length, { ...proof, payload: [] })
    assert.equal(await net.accounting.lastProvenSnapshotId(), snapshotId)
  })

  it('needs no proof of the entry queue if no pool waits in it', async () => {
    const net = await running()
    const [snapshotId, first, length, proof] = await net.buildProofArgs(await net.snapshot())
    const deposits = { ...proof.deposits, leaves: [], siblings: [] }
    await net.accounting.proveBalances(snapshotId, first, length, { ...proof, deposits })
    assert.equal(await net.accounting.lastProvenSnapshotId(), snapshotId)
  })

  it('ignores the queue entries of pools that earlier pieces have proven', async () => {
    const net = await withQueued()
    const snapshotId = await net.snapshot()
    const [, , , { queued, deposits }] = await net.buildProofArgs(snapshotId)
    await net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId, 1, 4)))
    const [, first, length, proof] = await net.buildProofArgs(snapshotId, 5)
    await net.accounting.proveBalances(snapshotId, first, length, { ...proof, queued, deposits })
    assert.equal(await net.accounting.lastProvenSnapshotId(), snapshotId)
  })

  it('checks the payload also for a proof that begins at pool 0', async () => {
    const net = await running()
    await net.ethereum.missPayload()
    await assertReverts(
      net.accounting.proveBalances(...(await net.buildProofArgs(await net.snapshot(), 0))),
      'PayloadMissing',
    )
  })

  it('A57 refuses a payload hash that the state does not have', async () => {
    const net = await running()
    await net.ethereum.missPayload()
    const [snapshotId, first, length, proof] = await net.buildProofArgs(await net.snapshot())
    const payload = proof.payload.map((honest) => ({ ...honest, blockHash: ZeroHash }))
    await assertReverts(net.accounting.proveBalances(snapshotId, first, length, { ...proof, payload }), 'LeafNotProven')
  })

  it('proveBalances announces the pools that a piece adds, and counts each of them once for its prover', async () => {
    const net = await withQueued()
    const { accounting, payroll, stranger } = net
    await net.addRewards(100n * ETH)
    await net.proveBalances()
    await net.wait({ days: 1.5 })
    const snapshotId = await net.snapshot()
    const prove = async (first: number, length: number) =>
      accounting.connect(stranger).proveBalances(...(await net.buildProofArgs(snapshotId, first, length)))
    for (const [first, length, from, to] of [
      [1, 1, 1n, 1n],
      [1, 3, 2n, 3n],
      [3, 2, 4n, 4n],
    ] as const) {
      const [event = []] = await getEvents(prove(first, length), accounting, 'PoolsProven')
      assert.deepEqual([...event], [snapshotId, stranger.address, from, to])
    }
    const completed = accounting.proveBalances(...(await net.buildProofArgs(snapshotId)))
    assert.deepEqual((await getEvents(completed, accounting, 'PoolsProven')).flat().slice(2), [5n, 5n])
    const [{ price, parts } = assert.fail()] = await getEvents(completed, payroll, 'BalanceProofPaid')
    assert.deepEqual([parts, (await payroll.claimableUpkeep(stranger, 1)).shares], [28n + 5n, 4n * price])
  })

  it('a balance proof pauses until the epoch of the correlated penalty, pays nobody and adds nothing to the history', async () => {
    const net = await running()
    const { accounting, stakingPool } = net
    await slash(net, [1])
    await net.report(1)
    net.beacon.slashStrangers(0.02)
    const { penaltyEpoch } = await net.pools.pool(1)
    const length = await accounting.historyLength()
    const read = async () => [
      await stakingPool.isSlashingPaused(),
      await accounting.payableUntil(),
      await accounting.lastPausedAt(),
      await accounting.historyLength(),
    ]
    await net.toEpoch(penaltyEpoch - 1n)
    await net.proveBalances()
    const pausedAt = await stakingPool.lastProofAt()
    assert.deepEqual(await read(), [true, 0n, pausedAt, length])
    await net.toEpoch(penaltyEpoch)
    await net.proveBalances()
    const payableUntil = (await stakingPool.lastProofAt()) - BigInt(net.toSeconds(net.parameters.minRequestAge))
    assert.deepEqual(await read(), [false, payableUntil, pausedAt, length + 1n])
  })

  it('a balance proof does not pause for a slashed pool that the bonds cover', async () => {
    const net = await running()
    await move(net, 1, -440n * ETH)
    await net.addRewards(440n * ETH)
    await slash(net, [1])
    await net.report(1)
    await net.proveBalances()
    assert.equal(await net.stakingPool.isSlashingPaused(), false)
  })

  it('a balance proof limits the growth of the price by the whole ETH in validators', async () => {
    const net = await running()
    await move(net, 1, -GWEI)
    await net.addRewards(100n * ETH)
    await net.proveBalances()
    const [since, before] = [net.ethereum.now, await net.stakingPool.totalSupply()]
    await net.wait({ epochs: 1 })
    const perEpoch = (1_439n * ETH * net.parameters.maxGrowth) / 1_000_000n
    const growth = (perEpoch * BigInt(net.ethereum.now - since)) / BigInt(net.toSeconds(1n))
    assert.equal(await net.stakingPool.totalSupply(), before + growth)
  })

  it('A62 a balance proof costs no more beside open ones', async () => {
    const net = await running()
    const { gasUsed: alone } = await getReceipt(net.proveBalances())
    for (let i = 0; i < 5; i++)
      await net.accounting.proveBalances(...(await net.buildProofArgs(await net.snapshot(), 1, 1)))
    assertGasBelow((await getReceipt(net.proveBalances())).gasUsed, alone + 1_000n, 'a balance proof')
  })

  it('a snapshot from before the penalty keeps the pause, even if it is proven after it', async () => {
    const net = await running()
    await slash(net, [1])
    net.beacon.slashStrangers(0.1)
    await net.reportAll()
    const { penaltyEpoch } = await net.pools.pool(1)
    await net.toEpoch(penaltyEpoch - 1n)
    const snapshotId = await net.snapshot()
    await net.toEpoch(penaltyEpoch)
    await net.sendProof(await net.buildProofArgs(snapshotId))
    assert.equal(await net.stakingPool.isSlashingPaused(), true)
  })

  it('a proof in two calls pauses for a slashed pool of the first', async () => {
    const net = await running()
    await slash(net, [1])
    net.beacon.slashStrangers(0.1)
    await net.reportAll()
    const snapshotId = await net.snapshot()
    for (const first of [1, 3]) await net.sendProof(await net.buildProofArgs(snapshotId, first, 2))
    assert.equal(await net.stakingPool.isSlashingPaused(), true)
  })
})
