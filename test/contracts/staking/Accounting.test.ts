// Most tests start from `running`: three pools of 480 ETH, which are 1,440 ETH in all, and 80 ETH of that in bonds.
import assert from 'node:assert/strict'
import { ZeroHash } from 'ethers'
import { at } from '#test/support/at.ts'
import { assertGasBelow } from '#test/support/contracts/gas-bounds.ts'
import { assertNear, assertReverts, ETH, GWEI } from '#test/support/network/checks.ts'
import { derive, move, noPools, running, shared, slash } from '#test/support/network/fixtures.ts'
import { getEvents, getReceipt, type Network, SMALL, STAGE } from '#test/support/network/network.ts'

/** Proves `length` pools of a snapshot, from the id `first` on. Without a range, it proves all pools. */
const provePools = async (net: Network, snapshotId: bigint, first?: number, length?: number) =>
  net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId, first, length)))

/** Completes the balance proof of a snapshot, or of a new one. Returns the wei that it has found. */
async function proveAssets(net: Network, snapshotId?: bigint): Promise<bigint> {
  const sent = provePools(net, snapshotId ?? (await net.snapshot()))
  return (await getEvents(sent, net.accounting, 'BalanceProofCompleted'))[0]?.[1]
}

/** Takes a snapshot, and builds its honest proof. `proveWith` sends that proof with some fields replaced. */
async function prepareProof(net: Network) {
  const [snapshotId, first, length, proof] = await net.buildProofArgs(await net.snapshot())
  const proveWith = (changes: Partial<typeof proof>) =>
    net.accounting.proveBalances(snapshotId, first, length, { ...proof, ...changes })
  return { snapshotId, proof, proveWith }
}

/** The three running pools, with a snapshot whose proof is built and not sent. */
const readyToProve = derive(running, prepareProof)

/** The three running pools, and pools 4 and 5 in an entry queue of two days. They have 2,400 ETH in all. */
const withQueued = derive(running, async (net) => {
  net.beacon.change({ entryQueueDays: 2 })
  await net.register(6)
  await net.stake(936n * ETH)
  await net.makePools(2)
  await net.wait({ epochs: 1 })
})

describe('Accounting', () => {
  describe('a snapshot', () => {
    const threeSnapshots = derive(running, async (net) => ({
      older: await net.snapshot(),
      middle: await net.snapshot(),
      newer: await net.snapshot(),
    }))
    /** The proof of the older snapshot was abandoned after one pool, and that of the middle one is complete. */
    const middleProven = derive(threeSnapshots, async (net) => {
      await provePools(net, net.older, 1, 1)
      await provePools(net, net.middle)
      return { unused: net.newer + 1n, zero: 0n }
    })

    for (const [reason, id] of [
      ['it is older than a proven one', 'older'],
      ['it is proven already', 'middle'],
      ['nobody has taken it', 'unused'],
      ['its id is 0', 'zero'],
    ] as const) {
      it(`A14 A62 is refused if ${reason}`, async () => {
        const net = await middleProven()
        const [, ...proof] = await net.buildProofArgs(net.middle)

        await assertReverts(net.accounting.proveBalances(net[id], ...proof), 'ObsoleteSnapshot', net[id], net.middle)
      })
    }

    it('A14 A62 can be proven although the proof of an older one was abandoned', async () => {
      const net = await middleProven()

      await provePools(net, net.newer)

      assert.equal(await net.accounting.lastProvenSnapshotId(), net.newer)
    })

    for (const other of ['older', 'newer'] as const) {
      it(`A42 A56 cannot be proven with a state that is one block ${other}`, async () => {
        const net = await threeSnapshots()
        // The simulation publishes the root of a state only when a proof of it is built.
        await net.buildProofArgs(net.middle)

        const [, ...proof] = await net.buildProofArgs(net[other])

        await assertReverts(net.accounting.proveBalances(net.middle, ...proof), 'HeaderMismatch')
      })
    }

    it('A42 A56 cannot be proven after 8,191 slots', async () => {
      const net = await threeSnapshots()
      const args = await net.buildProofArgs(net.middle)

      await net.wait({ epochs: 256 })

      await assertReverts(net.accounting.proveBalances(...args), 'RootUnavailable')
    })

    it('A62 costs no more to prove beside five abandoned proofs', async () => {
      const net = await running()
      const { gasUsed: alone } = await getReceipt(net.proveBalances())
      for (let i = 0; i < 5; i++)
        await net.accounting.proveBalances(...(await net.buildProofArgs(await net.snapshot(), 1, 1)))

      assertGasBelow((await getReceipt(net.proveBalances())).gasUsed, alone + 1_000n, 'a balance proof')
    })
  })

  describe('a balance proof', () => {
    for (const [index, content] of ['a balance', 'the length of the registry'].entries()) {
      it(`A69 A71 is refused if ${content} is false`, async () => {
        const { proof, proveWith } = await readyToProve()
        const { leaves } = proof.balances
        assert.equal(leaves.length, 2, 'expected one leaf for all three balances, and one for the length')

        const forged = leaves.with(index, `0xff${at(leaves, index).slice(4)}`)

        await assertReverts(proveWith({ balances: { ...proof.balances, leaves: forged } }), 'BalancesNotProven')
      })
    }

    it('A69 A71 is refused if it claims an empty registry, with which each pool would count as its deposit', async () => {
      const { ethereum, accounting, snapshotId, proveWith } = await readyToProve()
      const { state } = await ethereum.stateAt((await accounting.getSnapshot(snapshotId)).timestamp)

      const balances = { ...state.balances([]), leaves: [ZeroHash] }

      await assertReverts(proveWith({ balances }), 'BalancesNotProven')
    })

    it('needs no proof of the entry queue if no pool waits in it', async () => {
      const { accounting, snapshotId, proof, proveWith } = await readyToProve()

      await proveWith({ deposits: { ...proof.deposits, leaves: [], siblings: [] } })

      assert.equal(await accounting.lastProvenSnapshotId(), snapshotId)
    })

    it('limits the growth of the price by the ETH in validators, rounded down to whole ETH', async () => {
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
  })

  describe('the check for a missing payload', () => {
    /** The last slot had no payload, so 100 ETH have left a validator and have not reached the staking pool. */
    const withdrawalInFlight = derive(running, async (net) => {
      await net.request(100n * ETH)
      await net.withdrawFromPools()
      await net.confirmWithdrawal(1)
      await net.ethereum.mine(Number((await net.poolWithdrawals.lastBeaconWithdrawal(1)).dueEpoch) * 32 - 1)
      await net.ethereum.missPayload()
      assertNear(BigInt((await net.getValidator(1)).balance) * GWEI, 380n * ETH, ETH)
    })

    it('A57 refuses a snapshot right after a missing payload, whose withdrawals would look like a loss', async () => {
      const net = await withdrawalInFlight()

      await assertReverts(net.proveBalances(), 'PayloadMissing')
    })

    it('A57 still refuses a snapshot after 300 blocks, when BLOCKHASH no longer knows its parent', async () => {
      const net = await withdrawalInFlight()
      const args = await net.buildProofArgs(await net.snapshot())

      for (let i = 0; i < 300; i++) await net.ethereum.mine()

      await assertReverts(net.accounting.proveBalances(...args), 'PayloadMissing')
      assert.equal(await net.stakingPool.balanceOf(net.producers), 80n * ETH)
    })

    it('A57 accepts a snapshot one block after the withdrawals have arrived', async () => {
      const net = await withdrawalInFlight()

      await net.ethereum.mine()

      assert.equal(await proveAssets(net), 1_440n * ETH)
    })

    for (const missing of [2, 5, 40]) {
      it(`A57 refuses a snapshot after ${missing} missing payloads in a row, and accepts the next one`, async () => {
        const net = await withdrawalInFlight()
        for (let i = 1; i < missing; i++) await net.ethereum.missPayload()

        await assertReverts(net.proveBalances(), 'PayloadMissing')

        assert.equal(await proveAssets(net), 1_440n * ETH)
      })
    }

    it('A57 keeps the bonds if a payload is missing after a fork has blanked latest_block_hash', async () => {
      const net = await withdrawalInFlight()

      net.beacon.blankBlockHash()

      await assertReverts(net.proveBalances(), 'PayloadMissing', ZeroHash)
      assert.equal(await net.stakingPool.balanceOf(net.producers), 80n * ETH)
    })

    it('A57 refuses every snapshot once latest_block_hash is blank, which leads to a wind-down', async () => {
      const net = await running()
      net.beacon.blankBlockHash()
      await net.wait({ days: 28 })

      await assertReverts(net.proveBalances(), 'PayloadMissing', ZeroHash)
      await net.windDown.declare()

      assert.equal(await net.stakingPool.isWoundDown(), true)
    })

    it('A57 refuses a proof that leaves the payload hash out', async () => {
      const { proveWith } = await readyToProve()

      await assertReverts(proveWith({ payload: [] }), 'BlockHashProofNeeded', true)
    })

    it('A57 refuses a payload hash that the state does not have', async () => {
      const net = await running()
      await net.ethereum.missPayload()

      const { proof, proveWith } = await prepareProof(net)

      const payload = proof.payload.map((honest) => ({ ...honest, blockHash: ZeroHash }))

      await assertReverts(proveWith({ payload }), 'LeafNotProven')
    })

    it('also applies to a proof that begins at pool 0', async () => {
      const net = await running()
      await net.ethereum.missPayload()

      await assertReverts(provePools(net, await net.snapshot(), 0), 'PayloadMissing')
    })

    it('needs the payload hash only with the first piece of a balance proof', async () => {
      const net = await running()
      const snapshotId = await net.snapshot()
      await net.accounting.proveBalances(...(await net.buildProofArgs(snapshotId, 1, 1)))

      const [, first, length, proof] = await net.buildProofArgs(snapshotId, 2)

      await net.accounting.proveBalances(snapshotId, first, length, { ...proof, payload: [] })

      assert.equal(await net.accounting.lastProvenSnapshotId(), snapshotId)
    })
  })

  describe('with three open snapshots, and a reward after the first,', () => {
    /** Bonds and deposits are 134 ETH in all, and the reward is 1 ETH. */
    const open = derive(noPools, async (net) => {
      const first = await net.snapshot()
      await net.addRewards(ETH)
      await net.stake(10n * ETH)

      const snapshotIds = [first, await net.snapshot(), await net.snapshot()] as const
      await net.stake(100n * ETH)
      return { snapshotIds }
    })
    const allProven = derive(open, async (net) => {
      for (const snapshotId of net.snapshotIds) await provePools(net, snapshotId)
    })

    for (const [behaviour, proofs, booked] of [
      ['books neither the reward nor later deposits as a gain with the first proof', 1, 134n * ETH],
      ['books the reward with the second proof', 2, 135n * ETH],
      ['does not book the reward again with the third proof', 3, 135n * ETH],
    ] as const) {
      it(`A37 ${behaviour}`, async () => {
        const net = await open()
        const { stakingPool, parameters } = net

        for (const snapshotId of net.snapshotIds.slice(0, proofs)) await provePools(net, snapshotId)

        assert.equal((await stakingPool.totalSupply()) + (await stakingPool.reserve()) - parameters.deadShares, booked)
      })
    }

    describe('history', () => {
      it('returns all records if the limit is larger than their number', async () => {
        const { accounting } = await allProven()

        assert.equal((await accounting.history(0n, 100n)).length, Number(await accounting.historyLength()))
      })

      it('returns only the records of the given range', async () => {
        const { accounting } = await allProven()
        const all = await accounting.history(0n, 100n)

        assert.equal(String(await accounting.history(1n, 1n)), String(all[1]))
      })

      it('returns nothing beyond the last record', async () => {
        const { accounting } = await allProven()

        assert.equal((await accounting.history(100n, 1n)).length, 0)
      })

      it('dates a record by its snapshot, and not by its proof', async () => {
        const { accounting, snapshotIds } = await allProven()

        const last = (await accounting.history(0n, 100n)).at(-1)

        assert.equal(last?.timestamp, (await accounting.getSnapshot(snapshotIds[2])).timestamp)
      })
    })
  })

  describe('a balance proof in pieces', () => {
    /** A snapshot of five pools, of which pool 2 has gained 1 ETH. */
    const noneProven = derive(withQueued, async (net) => {
      await move(net, 2, ETH)
      return { snapshotId: await net.snapshot() }
    })
    const twoProven = derive(noneProven, async (net) => {
      await provePools(net, net.snapshotId, 1, 2)
    })
    /** The two pieces so far overlap in pool 2. */
    const fourProven = derive(twoProven, async (net) => {
      await provePools(net, net.snapshotId, 2, 3)
    })

    for (const { piece, load, first, length, next } of [
      { piece: 'leaves a gap', load: noneProven, first: 2, length: 1, next: 1 },
      { piece: 'repeats the first one', load: twoProven, first: 1, length: 2, next: 3 },
      { piece: 'repeats an overlapping one', load: fourProven, first: 2, length: 3, next: 5 },
    ]) {
      it(`A50 refuses a piece that ${piece}`, async () => {
        const net = await load()

        await assertReverts(provePools(net, net.snapshotId, first, length), 'NothingToProve', next)
      })
    }

    it('A50 books no gain before the last piece', async () => {
      const { stakingPool } = await fourProven()

      assert.equal(await stakingPool.reserve(), 0n)
    })

    it('A50 has no targets beyond the last pool', async () => {
      const { accounting, snapshotId } = await fourProven()

      assert.equal((await accounting.getProofTargets(snapshotId, 100, 1, 0)).validators.length, 0)
    })

    it('A50 counts each pool once, although the pieces overlap', async () => {
      const net = await fourProven()

      assert.equal(await proveAssets(net, net.snapshotId), 2_401n * ETH)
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

    describe('from two provers', () => {
      /** The stranger has sent pools 1, 1 to 3, and 3 to 4. Another prover has then sent all five. */
      const completed = derive(withQueued, async (net) => {
        // The fee on this reward fills the fund that pays provers.
        await net.addRewards(100n * ETH)
        await net.proveBalances()
        await net.wait({ days: 1.5 })

        const snapshotId = await net.snapshot()
        const prove = async (first: number, length: number) =>
          net.accounting.connect(net.stranger).proveBalances(...(await net.buildProofArgs(snapshotId, first, length)))
        const pieces = {
          first: await prove(1, 1),
          second: await prove(1, 3),
          third: await prove(3, 2),
          last: await provePools(net, snapshotId),
        }
        return { snapshotId, pieces }
      })

      for (const [piece, prover, from, to] of [
        ['first', 'stranger', 1n, 1n],
        ['second', 'stranger', 2n, 3n],
        ['third', 'stranger', 4n, 4n],
        ['last', 'deployer', 5n, 5n],
      ] as const) {
        it(`emits PoolsProven for only the pools that the ${piece} piece adds`, async () => {
          const net = await completed()

          const events = await getEvents(net.pieces[piece], net.accounting, 'PoolsProven')

          assert.deepEqual(events.flat(), [net.snapshotId, net[prover].address, from, to])
        })
      }

      it('pays for each pool once, to the prover that has added it', async () => {
        const { payroll, stranger, pieces } = await completed()

        const [{ price, parts } = assert.fail()] = await getEvents(pieces.last, payroll, 'BalanceProofPaid')

        // The snapshot and the last call count as 28 parts, and each pool as one.
        assert.equal(parts, 28n + 5n)
        assert.equal((await payroll.claimableUpkeep(stranger, 1)).shares, 4n * price)
      })
    })
  })

  describe('a pool without a validator index', () => {
    /** Behind pools 4 and 5, the entry queue has two deposits for the key of pool 4 that differ from its own. */
    const withLookalikes = derive(withQueued, async (net) => {
      const withdrawalCredentials = await net.stakingPool.withdrawalCredentials()
      const own = { publicKey: await net.pools.publicKey(4), withdrawalCredentials, amount: 480e9 }
      const otherAmount = { ...own, amount: 479e9 }
      const otherCredentials = { ...own, withdrawalCredentials: ZeroHash }
      net.beacon.deposit(otherAmount)
      net.beacon.deposit(otherCredentials)

      const prepared = await prepareProof(net)
      const { state } = await net.ethereum.stateAt()
      const find = (deposit: typeof own) => state.findDeposit(deposit) ?? assert.fail('the deposit is not queued')
      const positions = {
        pool4: find(own),
        pool5: find({ ...own, publicKey: await net.pools.publicKey(5) }),
        otherAmount: find(otherAmount),
        otherCredentials: find(otherCredentials),
      }
      return { ...prepared, state, positions }
    })

    it('A58 cannot be left out of the proof of the entry queue', async () => {
      const { proveWith, state, positions } = await withLookalikes()
      const deposits = state.pendingDeposits([positions.pool5])

      await assertReverts(proveWith({ queued: [5n], deposits }), 'DepositNotProven', 4)
    })

    it('A58 does not count by the entry of another pool', async () => {
      const { proveWith } = await withLookalikes()

      await assertReverts(proveWith({ queued: [5n, 4n] }), 'DepositNotProven', 4)
    })

    for (const [difference, entry] of [
      ['another amount', 'otherAmount'],
      ['other withdrawal credentials', 'otherCredentials'],
    ] as const) {
      it(`A58 does not count by an entry with its key and ${difference}`, async () => {
        const { proveWith, state, positions } = await withLookalikes()
        const deposits = state.pendingDeposits([positions.pool5, positions[entry]])

        await assertReverts(proveWith({ queued: [5n, 4n], deposits }), 'DepositNotProven', 4)
      })
    }

    it('A58 does not count by a proof that names fewer pools than it has entries', async () => {
      const { proveWith } = await withLookalikes()

      await assertReverts(proveWith({ queued: [4n] }), 'WrongQueuedCount', 2, 1)
    })

    it('A58 does not count by an entry that the state does not have at that position', async () => {
      const { proveWith, proof } = await withLookalikes()
      const deposits = { ...proof.deposits, leaves: proof.deposits.leaves.toReversed() }

      await assertReverts(proveWith({ deposits }), 'DepositsNotProven')
    })

    it('A58 counts by its own entry, also beside entries that no pool needs', async () => {
      const { accounting, snapshotId, proveWith, state, positions } = await withLookalikes()

      await proveWith({ queued: [4n, 5n, 1n, 6n], deposits: state.pendingDeposits(Object.values(positions)) })

      assert.equal(await accounting.lastProvenSnapshotId(), snapshotId)
    })
  })

  describe("a stranger's copy of a pool's deposit", () => {
    /** Pools 4 and 5 have unreported validators, and pool 5 has lost 10 ETH. A copy of pool 4's deposit is queued. */
    const copied = derive(withQueued, async (net) => {
      await net.wait({ days: 1 })

      const withdrawalCredentials = await net.stakingPool.withdrawalCredentials()
      net.beacon.deposit({ publicKey: await net.pools.publicKey(4), withdrawalCredentials, amount: 480e9 })
      await net.wait({ days: 1.5 })
      await move(net, 5, -10n * ETH)
    })

    it('A58 A74 does not hide the loss of another pool', async () => {
      const net = await copied()

      assert.equal(await proveAssets(net), 2_390n * ETH)
    })

    it('A58 A74 lets the prover leave only the copied pool unreported', async () => {
      const net = await copied()

      await net.proveBalances()

      assert.equal((await net.pools.pool(4)).stage, STAGE.deposited)
      assert.equal((await net.pools.pool(5)).stage, STAGE.indexed)
    })

    it('A58 A74 counts as a gift of 480 ETH once it has left the entry queue', async () => {
      const net = await copied()
      await net.proveBalances()

      await net.wait({ days: 1 })

      assert.equal(await proveAssets(net), 2_870n * ETH)
    })
  })

  for (const layout of ['progressive', 'fixed'] as const) {
    describe(`a new pool, in a ${layout} state,`, () => {
      const ASSETS = 100n * ETH + GWEI
      const readyToDeposit = shared(
        { parameters: SMALL, rules: { layout, entryQueueDays: 1, reward: 0 } },
        async (net) => {
          await net.launch()
          await net.stake(76n * ETH)
          await net.requestPool()
          await net.draw()
          await net.completeDkg(1)
        },
      )
      /** There is a snapshot from the block before the deposit, and one from each of the three blocks after it. */
      const deposited = derive(readyToDeposit, async (net) => {
        const before = await net.snapshot()
        await net.deposit(1)
        return { snapshotIds: [before, await net.snapshot(), await net.snapshot(), await net.snapshot()] as const }
      })
      /** A proof was prepared while the pool was queued. Its index was then reported from a later state. */
      const indexed = derive(deposited, async (net) => {
        await net.wait({ epochs: 200 })

        const early = await prepareProof(net)
        await net.wait({ epochs: 40 })
        await net.report(1)
        return { early }
      })
      const countQueued = async ({ accounting }: Network, snapshotId: bigint) =>
        (await accounting.getProofTargets(snapshotId, 1, 1, 0)).queued.length

      it('A38 A58 needs a proof of its queue entry from the second block after its deposit on', async () => {
        const net = await deposited()

        const counts = await Promise.all(net.snapshotIds.map((snapshotId) => countQueued(net, snapshotId)))

        assert.deepEqual(counts, [0, 0, 1, 1])
      })

      for (const [when, index] of [
        ['just before', 0],
        ['one block after', 1],
        ['two blocks after', 2],
        ['three blocks after', 3],
      ] as const) {
        it(`A38 A58 is counted once by a snapshot ${when} its deposit`, async () => {
          const net = await deposited()

          assert.equal(await proveAssets(net, net.snapshotIds[index]), ASSETS)
        })
      }

      it('A38 A58 needs no proof of its queue entry once its index is reported, even for an earlier snapshot', async () => {
        const net = await indexed()

        assert.equal(await countQueued(net, net.early.snapshotId), 0)
      })

      it('A38 A58 is counted once by a proof that was prepared before its index was reported', async () => {
        const { accounting, early } = await indexed()

        const [completed] = await getEvents(early.proveWith({}), accounting, 'BalanceProofCompleted')

        assert.equal(completed?.[1], ASSETS)
      })

      it('A38 A58 is counted with the balance of its validator once it has an index', async () => {
        const net = await indexed()

        await move(net, 1, ETH)

        assert.equal(await proveAssets(net), ASSETS + ETH)
      })

      const needsHash = layout === 'progressive'
      it(`A57 cannot be proven ${needsHash ? 'without' : 'with'} a payload hash`, async () => {
        const { proveWith } = await prepareProof(await indexed())
        const payload = needsHash ? [] : [{ blockHash: ZeroHash, branch: [] }]

        await assertReverts(proveWith({ payload }), 'BlockHashProofNeeded', needsHash)
      })
    })
  }

  describe('a pool that closes between two open snapshots', () => {
    const closed = derive(running, async (net) => {
      net.beacon.change({ sweepDays: 0.1 })
      net.beacon.exit(await net.pools.publicKey(1))
      await net.toEpoch((await net.getValidator(1)).withdrawable - 1)

      const earlier = await net.snapshot()
      await net.wait({ epochs: 30 })
      await net.report(1)
      return { earlier, later: await net.snapshot() }
    })

    it('A58 has to be proven only for the earlier snapshot', async () => {
      const { accounting, earlier, later } = await closed()
      const listTargets = async (snapshotId: bigint) => [
        ...(await accounting.getProofTargets(snapshotId, 1, 3, 2 ** 40)).poolIds,
      ]

      assert.deepEqual(await listTargets(earlier), [1n, 2n, 3n])
      assert.deepEqual(await listTargets(later), [2n, 3n])
    })

    for (const snapshot of ['earlier', 'later'] as const) {
      it(`A58 has its ETH counted once by the ${snapshot} snapshot`, async () => {
        const net = await closed()

        assert.equal(await proveAssets(net, net[snapshot]), 1_440n * ETH)
      })
    }
  })

  describe('a balance proof after a slashing', () => {
    /** Pool 1 and 2 % of all stake are slashed. The last proof is from the epoch before the correlated penalty. */
    const beforePenalty = derive(running, async (net) => {
      await slash(net, [1])
      await net.report(1)
      net.beacon.slashStrangers(0.02)

      const { penaltyEpoch } = await net.pools.pool(1)
      const recordsBefore = await net.accounting.historyLength()

      await net.toEpoch(penaltyEpoch - 1n)
      await net.proveBalances()
      return { penaltyEpoch, recordsBefore, pausedAt: await net.stakingPool.lastProofAt() }
    })
    const atPenalty = derive(beforePenalty, async (net) => {
      await net.toEpoch(net.penaltyEpoch)
      await net.proveBalances()
    })

    it('does not pause if the bonds cover the slashed pool', async () => {
      const net = await running()
      await move(net, 1, -440n * ETH)
      await net.addRewards(440n * ETH)
      await slash(net, [1])
      await net.report(1)

      await net.proveBalances()

      assert.equal(await net.stakingPool.isSlashingPaused(), false)
    })

    it('pauses for a slashed pool in the first of its two pieces', async () => {
      const net = await running()
      await slash(net, [1])
      net.beacon.slashStrangers(0.1)
      await net.reportAll()

      const snapshotId = await net.snapshot()

      for (const first of [1, 3]) await net.sendProof(await net.buildProofArgs(snapshotId, first, 2))

      assert.equal(await net.stakingPool.isSlashingPaused(), true)
    })

    it('pauses if its snapshot is from before the penalty, even if it is sent after the penalty', async () => {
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

    describe('in the epoch before the correlated penalty', () => {
      it('pauses as of its snapshot', async () => {
        const { stakingPool, accounting, pausedAt } = await beforePenalty()

        assert.equal(await stakingPool.isSlashingPaused(), true)
        assert.deepEqual(await accounting.lastPausedAt(), pausedAt)
      })

      it('makes no request payable', async () => {
        const { accounting } = await beforePenalty()

        assert.equal(await accounting.payableUntil(), 0n)
      })

      it('adds nothing to the history', async () => {
        const { accounting, recordsBefore } = await beforePenalty()

        assert.equal(await accounting.historyLength(), recordsBefore)
      })
    })

    describe('in the epoch of the correlated penalty', () => {
      it('ends the pause, whose time stays on record', async () => {
        const { stakingPool, accounting, pausedAt } = await atPenalty()

        assert.equal(await stakingPool.isSlashingPaused(), false)
        assert.deepEqual(await accounting.lastPausedAt(), pausedAt)
      })

      it('makes the requests payable that are at least minRequestAge old', async () => {
        const { stakingPool, accounting, parameters, toSeconds } = await atPenalty()
        const minAge = BigInt(toSeconds(parameters.minRequestAge))

        assert.equal(await accounting.payableUntil(), (await stakingPool.lastProofAt()) - minAge)
      })

      it('adds a record to the history again', async () => {
        const { accounting, recordsBefore } = await atPenalty()

        assert.equal(await accounting.historyLength(), recordsBefore + 1n)
      })
    })
  })
})
